using Etcd.Server.Io;

namespace Etcd.TestKit.Disk;

internal static class LockedFiles
{
    /// <summary>Like <see cref="IFileSystem.TryOpenLocked"/>, but throws if the file is already locked.</summary>
    public static IDataFile OpenLocked(this IFileSystem files, string path, FileOpenMode mode) =>
        files.TryOpenLocked(path, mode) ?? throw new FileSystemException(FileSystemError.InUse, "lock", path, "file already locked");
}
