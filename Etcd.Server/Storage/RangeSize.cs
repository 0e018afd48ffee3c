namespace Etcd.Server.Storage;

/// <summary>
/// The size of a read, measured from the index alone. The methods give upper bounds for the query that was measured.
/// </summary>
/// <param name="Visited">The keys of the index that the read visits, including deleted and filtered ones.</param>
/// <param name="Keys">Keys that match.</param>
/// <param name="KeyBytes">Their total length.</param>
/// <param name="RecordBytes">The total size of their records.</param>
/// <param name="LargestBytes">An upper bound for the size of one record.</param>
internal readonly record struct RangeSize(long Visited, long Keys, long KeyBytes, long RecordBytes, long LargestBytes)
{
    /// <summary>The memory of a found key in the lists of items and of records, which grow by doubling.</summary>
    public const int ItemBytes = 192;

    /// <summary>The size of the revisions and the version in a record without a value.</summary>
    public const int KeyOnlyBytes = 32;

    public static RangeSize operator +(RangeSize a, RangeSize b) =>
        new(a.Visited + b.Visited, a.Keys + b.Keys, a.KeyBytes + b.KeyBytes, a.RecordBytes + b.RecordBytes, Math.Max(a.LargestBytes, b.LargestBytes));

    /// <summary>How many found keys a sorted read with a limit holds before it drops those beyond the limit.</summary>
    public static long ItemsMax(in RangeQuery query) =>
        query.Limit is > 0 and < int.MaxValue && query.SortTarget != RangeSortTarget.Value && !query.IsDefaultOrdering ? (2 * query.Limit) + 1024 : long.MaxValue;

    public RangeSize Without(RangeSize part) =>
        new(Visited - part.Visited, Keys - part.Keys, KeyBytes - part.KeyBytes, RecordBytes - part.RecordBytes, LargestBytes);

    public long ReturnedKeys(in RangeQuery query) => query.CountOnly ? 0 : query.Limit > 0 ? Math.Min(Keys, query.Limit) : Keys;

    public long ResponseBytes(in RangeQuery query) =>
        Math.Min(query.KeysOnly ? KeyBytes + (Keys * KeyOnlyBytes) : RecordBytes, ReturnedKeys(query) * LargestBytes);

    /// <summary>The bytes that the read loads. Sorting by value loads all records.</summary>
    public long ReadBytes(in RangeQuery query) => !query.CountOnly && query.SortTarget == RangeSortTarget.Value ? RecordBytes : ResponseBytes(query);

    /// <summary>The memory that the read uses while it runs.</summary>
    public long WorkBytes(in RangeQuery query) => query.CountOnly ? 0 : (Math.Min(Keys, ItemsMax(query)) * ItemBytes) + ReadBytes(query);
}
