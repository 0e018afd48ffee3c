using System.Runtime.InteropServices;
using Etcd.Protocol.Wire;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Reads;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage;

/// <summary>
/// The records of a long result, which stay in the log and are read chunk by chunk, in order. Takes eight bytes per record. Holds the
/// segments that contain them and their files, so that no compaction changes the result; files deleted in the meantime take up space until
/// this is disposed. Blocks neither writers nor compaction. One thread at a time.
/// </summary>
internal sealed class PinnedRecords : IDisposable
{
    /// <summary>Number of found keys to collect before converting them to places.</summary>
    internal const int ItemsMax = 16 * 1024;

    /// <summary>The most bytes in one chunk, unless one record is larger. Records that are not in key order on disk need large chunks.</summary>
    public const int ChunkBytes = 8 * 1024 * 1024;

    // In a chunk, besides its bytes: an item, and entries in the lists of records and of reads.
    private const int RecordOverheadBytes = 128;

    private readonly List<long> _places = [];
    private LogSegment[] _segments;
    private FilePins? _files;
    private RangeItem[] _chunk = [];
    private int _next;

    /// <summary>Creates an empty list. The index must be pinned.</summary>
    internal PinnedRecords(LogSegment[] segments) => _segments = segments;

    /// <summary>How many records there are.</summary>
    public int Count => _places.Count;

    /// <summary>The memory that this object holds between two chunks.</summary>
    public long MemoryBytes => (long)_places.Capacity * sizeof(long) * 3 / 2;

    /// <summary>The memory of all records, if they were read in one chunk.</summary>
    public long WholeBytes => Bytes + ((long)Count * RecordOverheadBytes);

    /// <summary>Total size of the records.</summary>
    public long Bytes { get; private set; }

    /// <summary>An upper bound for the size of one record.</summary>
    public int LargestBytes { get; private set; }

    /// <summary>Size of the records as elements of a protobuf message, each with a one-byte tag and a length.</summary>
    public long EncodedBytes { get; private set; }

    /// <summary>Reads the next chunk.</summary>
    /// <param name="into">The records are added to it.</param>
    /// <param name="bytesMax">The most memory to use, unless one record is larger.</param>
    /// <returns>False if there were none left.</returns>
    /// <exception cref="StoreException">A record is lost on disk.</exception>
    public bool ReadNext(RangeResult into, long bytesMax = ChunkBytes)
    {
        ArgumentNullException.ThrowIfNull(into);
        if (_next == _places.Count)
            return false;

        ReadOnlySpan<long> places = CollectionsMarshal.AsSpan(_places)[_next..];
        int count = 0;
        long bytes = 0;
        while (count < places.Length && ((bytes += RecordFetch.LengthOf(_segments, places[count]) + RecordOverheadBytes) <= bytesMax || count == 0))
            count++;

        if (_chunk.Length < count)
            _chunk = new RangeItem[count];

        Span<RangeItem> piece = _chunk.AsSpan(0, count);
        RecordFetch.FillChunk(_segments, places[..count], piece);
        foreach (ref RangeItem item in piece)
        {
            into.Add(item.Record);
            item.Record = default;
        }

        _next += count;
        return true;
    }

    /// <summary>Releases the log's files. Any thread.</summary>
    public void Dispose() => _files?.Dispose();

    /// <summary>Keeps the records beyond the read that found them. Call before that read releases its pin of the index.</summary>
    /// <param name="released">Called on any thread when the files are released.</param>
    internal void Pin(Action released)
    {
        var named = new LogSegment[_segments.Length];
        foreach (long place in _places)
            named[RecordFetch.SegmentOf(place)] = _segments[RecordFetch.SegmentOf(place)];

        _segments = named;
        _files = new FilePins(named.Where(static s => s is not null)) { Released = released };
    }

    /// <summary>Adds the records of found keys, and empties the list.</summary>
    internal void Take(List<RangeItem> items)
    {
        foreach (ref RangeItem item in CollectionsMarshal.AsSpan(items))
        {
            long place = RecordFetch.PlaceOf(_segments, item.Version.Modified);
            _places.Add(place);
            Weigh(place, 1);
        }

        items.Clear();
    }

    /// <summary>Drops all records beyond <paramref name="count"/>.</summary>
    /// <returns>Whether there were any.</returns>
    internal bool TryCut(long count)
    {
        if (_places.Count <= count)
            return false;

        foreach (long place in CollectionsMarshal.AsSpan(_places)[(int)count..])
            Weigh(place, -1);

        _places.RemoveRange((int)count, _places.Count - (int)count);
        return true;
    }

    private void Weigh(long place, int sign)
    {
        int length = RecordFetch.LengthOf(_segments, place);
        LargestBytes = Math.Max(LargestBytes, length);
        Bytes += sign * length;
        EncodedBytes += sign * (1 + ProtoWriter.VarintSize((ulong)length) + length);
    }
}
