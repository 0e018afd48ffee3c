namespace Etcd.Server.Io.Os;

/// <summary>How a file is locked. Each kind excludes etcd on its system.</summary>
internal enum LockKind
{
    /// <summary>Linux: F_OFD_SETLK on the whole file, as in etcd. It is independent of flock.</summary>
    OpenFileDescription,

    /// <summary>macOS: flock, as in etcd. It conflicts with the shared flock that .NET takes on every file that it opens.</summary>
    Flock,

    /// <summary>Windows: the file is not shared for writing. etcd's lock on the first byte is mandatory, so it would block readers.</summary>
    ShareMode,
}
