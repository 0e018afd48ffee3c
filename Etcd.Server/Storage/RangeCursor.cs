namespace Etcd.Server.Storage;

/// <summary>
/// Reads a range chunk by chunk at one revision: the requested one or, if none was requested, the current one at the first chunk. Between
/// chunks it blocks neither compaction nor writers, so a compaction beyond its revision ends it with <see cref="ReadStatus.Compacted"/>, as
/// in etcd. One thread at a time.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="query">
/// Only key, range end, revision, keys-only and sort target are used; the caller handles order, filters and limit. Each chunk is sorted
/// separately.
/// </param>
internal sealed class RangeCursor(MvccStore store, in RangeQuery query)
{
    private readonly byte[] _rangeEnd = query.RangeEnd.ToArray();
    private readonly bool _keysOnly = query.KeysOnly;
    private readonly RangeSortTarget _sortTarget = query.SortTarget;
    private byte[] _nextKey = query.Key.ToArray();

    /// <summary>The revision being read. If it was not given, it is known after the first chunk.</summary>
    public long Revision { get; private set; } = query.Revision;

    /// <summary>The store's revision at the first chunk, for the response header.</summary>
    public long HeaderRevision { get; private set; }

    /// <summary>Reads the next keys.</summary>
    /// <param name="keysMax">The most keys to read; at least 1.</param>
    /// <param name="result">Receives the keys; <see cref="RangeResult.More"/> tells whether any are left.</param>
    /// <returns>Ok, or why the read cannot continue.</returns>
    public ReadStatus Next(int keysMax, RangeResult result)
    {
        var query = new RangeQuery
        {
            Key = _nextKey,
            RangeEnd = _rangeEnd,
            Revision = Revision,
            Limit = keysMax,
            KeysOnly = _keysOnly,
            SortTarget = _sortTarget,
            IsChunk = true,
        };
        ReadStatus status = store.RangeWithoutCount(query, result);
        if (status != ReadStatus.Ok)
            return status;

        if (HeaderRevision == 0)
            HeaderRevision = result.Revision;

        if (Revision <= 0)
            Revision = result.Revision;

        if (result.More)
            _nextKey = [.. result.LastKey.Span, 0];

        return ReadStatus.Ok;
    }

    /// <summary>Counts the keys after the last chunk.</summary>
    /// <param name="count">The number of keys.</param>
    /// <returns>Ok, or why the keys cannot be counted.</returns>
    public ReadStatus CountRest(out long count)
    {
        var result = new RangeResult();
        ReadStatus status = store.Range(
            new RangeQuery { Key = _nextKey, RangeEnd = _rangeEnd, Revision = Revision, CountOnly = true }, result);
        count = result.Count;
        return status;
    }
}
