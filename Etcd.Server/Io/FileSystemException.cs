namespace Etcd.Server.Io;

/// <summary>The kind of failure in a <see cref="FileSystemException"/>.</summary>
internal enum FileSystemError
{
    /// <summary>The device, the file system or a sync failed. The state of the disk is unknown.</summary>
    Device,

    /// <summary>There is no space left, or the quota is used up. Existing data is unchanged.</summary>
    NoSpace,

    /// <summary>The file or directory does not exist.</summary>
    NotFound,

    /// <summary>A file or directory of that name already exists.</summary>
    AlreadyExists,

    NotEmpty,

    /// <summary>The process lacks permission.</summary>
    AccessDenied,

    /// <summary>Another handle's lock or sharing mode forbids the operation.</summary>
    InUse,

    /// <summary>An earlier sync of the file failed, so it must not be written any more.</summary>
    Poisoned,
}

/// <summary>An operation on an <see cref="IFileSystem"/> failed.</summary>
/// <param name="error">The kind of failure.</param>
/// <param name="operation">The failed operation as a verb: "open", "write".</param>
/// <param name="path">The path of the file.</param>
/// <param name="detail">The system's error message.</param>
/// <param name="inner">The underlying exception, if any.</param>
internal sealed class FileSystemException(FileSystemError error, string operation, string path, string detail, Exception? inner = null)
    : IOException($"{operation} {path}: {detail}", inner)
{
    public FileSystemError Error { get; } = error;

    /// <summary>The path of the file.</summary>
    public string Path { get; } = path;
}
