using Etcd.Server.DataDirectory;
using Etcd.Server.DataDirectory.TakeOver;
using Etcd.Server.Io;
using Etcd.Server.Wal;

namespace Etcd.Utl.DataDirectories;

/// <summary>
/// The data directory of a stopped member, of this server or of etcd. It locks the write-ahead log as a member does, so no member can
/// start on it until it is disposed.
/// </summary>
internal sealed class StoppedDataDirectory : IDisposable
{
    // EROFS of Linux and macOS, and Windows' ERROR_WRITE_PROTECT.
    private const int ReadOnlyFileSystem = 30, WriteProtected = unchecked((int)0x80070013);

    private readonly IDataFile? _lock;

    private StoppedDataDirectory(IFileSystem files, string path, MemberFolders folders, IDataFile? @lock)
    {
        Files = files;
        FolderPath = path;
        Folders = folders;
        _lock = @lock;
        Database = new EtcdDatabaseFile(files, folders.Snapshots, syncs: true);
        // This server replaces etcd's database with a file of its own before it serves.
        IsEtcds = Database.IsEtcdDatabase;
    }

    public IFileSystem Files { get; }

    /// <summary>The folder as the user named it.</summary>
    public string FolderPath { get; }

    public MemberFolders Folders { get; }

    /// <summary>etcd's database file, which may not exist.</summary>
    public EtcdDatabaseFile Database { get; }

    /// <summary>Whether etcd was the last to use the folder.</summary>
    public bool IsEtcds { get; }

    /// <summary>Opens a folder.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The data directory (--data-dir).</param>
    /// <param name="walDir">The log's folder, if it is not inside the data directory; else empty.</param>
    /// <param name="wait">How long to wait if a member uses it.</param>
    /// <exception cref="IOException">It is not a data directory, or it is in use.</exception>
    public static StoppedDataDirectory Open(IFileSystem files, string path, string walDir, LockWait wait)
    {
        string member = Path.Combine(Path.GetFullPath(path), "member");
        if (!files.DirectoryExists(member))
            throw new IOException($"stat {Path.Combine(path, "member", "snap", "db")}: no such file or directory");

        var folders = new MemberFolders(walDir.Length > 0 ? Path.GetFullPath(walDir) : Path.Combine(member, "wal"), Path.Combine(member, "snap"));
        return new StoppedDataDirectory(files, path, folders, WriteAheadLog.Exists(files, folders.Wal) ? Lock(files, path, folders.Wal, wait) : null);
    }

    /// <inheritdoc/>
    public void Dispose() => _lock?.Dispose();

    private static IDataFile? Lock(IFileSystem files, string path, string log, LockWait wait)
    {
        try
        {
            return wait.Open(path, () => WriteAheadLog.TryLock(files, log));
        }
        catch (FileSystemException e) when (e.InnerException?.HResult is ReadOnlyFileSystem or WriteProtected)
        {
            // Such as a mounted snapshot of a volume. No member can run there.
            return null;
        }
    }
}
