using Etcd.Server.Io;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Disk;

/// <summary>
/// Copies the live records of a run of segments into new segments in a file. One thread at a time. Several writers may share a folder, since
/// each writes its own files.
/// </summary>
/// <param name="folder">The folder.</param>
/// <param name="cache">Reads the copies.</param>
/// <param name="isAside">Whether the files belong to a state that is not in use yet, so that they do not count until <see cref="Join"/>.</param>
internal sealed class SegmentWriter(StoreFolder folder, PageCache cache, bool isAside = false)
{
    private readonly ByteWriter _index = new(64 * 1024);
    private readonly List<StoreFile> _unsynced = [];
    private readonly List<StoreFile> _created = [];
    private StoreFile? _markedFile;
    private long _markedLength;
    private byte[] _buffer = [];
    private bool _isAside = isAside;
    private long _asideBytes;

    /// <summary>The file for the next run; null if a new one will be created.</summary>
    public StoreFile? Current { get; private set; }

    /// <summary>Copies a run.</summary>
    /// <param name="sources">The run, in history order.</param>
    /// <param name="keepBlocks">Whether the copies also stay in memory.</param>
    /// <returns>The copies; none if every record is dead.</returns>
    public List<LogSegment> Copy(ReadOnlySpan<SegmentSource> sources, bool keepBlocks)
    {
        // An import copies small runs, and reads the next one while the disk writes the last. Syncing only now overlaps the two.
        if (_isAside && Current is { UnsyncedBytes: > StoreFormat.UnsyncedBytesMax } written)
            folder.Sync(written);

        var copies = new List<LogSegment>();
        long left = 0;
        foreach (SegmentSource source in sources)
            left += LiveBytes(source);

        LogSegment? target = null;
        foreach (SegmentSource source in sources)
        {
            if (IsWhole(source))
            {
                if (target is not null)
                    copies.Add(Finish(target, keepBlocks));

                target = null;
                copies.Add(Finish(source.Segment.Share(), keepBlocks));
                left -= source.Segment.UsedBytes;
                continue;
            }

            ReadOnlyMemory<byte> data = source.Segment.ReadAll(ref _buffer);
            for (int at = 0; at < source.Segment.Count; at++)
            {
                if (LogSegment.IsDead(source.Dead, at))
                    continue;

                LogRecord record = source.Segment.Read(at);
                if (target is not null && !HasRoom(target, record))
                {
                    copies.Add(Finish(target, keepBlocks));
                    target = null;
                }

                target ??= new LogSegment(
                    record.Revision, (int)Math.Max(record.Length, Math.Min(left, LogSegment.BlockBytes)), records: 1023);
                Span<byte> room = target.Reserve(record.Revision, record.Length);
                data.Span.Slice(source.Segment.OffsetOf(at), record.Length).CopyTo(room);
                target.Commit(record.Revision, record.Length, record.IsTombstone, record.Key);
                left -= record.Length;
            }
        }

        if (target is not null)
            copies.Add(Finish(target, keepBlocks));

        return copies;
    }

    /// <summary>Makes all copies durable, including the names of their files.</summary>
    public void Sync()
    {
        bool names = false;
        foreach (StoreFile file in _unsynced)
        {
            folder.Sync(file);
            names |= file.HasUnsyncedName;
        }

        if (names)
            folder.SyncNames();

        foreach (StoreFile file in _unsynced)
            file.HasUnsyncedName = false;

        _unsynced.Clear();
    }

    /// <summary>Remembers the current position for <see cref="Undo"/>.</summary>
    public void Mark()
    {
        _created.Clear();
        _markedFile = Current;
        _markedLength = Current?.Length ?? 0;
    }

    /// <summary>Files created since <see cref="Mark"/>.</summary>
    public IReadOnlyList<StoreFile> Created => _created;

    /// <summary>Undoes all writes since <see cref="Mark"/> and frees their space. Nothing refers to them yet.</summary>
    /// <returns>New files that could not be deleted, because even that needs space.</returns>
    public IReadOnlyList<StoreFile> Undo()
    {
        var left = new List<StoreFile>();
        foreach (StoreFile file in _created)
        {
            _unsynced.Remove(file);
            if (FullDisk.Try(() => folder.DeleteFile(file)))
                file.Close();
            else
                left.Add(file);
        }

        // If truncation fails, the next write overwrites the leftover bytes.
        Current = _markedFile;
        if (Current is { } current)
            FullDisk.Try(() => folder.Truncate(current, _markedLength));

        _created.Clear();
        Join();
        return left;
    }

    /// <summary>Counts this writer's files in the store's size, because their state is now in use or was discarded.</summary>
    public void Join()
    {
        folder.SetAside(-_asideBytes);
        _asideBytes = 0;
        _isAside = false;
    }

    /// <summary>Makes the next run start a new file.</summary>
    public void EndFile() => Current = null;

    /// <summary>Passes the files that are not durable yet to another writer.</summary>
    public void HandOver(SegmentWriter to)
    {
        to._unsynced.AddRange(_unsynced);
        _unsynced.Clear();
        Current = null;
    }

    // A large segment in memory without dead records, the usual case in a checkpoint, is written without copying it in memory.
    private static bool IsWhole(in SegmentSource source) =>
        source.Dead is null && source.Segment.Extent is null && source.Segment.UsedBytes >= LogSegment.BlockBytes / 4;

    private static bool HasRoom(LogSegment target, in LogRecord record) =>
        target.UsedBytes + record.Length <= target.BlockLength && record.Revision.Main - target.First.Main < uint.MaxValue;

    private static long LiveBytes(in SegmentSource source)
    {
        if (source.Dead is null)
            return source.Segment.UsedBytes;

        long bytes = 0;
        for (int at = 0; at < source.Segment.Count; at++)
            bytes += LogSegment.IsDead(source.Dead, at) ? 0 : source.Segment.Read(at).Length;

        return bytes;
    }

    private LogSegment Finish(LogSegment segment, bool keepBlock)
    {
        segment.Seal();
        byte[] none = [];
        ReadOnlyMemory<byte> data = segment.ReadAll(ref none)[..segment.UsedBytes];
        uint[] crcs = Extent.PageCrcs(data.Span);
        _index.Clear();
        ExtentIndex.Write(_index, segment, data, crcs);
        uint indexCrc = Crc32C.Append(0, _index.Written);
        byte[] trailer = RecordChecksums.Encode(segment, indexCrc);
        StoreFile file = FileForNext();
        if (!_unsynced.Contains(file))
            _unsynced.Add(file);

        long offset = file.Append(trailer.Length == 0 ? [data, _index.Memory] : [data, _index.Memory, trailer]);
        CountAside(file.Length - offset);
        folder.Count(file.Length - offset);
        segment.Place(new Extent(cache, file, new ExtentPlace(offset, data.Length, _index.Length, indexCrc), crcs));
        if (!keepBlock)
            segment.DropBlock();

        if (_isAside)
            folder.StartWriteback(file);
        else if (file.UnsyncedBytes > StoreFormat.UnsyncedBytesMax)
            folder.Sync(file);

        return segment;
    }

    private StoreFile FileForNext()
    {
        if (Current is { } current && current.Length < StoreFormat.FileBytes)
            return Current;

        Current = folder.CreateFile();
        CountAside(Current.Length);
        _created.Add(Current);
        return Current;
    }

    private void CountAside(long bytes)
    {
        if (!_isAside)
            return;

        _asideBytes += bytes;
        folder.SetAside(bytes);
    }
}
