using System.Buffers.Binary;
using Etcd.Server.Io;
using Etcd.Server.Primitives;

namespace Etcd.Server.DataDirectory;

/// <summary>
/// Records, outside the log, an entry that the log has certainly reached, so that a truncated or missing log is not mistaken for a shorter
/// one (docs/internals/storage-format.md, LOG-END). Records only committed entries that are durable in the log. No crash removes these and no leader
/// replaces them, so a log that ends earlier has lost data.
/// <para>Writes are not synced. They survive the end of the process immediately, and a crash of the machine once the system has written them. An
/// outdated record proves less, but nothing false. One thread at a time.</para>
/// <para>It costs up to 3% of the CPU time of an isolated put, and under 1% with three members.</para>
/// </summary>
internal sealed class LogEndFile : IDisposable
{
    private const string FileName = "LOG-END";
    private const int Bytes = 20;
    private readonly byte[] _buffer = new byte[Bytes];
    private IDataFile? _file;
    private LogIndex _noted;

    private LogEndFile(IDataFile? file) => _file = file;

    private static ReadOnlySpan<byte> Magic => "etcdnEND"u8;

    /// <summary>Reads the last recorded index.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="folder">The store's folder.</param>
    /// <returns>Zero if there is none, or if it cannot be read.</returns>
    public static LogIndex Read(IFileSystem files, string folder)
    {
        try
        {
            using IDataFile file = files.Open(Path.Combine(folder, FileName), FileOpenMode.Read);
            Span<byte> found = stackalloc byte[Bytes];
            return file.ReadAt(found, 0) == Bytes && found.StartsWith(Magic)
                && BinaryPrimitives.ReadUInt32LittleEndian(found[16..]) == Crc32C.Append(0, found[..16])
                ? new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(found[8..]))
                : default;
        }
        catch (FileSystemException)
        {
            // Usually the file does not exist. An unreadable one proves nothing either.
            return default;
        }
    }

    /// <summary>Opens or creates the file.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="folder">The store's folder, which must exist.</param>
    public static LogEndFile Open(IFileSystem files, string folder)
    {
        string path = Path.Combine(folder, FileName);
        LogIndex noted = Read(files, folder);
        try
        {
            return new LogEndFile(files.Open(path, files.FileExists(path) ? FileOpenMode.ReadWrite : FileOpenMode.CreateNew)) { _noted = noted };
        }
        catch (FileSystemException)
        {
            // Usually the disk is full. The member can run without this file.
            return new LogEndFile(null);
        }
    }

    /// <summary>Records an entry. Costs a write to the page cache.</summary>
    /// <param name="index">The last entry that is committed and durable in the log.</param>
    public void Record(LogIndex index)
    {
        // After a crash, a member starts from the log's commit index, which may be behind this record.
        if (index > _noted)
            Write(index);
    }

    /// <summary>Withdraws the record, before the end of the log is rewritten.</summary>
    public void Clear() => Write(default);

    private void Write(LogIndex index)
    {
        _noted = index;
        Magic.CopyTo(_buffer);
        BinaryPrimitives.WriteUInt64LittleEndian(_buffer.AsSpan(8), index.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(_buffer.AsSpan(16), Crc32C.Append(0, _buffer.AsSpan(0, 16)));
        try
        {
            _file?.WriteAt(_buffer, 0);
        }
        catch (FileSystemException)
        {
            Dispose();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
    }
}
