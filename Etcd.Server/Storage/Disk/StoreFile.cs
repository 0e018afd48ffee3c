using System.Buffers.Binary;
using Etcd.Protocol.Errors;
using Etcd.Server.Io;

namespace Etcd.Server.Storage.Disk;

/// <summary>
/// A segment file. One thread appends runs of records; any thread may read them, since they never change. The file can be deleted while it is
/// read; its space is freed when the last reader lets go (<see cref="Pin"/>, <see cref="Close"/>).
/// </summary>
internal sealed class StoreFile
{
    private readonly IDataFile _file;
    private int _pins;

    private StoreFile(IDataFile file, ulong id, long length)
    {
        _file = file;
        Id = id;
        Length = length;
    }

    /// <summary>The id, from which its name is derived.</summary>
    public ulong Id { get; }

    public string Path => _file.Path;

    /// <summary>Where the next run goes. Only the appending thread sees an exact value.</summary>
    public long Length { get; private set; }

    /// <summary>Bytes written since the last sync. Appending thread only.</summary>
    public long UnsyncedBytes { get; private set; }

    /// <summary>Whether a crash may lose the file's name. Appending thread only.</summary>
    public bool HasUnsyncedName { get; set; }

    /// <summary>Whether the file is held for longer than a single read.</summary>
    public bool IsPinned => Volatile.Read(ref _pins) > 0;

    public bool IsClosed { get; private set; }

    public static StoreFile Create(IFileSystem files, string path, ulong id)
    {
        IDataFile file = files.Open(path, FileOpenMode.CreateNew);
        var created = new StoreFile(file, id, 0) { HasUnsyncedName = true };
        try
        {
            created.Append([Head(id)]);
            return created;
        }
        catch (FileSystemException e) when (FullDisk.Is(e))
        {
            file.Dispose();
            FullDisk.Try(() => files.DeleteFile(path));
            throw;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Opens a file that the manifest names.</summary>
    /// <exception cref="StoreException">The file is missing, or is not one of this store's.</exception>
    public static StoreFile Open(IFileSystem files, string path, ulong id)
    {
        StoreFile opened = OpenUnchecked(files, path, id);
        try
        {
            opened.CheckHead();
            return opened;
        }
        catch
        {
            opened.Close();
            throw;
        }
    }

    /// <summary>As <see cref="Open"/>, without checking the head.</summary>
    /// <exception cref="StoreException">The file is missing.</exception>
    public static StoreFile OpenUnchecked(IFileSystem files, string path, ulong id)
    {
        if (!files.FileExists(path))
            throw new StoreException(StoreError.Corrupt, "store: a segment file that the manifest names is missing", path);

        IDataFile file = files.Open(path, FileOpenMode.Read);
        return new StoreFile(file, id, file.Length);
    }

    /// <summary>Appends at the end. If that fails, the next append writes to the same place.</summary>
    /// <returns>The offset of the appended bytes.</returns>
    public long Append(IReadOnlyList<ReadOnlyMemory<byte>> parts)
    {
        long offset = Length;
        _file.WriteAt(parts, offset);
        long bytes = 0;
        for (int i = 0; i < parts.Count; i++)
            bytes += parts[i].Length;

        Length += bytes;
        UnsyncedBytes += bytes;
        return offset;
    }

    /// <summary>Removes everything after <paramref name="length"/>, even if only partly written. Appending thread only.</summary>
    public void Truncate(long length)
    {
        Length = length;
        _file.SetLength(length);
    }

    /// <inheritdoc cref="IDataFile.StartWriteback"/>
    public void StartWriteback() => _file.StartWriteback();

    /// <summary>Makes appended data durable.</summary>
    public void Sync()
    {
        if (UnsyncedBytes == 0)
            return;

        _file.DataSync();
        UnsyncedBytes = 0;
    }

    /// <summary>Fills the buffer.</summary>
    /// <exception cref="StoreException">The file is too short, or the disk cannot read it.</exception>
    /// <exception cref="EtcdErrorException">The file is closed.</exception>
    public void ReadExactly(Span<byte> buffer, long offset)
    {
        int read;
        try
        {
            read = _file.ReadAt(buffer, offset);
        }
        catch (FileSystemException e)
        {
            // An unreadable sector is as lost as one with wrong bytes.
            throw new StoreException(StoreError.Corrupt, "store: " + e.Message, Path, offset);
        }
        catch (ObjectDisposedException)
        {
            // A reader has outlasted its member. That must not count as corruption.
            throw EtcdErrors.Stopped.ToException();
        }

        if (read != buffer.Length)
            throw new StoreException(StoreError.Corrupt, "store: the file ends too early", Path, offset);
    }

    /// <inheritdoc cref="IDataFile.TryReadCached"/>
    public bool TryReadCached(Span<byte> buffer, long offset)
    {
        try
        {
            return _file.TryReadCached(buffer, offset);
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>
    /// Checks the head of the file. Another version there is corruption: the manifest, which was read first, has the version of the whole folder.
    /// </summary>
    /// <exception cref="StoreException">The head is wrong.</exception>
    public void CheckHead()
    {
        Span<byte> head = stackalloc byte[StoreFormat.FileHeadBytes];
        head.Clear();
        if (_file.Length >= head.Length)
            ReadExactly(head, 0);

        if (!head.SequenceEqual(Head(Id)))
            throw new StoreException(StoreError.Corrupt, "store: this is not the beginning of a segment file", Path, 0);
    }

    /// <summary>Keeps the file readable until <see cref="Unpin"/>. See <see cref="FilePins"/> for who may call this.</summary>
    public void Pin() => Interlocked.Increment(ref _pins);

    /// <summary>Ends a <see cref="Pin"/>. Any thread.</summary>
    public void Unpin() => Interlocked.Decrement(ref _pins);

    /// <summary>Closes the file. Later reads fail.</summary>
    public void Close()
    {
        IsClosed = true;
        _file.Dispose();
    }

    private static byte[] Head(ulong id)
    {
        byte[] head = new byte[StoreFormat.FileHeadBytes];
        StoreFormat.FileMagic.CopyTo(head);
        BinaryPrimitives.WriteUInt32LittleEndian(head.AsSpan(8), StoreFormat.Version);
        BinaryPrimitives.WriteUInt64LittleEndian(head.AsSpan(16), id);
        return head;
    }
}
