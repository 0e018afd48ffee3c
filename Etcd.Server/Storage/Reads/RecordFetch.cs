using System.Buffers;
using System.Runtime.InteropServices;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Reads;

/// <summary>
/// Reads the records of the keys that a range query found. Records that are only on disk are read in disk order instead of key order,
/// neighbours together. Those of a long range bypass the cache, where they would evict frequently used pages, and are copied out of their
/// pages, so that no whole page stays in memory for one record. The result thus takes only the memory of its records, plus at most
/// <see cref="RunBytesMax"/> during the read. Any thread that holds a pin.
/// </summary>
internal static class RecordFetch
{
    /// <summary>Fewer records than this are read one by one.</summary>
    public const int BatchMin = 16;

    /// <summary>More records than this are not cached.</summary>
    public const int CachedMax = 1024;

    /// <summary>The most bytes in one read.</summary>
    public const int RunBytesMax = 256 * 1024;

    // Read up to this many unneeded pages between two needed ones: that is faster than another call.
    private const int GapPagesMax = 3;

    private const int CopyBytes = 64 * 1024;

    /// <summary>Sets the records of items, unless they are too large.</summary>
    /// <param name="segments">The log.</param>
    /// <param name="items">The items, in any order.</param>
    /// <param name="bytesMax">The most bytes that the records may have in total.</param>
    /// <param name="result">Counts their memory.</param>
    /// <returns>False if there are more. Nothing was read from disk then.</returns>
    public static bool TryFill(LogSegment[] segments, Span<RangeItem> items, long bytesMax, RangeResult result)
    {
        if (items.Length < BatchMin)
            return TryFillFew(segments, items, bytesMax, result);

        long bytes = 0;
        var cold = default(ColdRecords);
        for (int i = 0; i < items.Length; i++)
        {
            long place = PlaceOf(segments, items[i].Version.Modified);
            bytes += LengthOf(segments, place);
            if (!TryReadMemory(segments[SegmentOf(place)], AtOf(place), out items[i].Record))
                cold.Add(place, i);
        }

        if (bytes > bytesMax)
            return false;

        result.Reserve(bytes);
        cold.Fill(segments, items, keeps: cold.Count <= CachedMax);
        return true;
    }

    /// <summary>Sets the records of items whose places are known. Bypasses the cache.</summary>
    /// <param name="segments">The log.</param>
    /// <param name="places">See <see cref="PlaceOf"/>.</param>
    /// <param name="items">One item for each place; only its record is set.</param>
    public static void FillChunk(LogSegment[] segments, ReadOnlySpan<long> places, Span<RangeItem> items)
    {
        var cold = default(ColdRecords);
        for (int i = 0; i < places.Length; i++)
        {
            if (!TryReadMemory(segments[SegmentOf(places[i])], AtOf(places[i]), out items[i].Record))
                cold.Add(places[i], i);
        }

        cold.Fill(segments, items, keeps: false);
    }

    /// <summary>Encodes the place of an indexed revision in one number, valid while these segments are held.</summary>
    public static long PlaceOf(LogSegment[] segments, Revision revision)
    {
        (int segment, int at) = RevisionLog.Find(segments, revision);
        return ((long)segment << 32) | (uint)at;
    }

    /// <summary>Size of the record at a place.</summary>
    public static int LengthOf(LogSegment[] segments, long place) => segments[SegmentOf(place)].LengthOf(AtOf(place));

    /// <summary>Reads the record of an indexed revision, unless it has more than so many bytes, or the read could wait for the disk.</summary>
    public static bool TryReadWithoutWaiting(LogSegment[] segments, Revision revision, int bytesMax, out ReadOnlyMemory<byte> record)
    {
        (int number, int at) = RevisionLog.Find(segments, revision);
        LogSegment segment = segments[number];
        int length = segment.LengthOf(at);
        record = default;
        return length <= bytesMax && (segment.TryReadBlock(at, out record) || segment.Extent!.TryReadWithoutWaiting(segment.OffsetOf(at), length, out record));
    }

    private static bool TryFillFew(LogSegment[] segments, Span<RangeItem> items, long bytesMax, RangeResult result)
    {
        Span<long> places = stackalloc long[BatchMin];
        long bytes = 0;
        for (int i = 0; i < items.Length; i++)
        {
            places[i] = PlaceOf(segments, items[i].Version.Modified);
            bytes += LengthOf(segments, places[i]);
        }

        if (bytes > bytesMax)
            return false;

        result.Reserve(bytes);
        for (int i = 0; i < items.Length; i++)
            items[i].Record = segments[SegmentOf(places[i])].BytesOf(AtOf(places[i]));

        return true;
    }

    private static bool TryReadMemory(LogSegment segment, int at, out ReadOnlyMemory<byte> bytes)
    {
        if (segment.TryReadBlock(at, out bytes) || segment.LengthOf(at) == 0)
            return true;

        (int first, int last) = PagesOf(segment, at);
        if (first != last || segment.Extent!.TryGetPage(first) is not { } page)
            return false;

        bytes = page.AsMemory(segment.OffsetOf(at) - (first * StoreFormat.PageBytes), segment.LengthOf(at));
        return true;
    }

