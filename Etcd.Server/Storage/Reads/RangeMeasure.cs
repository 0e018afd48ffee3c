using Etcd.Server.Storage.Index;

namespace Etcd.Server.Storage.Reads;

/// <summary>Measures the cost of a query without reading any record. The caller must have pinned the epoch.</summary>
internal static class RangeMeasure
{
    // At the current revision, a read passes over deleted keys without looking up their versions.
    private const int SkipsPerVisit = 8;

    /// <summary>A lower bound of the keys that it visits, in logarithmic time.</summary>
    public static long VisitsAtLeast(in StoreState state, in RangeQuery query)
    {
        long live = new IndexReader(state.Index, state.Root).LiveCount(new KeyRange(query.Key, query.RangeEnd));
        return Math.Min(live, VisitsMax(state, query));
    }

    /// <summary>Visits each key that the query would.</summary>
    public static RangeSize Of(in StoreState state, in RangeQuery query)
    {
        if (RangeExecutor.Resolve(state, query.Revision, out long atMain) != ReadStatus.Ok)
            return default;

        KeyIndex index = state.Index;
        var reader = new IndexReader(index, state.Root);
        if (query.RangeEnd.IsEmpty)
            return reader.TryFind(query.Key, out uint handle) ? OfKey(state, query, handle, atMain) : default;

        var range = new KeyRange(query.Key, query.RangeEnd);
        long keysMax = VisitsMax(state, query);
        RangeSize size = default;
        long skipped = 0;
        IndexWalker walker = reader.From(range.Start, skipsDeleted: query.Revision <= 0);
        for (; walker.IsValid && size.Keys < keysMax; walker.Next())
        {
            if (!range.EndsAfter(KeyRecord.Span(index.Slabs, walker.Key)))
                break;

            if (query.Revision <= 0 && !walker.IsLive)
                skipped++;
            else
                size += OfKey(state, query, walker.Key, atMain);
        }

        return size with { Visited = size.Visited + (skipped / SkipsPerVisit) };
    }

    // At the current revision, the tree has the counts, so a read can stop at its limit. An explicit revision is no longer
    // current after the next write.
    private static long VisitsMax(in StoreState state, in RangeQuery query) =>
        query.Revision > 0 ? long.MaxValue
        : query.CountOnly ? 0
        : RangeExecutor.FetchLimit(query) is > 0 and var limit ? limit
        : long.MaxValue;

    private static RangeSize OfKey(in StoreState state, in RangeQuery query, uint key, long atMain)
    {
        if (!state.Index.Versions.TryFind(key, atMain, out KeyVersion version) || version.IsTombstone || !RangeExecutor.Passes(query, version))
            return default(RangeSize) with { Visited = 1 };

        int keyBytes = KeyRecord.Span(state.Index.Slabs, key).Length;
        int bytes = query.KeysOnly && query.SortTarget != RangeSortTarget.Value
            ? keyBytes + RangeSize.KeyOnlyBytes
            : RecordFetch.LengthOf(state.Segments, RecordFetch.PlaceOf(state.Segments, version.Modified));
        return new RangeSize(Visited: 1, Keys: 1, keyBytes, bytes, bytes);
    }
}
