using Etcd.Server.Primitives;
using Etcd.Server.Storage.Index;

namespace Etcd.Server.Storage.Reads;

/// <summary>
/// Executes range queries as etcd v3.7 does: finds keys in order, filters, sorts, then applies the limit. Keeps two of its quirks: with a sort
/// target other than the key and no sort order, the limit applies before the sort; and a keys-only result comes from the index alone, so it
/// has no leases (unless it is sorted by value, which needs the records).
/// </summary>
internal static class RangeExecutor
{
    // Reserving takes a lock, so it is not done for each key.
    private const int ItemsPerReserve = 64;

    /// <summary>Executes a query.</summary>
    /// <param name="index">The index.</param>
    /// <param name="state">The state to read. A reader must have pinned the epoch before it took this.</param>
    /// <param name="query">The query.</param>
    /// <param name="result">Receives the result.</param>
    /// <param name="withCount">Whether to count the keys beyond the limit. At an older revision that costs as much as reading them.</param>
    /// <returns>Ok, or why there is no result.</returns>
    public static ReadStatus Execute(KeyIndex index, in StoreState state, in RangeQuery query, RangeResult result, bool withCount = true)
    {
        result.Clear();
        result.Revision = state.Revision;
        ReadStatus status = Resolve(state, query.Revision, out long atMain);
        if (status != ReadStatus.Ok)
            return status;

        var reader = new IndexReader(index, state.Root);
        if (query.RangeEnd.IsEmpty)
            FindOne(index, reader, query, atMain, result);
        else if (query.CountOnly)
            result.Count = CountRange(index, reader, new KeyRange(query.Key, query.RangeEnd), atMain, state.Revision);
        else if (atMain == state.Revision && OldestKeySearch.Serves(query))
            FindOldest(index, reader, query, state, result);
        else
            FindRange(index, reader, query, atMain, state, withCount, result);

        if (result.Pinned is not null)
            AssemblePinned(query, result);
        else if (result.Items.Count > 0)
            Assemble(index, state, query, result);

        return ReadStatus.Ok;
    }

    /// <summary>Executes a query for one key at the current revision, if its record needs no disk and has at most so many bytes.</summary>
    /// <returns>False for any other query, too. <see cref="Execute"/> must answer then.</returns>
    public static bool TryExecuteWithoutWaiting(KeyIndex index, in StoreState state, in RangeQuery query, int bytesMax, RangeResult result)
    {
        if (!query.RangeEnd.IsEmpty || query.Revision > 0 || query.SortTarget == RangeSortTarget.Value)
            return false;

        result.Clear();
        result.Revision = state.Revision;
        FindOne(index, new IndexReader(index, state.Root), query, state.Revision, result);
        if (result.ItemSpan() is not [RangeItem item])
            return true;

        result.ReleaseItems();
        if (query.KeysOnly)
            AddKeyOnly(index, query, item, result);
        else if (RecordFetch.TryReadWithoutWaiting(state.Segments, item.Version.Modified, bytesMax, out ReadOnlyMemory<byte> record))
            result.Add(record);
        else
            return false;

        return true;
    }

    /// <summary>Resolves the requested revision, if it can be read.</summary>
    public static ReadStatus Resolve(in StoreState state, long asked, out long atMain)
    {
        atMain = asked <= 0 ? state.Revision : asked;
        if (atMain > state.Revision)
            return ReadStatus.FutureRevision;

        return atMain < state.CompactRevision ? ReadStatus.Compacted : ReadStatus.Ok;
    }

    /// <summary>Finds the version of one key that is visible at a revision.</summary>
    public static bool TryFind(KeyIndex index, IndexReader reader, ReadOnlySpan<byte> key, long atMain, out uint handle, out KeyVersion version)
    {
        version = default;
        return reader.TryFind(key, out handle) && index.Versions.TryFind(handle, atMain, out version) && !version.IsTombstone;
    }

    private static void FindOne(KeyIndex index, IndexReader reader, in RangeQuery query, long atMain, RangeResult result)
    {
        if (!TryFind(index, reader, query.Key, atMain, out uint handle, out KeyVersion version))
            return;

        result.Count = 1;
        if (!query.CountOnly && Passes(query, version))
            result.Items.Add(new RangeItem { Key = handle, Version = version });
    }

    private static long CountRange(KeyIndex index, IndexReader reader, KeyRange range, long atMain, long current)
    {
        if (atMain == current)
            return reader.LiveCount(range);

        return CountOlder(index, reader.From(range.Start), range, atMain);
    }

    // At an older revision, whether a key existed is known only from its versions, so look at each key.
    private static long CountOlder(KeyIndex index, IndexWalker walker, KeyRange range, long atMain)
    {
        long count = 0;
        for (; walker.IsValid && range.EndsAfter(KeyRecord.Span(index.Slabs, walker.Key)); walker.Next())
        {
            if (index.Versions.TryFind(walker.Key, atMain, out KeyVersion version) && !version.IsTombstone)
                count++;
        }

        return count;
    }

