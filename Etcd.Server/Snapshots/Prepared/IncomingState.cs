using System.Security.Cryptography;
using Etcd.Server.Io;

namespace Etcd.Server.Snapshots.Prepared;

/// <summary>
/// A snapshot that is being received: etcd's database, then its SHA-256. Disposing deletes the temporary file, unless it has
/// been renamed. One thread at a time.
/// </summary>
internal sealed class IncomingState : IDisposable
{
    private const int HashBytes = SHA256.HashSizeInBytes;

    private readonly PreparedFiles _owner;
    private readonly IFileSystem _files;
    private readonly string _path;
    private readonly IDataFile _file;
    private readonly DiskSpaceCheck _space;
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly byte[] _tail = new byte[HashBytes];
    private int _held;
    private bool _isNamed;

    /// <exception cref="FileSystemException">There is no room for it (<see cref="FileSystemError.NoSpace"/>), among others.</exception>
    internal IncomingState(PreparedFiles owner, IFileSystem files, string path, long bytes)
    {
        (_owner, _files, _path) = (owner, files, path);
        _space = new DiskSpaceCheck(files, Path.GetDirectoryName(path)!, bytes);
        _file = files.Open(path, FileOpenMode.CreateOrTruncate);
    }

    /// <summary>The number of bytes received.</summary>
    public long Length { get; private set; }

    /// <summary>The SHA-256 of the database, known after <see cref="Complete"/>.</summary>
    public string Sha256 { get; private set; } = "";

    /// <summary>Adds the next bytes.</summary>
    /// <exception cref="FileSystemException">There is no more room (<see cref="FileSystemError.NoSpace"/>), among others.</exception>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        _space.Check(Length);
        _file.WriteAt(bytes, Length);
        Length += bytes.Length;

        // The last bytes are not hashed yet: at the end, they are the hash.
        int ready = Math.Max(0, _held + bytes.Length - HashBytes);
        int old = Math.Min(ready, _held);
        _hash.AppendData(_tail, 0, old);
        _tail.AsSpan(old, _held - old).CopyTo(_tail);
        _held -= old;
        _hash.AppendData(bytes[..(ready - old)]);
        bytes = bytes[(ready - old)..];
        bytes.CopyTo(_tail.AsSpan(_held));
        _held += bytes.Length;
    }

    /// <summary>Checks the hash and that the file is an etcd database. Call it after the last byte.</summary>
    /// <exception cref="InvalidDataException">The file is corrupt, incomplete or not a snapshot.</exception>
    public void Complete()
    {
        byte[] hash = _hash.GetHashAndReset();
        if (_held < HashBytes || !hash.AsSpan().SequenceEqual(_tail))
        {
            throw new InvalidDataException(
                $"the snapshot of {Length} bytes does not end with its SHA-256: it is corrupt or incomplete, or was not saved by a snapshot command");
        }

        Sha256 = Convert.ToHexStringLower(hash);
        _owner.RequireDatabase(_path);
    }

    /// <summary>Makes the file durable. Blocks on the disk.</summary>
    public void Sync() => _file.FullSync();

    /// <summary>Renames the complete file. The new name is durable on return.</summary>
    internal void Rename(string path)
    {
        _files.Rename(_path, path);
        _isNamed = true;
        _files.SyncDirectory(Path.GetDirectoryName(path)!);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _file.Dispose();
        _hash.Dispose();
        if (!_isNamed && _files.FileExists(_path))
            _files.DeleteFile(_path);
    }
}
