namespace Etcd.Client;

/// <summary>Options for reads.</summary>
public record EtcdGetOptions : EtcdCallOptions
{
    /// <summary>The revision to read at; 0 (the default) for the latest.</summary>
    public long Revision { get; init; }

    /// <summary>
    /// Whether the member may respond from its own, possibly outdated, data. Cheaper, and works without a leader. False by default: a read then sees
    /// every write that was acknowledged before it began.
    /// </summary>
    public bool Serializable { get; init; }

    /// <summary>Whether to leave the values out. False by default.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Leaves out keys last changed before this revision; 0 (the default) for no limit.</summary>
    public long MinModRevision { get; init; }

    /// <summary>Leaves out keys last changed after this revision; 0 (the default) for no limit.</summary>
    public long MaxModRevision { get; init; }

    /// <summary>Leaves out keys created before this revision; 0 (the default) for no limit.</summary>
    public long MinCreateRevision { get; init; }

    /// <summary>Leaves out keys created after this revision; 0 (the default) for no limit.</summary>
    public long MaxCreateRevision { get; init; }

    internal bool HasFilters => (MinModRevision | MaxModRevision | MinCreateRevision | MaxCreateRevision) != 0;
}

/// <summary>Options for reading a range in one request.</summary>
public sealed record EtcdRangeOptions : EtcdGetOptions
{
    /// <summary>The maximum number of keys; 0 (the default) for no limit.</summary>
    public long Limit { get; init; }

    /// <summary>The property to sort by; the key by default. Sorting comes before <see cref="Limit"/>.</summary>
    public EtcdSortBy SortBy { get; init; }

    /// <summary>The sort order.</summary>
    public EtcdSortOrder Order { get; init; }

    /// <summary>Whether to return only the number of keys. False by default.</summary>
    public bool CountOnly { get; init; }
}

/// <summary>Options for reading a range of any size.</summary>
public sealed record EtcdListOptions : EtcdGetOptions
{
    /// <summary>The maximum number of keys per request. The default is 1000.</summary>
    public int PageSize { get; init; } = 1000;
}

/// <summary>The property that keys are sorted by.</summary>
public enum EtcdSortBy
{
    /// <summary>The key.</summary>
    Key,

    /// <summary>The number of changes since the key was created.</summary>
    Version,

    /// <summary>The revision that created the key.</summary>
    CreateRevision,

    /// <summary>The revision of the last change.</summary>
    ModRevision,

    /// <summary>The value.</summary>
    Value,
}

/// <summary>The sort order of keys.</summary>
public enum EtcdSortOrder
{
    /// <summary>The store's order, which is by key; ascending when sorting by another property.</summary>
    Default,

    /// <summary>Smallest first.</summary>
    Ascending,

    /// <summary>Largest first.</summary>
    Descending,
}

/// <summary>Options for writing a key.</summary>
public sealed record EtcdPutOptions : EtcdCallOptions
{
    /// <summary>The lease to attach to the key: the key is deleted when the lease ends. None by default.</summary>
    public EtcdLeaseId Lease { get; init; }

    /// <summary>Whether to return the key's previous value. False by default.</summary>
    public bool ReturnPrevious { get; init; }

    /// <summary>
    /// Whether to keep the key's current value, for example to change only its lease. The key must exist and the value passed must be empty. False by
    /// default.
    /// </summary>
    public bool KeepValue { get; init; }

    /// <summary>Whether to keep the key's current lease. The key must exist and <see cref="Lease"/> must not be set. False by default.</summary>
    public bool KeepLease { get; init; }
}

/// <summary>Options for deleting keys.</summary>
public sealed record EtcdDeleteOptions : EtcdCallOptions
{
    /// <summary>Whether to return the deleted keys with their values. False by default.</summary>
    public bool ReturnPrevious { get; init; }
}

/// <summary>Options for compaction.</summary>
public sealed record EtcdCompactOptions : EtcdCallOptions
{
    /// <summary>
    /// Whether to wait until the old revisions are physically removed from the member's store. By default the call returns once they are no longer
    /// readable.
    /// </summary>
    public bool Physical { get; init; }
}