    private static void FindOldest(KeyIndex index, IndexReader reader, in RangeQuery query, in StoreState state, RangeResult result)
    {
        long first = reader.LiveRank(query.Key);
        result.Count = reader.LiveCount(new KeyRange(query.Key, query.RangeEnd));
        new OldestKeySearch(index, state.Revision, query, result).Search(state.Root, first, first + result.Count);
    }

    private static void FindRange(
        KeyIndex index, IndexReader reader, in RangeQuery query, long atMain, in StoreState state, bool withCount, RangeResult result)
    {
        var range = new KeyRange(query.Key, query.RangeEnd);
        long limit = FetchLimit(query);
        bool isCurrent = atMain == state.Revision;
        int itemsMax = MayPinWhileFinding(query, result) ? PinnedRecords.ItemsMax : int.MaxValue;
        long keptMax = RangeSize.ItemsMax(query);
        int found = 0;
        long total = isCurrent ? reader.LiveCount(range) : 0;
        IndexWalker walker;
        if (isCurrent && TakesLastKeys(query) && total - 1 > query.Limit)
            walker = reader.FromLiveRank(reader.LiveRank(range.Start) + total - query.Limit - 1);
        else
            walker = reader.From(range.Start, skipsDeleted: isCurrent);

        long count = 0;
        uint firstKey = 0;
        uint lastKey = 0;
        for (; walker.IsValid; walker.Next())
        {
            if (limit > 0 && found >= limit)
                break;

            if (!range.EndsAfter(KeyRecord.Span(index.Slabs, walker.Key)))
                break;

            if ((isCurrent && !walker.IsLive) || !index.Versions.TryFind(walker.Key, atMain, out KeyVersion version) || version.IsTombstone)
                continue;

            lastKey = walker.Key;
            if (count++ == 0)
                firstKey = lastKey;

            if (!Passes(query, version))
                continue;

            if (found % ItemsPerReserve == 0)
                result.Reserve();

            result.Items.Add(new RangeItem { Key = walker.Key, Ordinal = found++, Version = version });
            if (result.Items.Count == itemsMax)
                (result.Pinned ??= new PinnedRecords(state.Segments)).Take(result.Items);
            else if (result.Items.Count == keptMax)
                DropBeyondLimit(query, result.Items);
        }

        result.Count = isCurrent ? total : count;
        if (isCurrent || !withCount || limit == 0 || found < limit)
            return;

        // The last key is the one beyond the query's limit, so the next page begins with it.
        result.Count = index.RemainingCounts.Find(atMain, firstKey, range.End) ?? (count + CountOlder(index, walker, range, atMain));
        index.RemainingCounts.Add(atMain, lastKey, range.End, result.Count - count + 1);
    }

    // Keeps one more than the limit, to know that there are more. A sort by key expects the items in key order.
    internal static void DropBeyondLimit(in RangeQuery query, List<RangeItem> items)
    {
        int excess = items.Count - (int)query.Limit - 1;
        if (query.SortTarget != RangeSortTarget.Key)
            SortBy(items, query.SortTarget, query.SortOrder == RangeSortOrder.Descend);

        items.RemoveRange(query.SortTarget == RangeSortTarget.Key ? 0 : items.Count - excess, excess);
    }

    // If records are pinned during the search, the found keys need not be visited again.
    private static bool MayPinWhileFinding(in RangeQuery query, RangeResult result) =>
        result.BytesMax < long.MaxValue && !query.KeysOnly && query.SortTarget == RangeSortTarget.Key && query.SortOrder != RangeSortOrder.Descend;

    // The last keys of a range can be found by rank, without reading all the keys before them.
    private static bool TakesLastKeys(in RangeQuery query) =>
        query.Limit > 0 && query.SortTarget == RangeSortTarget.Key && query.SortOrder == RangeSortOrder.Descend && !query.HasRevisionFilters;

    // Fetch one more than the limit, to know whether there are more.
    internal static long FetchLimit(in RangeQuery query)
    {
        if (!query.IsDefaultOrdering || query.HasRevisionFilters || query.Limit <= 0)
            return 0;

        return query.Limit == long.MaxValue ? query.Limit : query.Limit + 1;
    }

    internal static bool Passes(in RangeQuery query, in KeyVersion version)
    {
        long modified = version.Modified.Main;
        return (query.MaxModRevision == 0 || modified <= query.MaxModRevision)
            && (query.MinModRevision == 0 || modified >= query.MinModRevision)
            && (query.MaxCreateRevision == 0 || version.Created <= query.MaxCreateRevision)
            && (query.MinCreateRevision == 0 || version.Created >= query.MinCreateRevision);
    }

