using System.Security.Cryptography;
using Etcd.Server.Io;

namespace Etcd.Server.Snapshots;

/// <summary>
/// Writes a database file atomically. The data goes to a temporary file, which is renamed once it is complete and durable. That
/// file is locked, so that two processes cannot write to the same path. If the write is not completed, nothing remains of it,
/// and an existing file is unchanged.
/// </summary>
internal sealed class DatabaseFile : IDisposable
{
    // This server and etcd (db.tmp) both delete such a leftover from a data directory at the next start.
    private const string PartExtension = ".tmp";

    // Every page size is a multiple of this.
    private const int SectorBytes = 512;

    private readonly IFileSystem _files;
    private readonly string _path;
    private readonly IDataFile _part;
    private bool _isComplete;

    private DatabaseFile(IFileSystem files, string path, IDataFile part)
    {
        _files = files;
        _path = path;
        _part = part;
    }

    /// <summary>Begins a file.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The file to create or replace.</param>
    /// <param name="replaces">Whether an existing file may be replaced.</param>
    /// <exception cref="IOException">The file exists and must not be replaced, or another process is writing it.</exception>
    public static DatabaseFile Begin(IFileSystem files, string path, bool replaces)
    {
        string part = path + PartExtension;
        // A killed process may have left its temporary file. Lock it before truncating, in case another process is still writing
        // it.
        IDataFile? opened = files.TryLockOrCreate(part);
        // The previous holder of the lock may have renamed the file.
        if (opened is null || !files.FileExists(part))
        {
            opened?.Dispose();
            throw new IOException($"open {path}: another process is writing this file");
        }

        var file = new DatabaseFile(files, path, opened);
        if (replaces || !(files.FileExists(path) || files.DirectoryExists(path)))
            return file;

        file.Dispose();
        throw new FileSystemException(FileSystemError.AlreadyExists, "open", path, "file exists");
    }

    /// <summary>Whether a database is followed by a SHA-256 that does not match it. The hash is optional: etcd's have none.</summary>
    public static bool HasWrongHash(IFileSystem files, string path)
    {
        using IDataFile file = files.Open(path, FileOpenMode.Read);
        if (file.Length % SectorBytes != SHA256.HashSizeInBytes)
            return false;

        byte[] expected = new byte[SHA256.HashSizeInBytes];
        file.ReadAt(expected, file.Length - expected.Length);
        using var content = new BufferedStream(new PrefixStream(file, file.Length - expected.Length), 256 * 1024);
        return !SHA256.HashData(content).AsSpan().SequenceEqual(expected);
    }

    /// <summary>Creates or replaces a file.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The file.</param>
    /// <param name="pieces">The database from front to back.</param>
    /// <param name="withHash">Whether to append the SHA-256 that snapshots have.</param>
    /// <param name="written">Called with the size so far; may be null.</param>
    public static void Write(IFileSystem files, string path, IEnumerable<ReadOnlyMemory<byte>> pieces, bool withHash, Action<long>? written = null)
    {
        using DatabaseFile file = Begin(files, path, replaces: true);
        file.Write(pieces, withHash, written);
    }

    /// <summary>Writes the content, and renames the file to its final name.</summary>
    /// <param name="pieces">The database from front to back.</param>
    /// <param name="withHash">Whether to append the SHA-256 that snapshots have.</param>
    /// <param name="written">Called with the size so far; may be null.</param>
    public void Write(IEnumerable<ReadOnlyMemory<byte>> pieces, bool withHash, Action<long>? written = null)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        _part.SetLength(0);
        long at = 0;
        foreach (ReadOnlyMemory<byte> piece in pieces)
        {
            if (withHash)
                hash.AppendData(piece.Span);

            _part.WriteAt(piece.Span, at);
            at += piece.Length;
            written?.Invoke(at);
        }

        if (withHash)
            _part.WriteAt(hash.GetHashAndReset(), at);

        _part.FullSync();
        _files.Rename(_path + PartExtension, _path);
        _isComplete = true;
        // On Windows and macOS, the lock would block readers that open the file as etcd's database.
        _part.Dispose();
        _files.SyncDirectory(Path.GetDirectoryName(_path)!);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_isComplete && _files.FileExists(_path + PartExtension))
            _files.DeleteFile(_path + PartExtension);

        _part.Dispose();
    }
}