    private static void FillCold(LogSegment[] segments, Span<RangeItem> items, Span<long> places, Span<int> wanted, bool keeps)
    {
        if (places.Length < BatchMin)
        {
            for (int i = 0; i < places.Length; i++)
                items[wanted[i]].Record = segments[SegmentOf(places[i])].BytesOf(AtOf(places[i]));

            return;
        }

        places.Sort(wanted);
        long left = 0;
        foreach (long place in places)
            left += LengthOf(segments, place);

        byte[] pages = ArrayPool<byte>.Shared.Rent(RunBytesMax);
        try
        {
            var copies = new Copies(left);
            for (int from = 0, to; from < places.Length; from = to)
            {
                LogSegment segment = segments[SegmentOf(places[from])];
                to = from + RunFrom(segment, places[from..]);
                var run = new Run(segment, pages, keeps, copies);
                run.Read(places[from..to], wanted[from..to], items);
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(pages);
        }
    }

    public static int SegmentOf(long place) => (int)(place >> 32);

    private static int AtOf(long place) => (int)place;

    private static (int First, int Last) PagesOf(LogSegment segment, int at)
    {
        int offset = segment.OffsetOf(at);
        return (offset / StoreFormat.PageBytes, (offset + segment.LengthOf(at) - 1) / StoreFormat.PageBytes);
    }

    // How many of these records to read at once.
    private static int RunFrom(LogSegment segment, ReadOnlySpan<long> places)
    {
        (int first, int last) = PagesOf(segment, AtOf(places[0]));
        int count = 1;
        for (; count < places.Length && SegmentOf(places[count]) == SegmentOf(places[0]); count++)
        {
            (int from, int to) = PagesOf(segment, AtOf(places[count]));
            if (from - last > GapPagesMax + 1 || (to - first + 1) * StoreFormat.PageBytes > RunBytesMax)
                break;

            last = to;
        }

        return count;
    }

    /// <summary>Records that are only on disk, and the items that need them.</summary>
    private struct ColdRecords
    {
        // Segments are sorted by number. That is disk order, except for copied segments, each of which is a run of its own.
        private List<long>? _places;
        private List<int>? _wanted;

        public readonly int Count => _places?.Count ?? 0;

        public void Add(long place, int item)
        {
            (_places ??= []).Add(place);
            (_wanted ??= []).Add(item);
        }

        public readonly void Fill(LogSegment[] segments, Span<RangeItem> items, bool keeps)
        {
            if (_places is not null)
                FillCold(segments, items, CollectionsMarshal.AsSpan(_places), CollectionsMarshal.AsSpan(_wanted), keeps);
        }
    }

    /// <summary>Records close to each other in a segment.</summary>
    private readonly ref struct Run(LogSegment segment, byte[] pages, bool keeps, Copies copies)
    {
        public void Read(ReadOnlySpan<long> places, ReadOnlySpan<int> wanted, Span<RangeItem> items)
        {
            Extent extent = segment.Extent!;
            int first = PagesOf(segment, AtOf(places[0])).First;
            int last = PagesOf(segment, AtOf(places[^1])).Last;
            if ((last - first + 1) * StoreFormat.PageBytes > RunBytesMax)
            {
                // A single large record.
                items[wanted[0]].Record = segment.BytesOf(AtOf(places[0]));
                return;
            }

            int start = first * StoreFormat.PageBytes;
            Span<byte> run = pages.AsSpan(0, Math.Min((last + 1) * StoreFormat.PageBytes, extent.Place.DataBytes) - start);
            extent.ReadUnchecked(first, run);
            int looked = first - 1;
            for (int i = 0; i < places.Length; i++)
            {
                int at = AtOf(places[i]);
                (int from, int to) = PagesOf(segment, at);
                for (int page = Math.Max(from, looked + 1); page <= to; page++)
                    Look(extent, page, Extent.PageOf(run, page - first));

                looked = Math.Max(looked, to);
                items[wanted[i]].Record = copies.Add(run.Slice(segment.OffsetOf(at) - start, segment.LengthOf(at)));
            }
        }

        private void Look(Extent extent, int number, ReadOnlySpan<byte> page)
        {
            extent.Check(number, page);
            if (keeps)
                extent.Offer(number, page);
        }
    }

    /// <summary>Adjacent copies of records, in arrays that never move.</summary>
    private sealed class Copies(long left)
    {
        private byte[] _bytes = [];
        private int _used;
        private long _left = left;

        public ReadOnlyMemory<byte> Add(ReadOnlySpan<byte> record)
        {
            if (_used + record.Length > _bytes.Length)
            {
                _bytes = LargeArrayAllocator.Bytes((int)Math.Max(record.Length, Math.Min(CopyBytes, _left)));
                _used = 0;
            }

            record.CopyTo(_bytes.AsSpan(_used));
            var copy = new ReadOnlyMemory<byte>(_bytes, _used, record.Length);
            _used += record.Length;
            _left -= record.Length;
            return copy;
        }
    }
}
