using Etcd.Server.Bolt;
using Etcd.Server.Io;
using Etcd.Server.Io.Os;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Databases;

/// <summary>
/// A file with etcd's database: a snapshot, or <c>member/snap/db</c> of a member that is stopped. It is locked as etcd locks it, so no member can
/// start on it meanwhile.
/// </summary>
internal sealed class EtcdDatabase : IDatabase
{
    // EWOULDBLOCK of Linux and macOS, and Windows' sharing and lock violations.
    private static readonly int[] LockedCodes = OperatingSystem.IsWindows() ? [32, 33] : [11, 35];

    private readonly FileStream _file;
    private readonly BoltReader _reader;

    private EtcdDatabase(FileStream file)
    {
        _file = file;
        _reader = new BoltReader(file);
        Buckets = [.. _reader.Buckets.Select(name => new BoltBucket(name, () => _reader.Open(name)!))];
    }

    /// <inheritdoc/>
    public IReadOnlyList<BoltBucket> Buckets { get; }

    /// <inheritdoc/>
    public long Bytes => _reader.DatabaseBytes;

    /// <summary>Opens a file.</summary>
    /// <param name="path">Its path.</param>
    /// <param name="wait">How long to wait if a member uses it.</param>
    /// <exception cref="IOException">It cannot be opened.</exception>
    /// <exception cref="InvalidDataException">It is no database of bbolt.</exception>
    public static EtcdDatabase Open(string path, LockWait wait)
    {
        if (!PathExistence.IsFile(path))
            throw new FileNotFoundException(Directory.Exists(path) ? $"read {path}: is a directory" : $"stat {path}: no such file or directory");

        FileStream file = wait.Open(path, () => TryOpen(path));
        try
        {
            return new EtcdDatabase(file);
        }
        catch (InvalidDataException e)
        {
            file.Dispose();
            // bbolt's error text, followed by the details.
            throw new InvalidDataException("invalid database: " + e.Message, e);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Like <see cref="Open"/>, but also checks the SHA-256 of a snapshot. Nothing else detects a corrupt value.</summary>
    public static EtcdDatabase OpenVerified(string path, LockWait wait)
    {
        EtcdDatabase database = Open(path, wait);
        try
        {
            if (SnapshotRestore.HasTail(database._file.Length))
                RequireHash(path);

            return database;
        }
        catch
        {
            database.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();

    /// <summary>Checks that a file ends with its SHA-256.</summary>
    /// <exception cref="InvalidDataException">The hash is missing or wrong.</exception>
    public static void RequireHash(string path)
    {
        using IDataFile file = OsFileSystem.Instance.Open(Path.GetFullPath(path), FileOpenMode.Read);
        try
        {
            SnapshotRestore.CheckHash(file, skip: false);
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException(
                $"{path} does not end with its SHA-256: it is corrupt or incomplete, or was not saved by a snapshot command", e);
        }
    }

    private static FileStream? TryOpen(string path)
    {
        try
        {
            // Sharing for reading is a shared flock, which excludes etcd's exclusive one.
            return new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read);
        }
        catch (IOException e) when (Array.IndexOf(LockedCodes, e.HResult & 0xffff) >= 0)
        {
            return null;
        }
    }
}
