namespace Etcd.Client;

/// <summary>How much history a cache keeps for its watchers. Whichever limit is reached first applies.</summary>
public sealed record EtcdCacheOptions
{
    /// <summary>The maximum number of revisions kept that changed the range. The default is 2048.</summary>
    public int HistoryRevisions { get; init; } = 2048;

    /// <summary>The maximum size of keys and values kept, in bytes. The last revision is kept whatever its size. The default is 64 MiB.</summary>
    public long HistoryBytes { get; init; } = 64 * 1024 * 1024;
}

/// <summary>Options for watching a cache.</summary>
public sealed record EtcdCacheWatchOptions
{
    /// <summary>
    /// The first revision to report; 0 (the default) for changes from now on. It may be in the past, as far as the cache's history goes.
    /// </summary>
    public long StartRevision { get; init; }

    /// <summary>Whether to leave puts out. False by default.</summary>
    public bool NoPuts { get; init; }

    /// <summary>Whether to leave deletes out. False by default.</summary>
    public bool NoDeletes { get; init; }

    /// <summary>
    /// What to do when the cache lacks history that the reader needs, because the reader was too slow, asked for too old a revision, or the cache had
    /// to list its range again. By default the watch ends.
    /// </summary>
    public EtcdCompactionPolicy OnCompaction { get; init; }
}