    private static void Assemble(KeyIndex index, in StoreState state, in RangeQuery query, RangeResult result)
    {
        if (query.IsChunk)
            CutChunk(index, query, result);

        Sort(state, query, result);
        int take = result.Items.Count;
        if (query.Limit > 0 && take > query.Limit)
        {
            take = (int)query.Limit;
            result.More = true;
        }

        Span<RangeItem> items = result.ItemSpan()[..take];
        if (!query.KeysOnly && query.SortTarget != RangeSortTarget.Value && !RecordFetch.TryFill(state.Segments, items, result.BytesMax, result))
        {
            result.Items.RemoveRange(take, result.Items.Count - take);
            result.Pinned = new PinnedRecords(state.Segments);
            result.Pinned.Take(result.Items);
            result.ReleaseItems();
            return;
        }

        if (query.KeysOnly)
            result.Reserve(KeyOnlyBytes(index, items));

        foreach (ref RangeItem item in items)
        {
            if (!query.KeysOnly)
                result.Add(item.Record);
            else
                AddKeyOnly(index, query, item, result);
        }

        result.ReleaseItems();
    }

    private static long KeyOnlyBytes(KeyIndex index, ReadOnlySpan<RangeItem> items)
    {
        long bytes = 0;
        foreach (ref readonly RangeItem item in items)
            bytes += KeyRecord.Span(index.Slabs, item.Key).Length + RangeSize.KeyOnlyBytes;

        return bytes;
    }

    private static void CutChunk(KeyIndex index, in RangeQuery query, RangeResult result)
    {
        List<RangeItem> items = result.Items;
        if (items.Count <= query.Limit)
            return;

        items.RemoveRange((int)query.Limit, items.Count - (int)query.Limit);
        result.More = true;
        result.LastKey = KeyRecord.Span(index.Slabs, items[^1].Key).ToArray();
    }

    private static void AssemblePinned(in RangeQuery query, RangeResult result)
    {
        PinnedRecords pinned = result.Pinned!;
        pinned.Take(result.Items);
        result.ReleaseItems();
        result.More = query.Limit > 0 && pinned.TryCut(query.Limit);
        if (pinned.Bytes > result.BytesMax)
            return;

        // There are many records, but small ones.
        result.Reserve(pinned.WholeBytes);
        while (pinned.ReadNext(result))
        {
        }

        result.Pinned = null;
    }

    private static void AddKeyOnly(KeyIndex index, in RangeQuery query, in RangeItem item, RangeResult result)
    {
        var fields = new KeyValueFields
        {
            Key = KeyRecord.Span(index.Slabs, item.Key),
            CreateRevision = item.Version.Created,
            ModRevision = item.Version.Modified.Main,
            Version = item.Version.Version,
        };
        if (query.SortTarget == RangeSortTarget.Value && !item.Record.IsEmpty)
            fields.Lease = KeyValueCodec.Read(item.Record.Span).Lease;

        result.AddEncoded(fields);
    }

    private static void Sort(in StoreState state, in RangeQuery query, RangeResult result)
    {
        RangeSortTarget target = query.SortTarget;
        if (target == RangeSortTarget.Value)
            RecordFetch.TryFill(state.Segments, result.ItemSpan(), long.MaxValue, result);

        bool descending = query.SortOrder == RangeSortOrder.Descend;
        if (target == RangeSortTarget.Key)
        {
            if (descending)
                result.Items.Reverse();

            return;
        }

        SortBy(result.Items, target, descending);
    }

    // A separate method, because a closure is allocated on every path of the method that contains it.
    private static void SortBy(List<RangeItem> items, RangeSortTarget target, bool descending)
    {
        // Parse each record once, not in each comparison: in a transaction, all later writes wait for this sort.
        ReadOnlyMemory<byte>[] values = target == RangeSortTarget.Value ? [.. items.Select(static item => ValueOf(item.Record))] : [];
        items.Sort((a, b) => Compare(a, b, target, descending, values));
    }

    private static ReadOnlyMemory<byte> ValueOf(ReadOnlyMemory<byte> record)
    {
        ReadOnlySpan<byte> value = KeyValueCodec.Read(record.Span).Value;
        return record.Span.Overlaps(value, out int start) ? record.Slice(start, value.Length) : default;
    }

    private static int Compare(in RangeItem a, in RangeItem b, RangeSortTarget target, bool descending, ReadOnlyMemory<byte>[] values)
    {
        int order = target switch
        {
            RangeSortTarget.Version => a.Version.Version.CompareTo(b.Version.Version),
            RangeSortTarget.Create => a.Version.Created.CompareTo(b.Version.Created),
            RangeSortTarget.Mod => a.Version.Modified.Main.CompareTo(b.Version.Modified.Main),
            RangeSortTarget.Value => values[a.Ordinal].Span.SequenceCompareTo(values[b.Ordinal].Span),
            _ => throw new InvariantException($"sort target {(int)target} is refused before it gets here"),
        };
        if (order == 0)
            return a.Ordinal.CompareTo(b.Ordinal);

        return descending ? -order : order;
    }
}
