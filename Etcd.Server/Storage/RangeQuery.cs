namespace Etcd.Server.Storage;

/// <summary>Values of etcdserverpb.RangeRequest.SortOrder.</summary>
internal enum RangeSortOrder
{
    /// <summary>Ascending by key, or by the sort target if that is not the key.</summary>
    None = 0,

    /// <summary>Lowest first.</summary>
    Ascend = 1,

    /// <summary>Highest first.</summary>
    Descend = 2,
}

/// <summary>Values of etcdserverpb.RangeRequest.SortTarget.</summary>
internal enum RangeSortTarget
{
    Key = 0,

    Version = 1,

    Create = 2,

    Mod = 3,

    Value = 4,
}

/// <summary>
/// The fields of an etcdserverpb.RangeRequest, with the same meaning; the default of each is zero. The spans point into the request's bytes.
/// </summary>
internal ref struct RangeQuery
{
    /// <summary>The key, or the first key of a range.</summary>
    public ReadOnlySpan<byte> Key { get; set; }

    /// <summary>Empty for a single key; one zero byte for all keys from <see cref="Key"/> on; otherwise the first key after the range.</summary>
    public ReadOnlySpan<byte> RangeEnd { get; set; }

    /// <summary>The most keys to return; 0 or less for all.</summary>
    public long Limit { get; set; }

    /// <summary>The revision to read at; 0 or less for the current one.</summary>
    public long Revision { get; set; }

    public RangeSortOrder SortOrder { get; set; }

    public RangeSortTarget SortTarget { get; set; }

    /// <summary>Whether this member's own state is good enough for the caller. The store ignores it.</summary>
    public bool Serializable { get; set; }

    /// <summary>Whether to omit the values.</summary>
    public bool KeysOnly { get; set; }

    /// <summary>Whether to return only the count.</summary>
    public bool CountOnly { get; set; }

    /// <summary>Omits keys modified before this revision; 0 for no bound.</summary>
    public long MinModRevision { get; set; }

    /// <summary>Omits keys modified after this revision; 0 for no bound.</summary>
    public long MaxModRevision { get; set; }

    /// <summary>Omits keys created before this revision; 0 for no bound.</summary>
    public long MinCreateRevision { get; set; }

    /// <summary>Omits keys created after this revision; 0 for no bound.</summary>
    public long MaxCreateRevision { get; set; }

    /// <summary>
    /// Whether the result is a chunk of a longer one: the limit applies in key order, and only the remaining keys are sorted. Not part of
    /// etcd's request.
    /// </summary>
    public bool IsChunk { get; set; }

    /// <summary>Whether the result is in index order, so that the search can stop at the limit.</summary>
    public readonly bool IsDefaultOrdering =>
        SortOrder == RangeSortOrder.None || (SortTarget == RangeSortTarget.Key && SortOrder == RangeSortOrder.Ascend);

    /// <summary>Whether any filter by revision is set.</summary>
    public readonly bool HasRevisionFilters =>
        MinModRevision != 0 || MaxModRevision != 0 || MinCreateRevision != 0 || MaxCreateRevision != 0;
}

/// <summary>The result of a read.</summary>
internal enum ReadStatus
{
    Ok,

    /// <summary>The revision is compacted.</summary>
    Compacted,

    /// <summary>The revision is above the current one.</summary>
    FutureRevision,
}
