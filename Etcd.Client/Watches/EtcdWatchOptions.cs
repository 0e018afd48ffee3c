namespace Etcd.Client;

/// <summary>Options for a watch.</summary>
public sealed record EtcdWatchOptions
{
    /// <summary>The first revision to report; 0 (the default) for changes from now on. It may be in the past.</summary>
    public long StartRevision { get; init; }

    /// <summary>
    /// The id of the cluster that <see cref="StartRevision"/> belongs to (<see cref="EtcdHeader.ClusterId"/>). The watch does not start on another
    /// cluster; see <see cref="OnCompaction"/>. 0 (the default) for the first cluster that responds.
    /// </summary>
    public ulong ClusterId { get; init; }

    internal WatchStart Start => new(StartRevision, ClusterId, Seen);

    /// <summary>
    /// A revision that was read from the cluster; 0 if none was. A cluster with a lower revision has lost its data, and a watch on it would stay
    /// silent until it had caught up.
    /// </summary>
    private long Seen { get; init; }

    /// <summary>Whether to return each key as it was before the change. False by default.</summary>
    public bool ReturnPrevious { get; init; }

    /// <summary>Whether to leave puts out. False by default.</summary>
    public bool NoPuts { get; init; }

    /// <summary>Whether to leave deletes out. False by default.</summary>
    public bool NoDeletes { get; init; }

    /// <summary>
    /// Whether to yield batches of kind <see cref="EtcdWatchBatchKind.Progress"/>, which tell up to which revision everything was reported. They
    /// arrive occasionally while nothing changes, and after <see cref="IEtcdWatch.RequestProgressAsync"/>. False by default.
    /// </summary>
    public bool ReportProgress { get; init; }

    /// <summary>
    /// Whether to yield batches of kind <see cref="EtcdWatchBatchKind.Created"/>: one when a member accepts the watch, and another whenever the watch
    /// resumes, for example on another connection or member. False by default.
    /// </summary>
    public bool ReportCreated { get; init; }

    /// <summary>
    /// What to do when the history that the watch needs is gone, because its revision was compacted or the cluster was replaced. By default the watch
    /// ends.
    /// </summary>
    /// <remarks>
    /// A cluster that is recreated with the same members and token has the same id. A resuming watch recognizes it by its lower revision. If the new
    /// cluster has already passed the old revision, the watch cannot notice. To detect that case, compare the data you know with the cluster's data
    /// at the same revision after each new connection; see <see cref="ReportCreated"/>.
    /// </remarks>
    public EtcdCompactionPolicy OnCompaction { get; init; }

    /// <summary>
    /// Whether a member that loses its leader ends the watch, which then resumes on another member. True by default; otherwise such a member would
    /// stay silent for as long as it is cut off.
    /// </summary>
    public bool RequireLeader { get; init; } = true;

    /// <summary>
    /// The number of events to buffer for a slow reader; null (the default) for the client's setting. When this limit or <see cref="BufferBytes"/> is
    /// reached, the client cancels the watch on the server, so that it does not hold up others on the same stream, and resumes it once the reader has
    /// taken half of the buffer. One response of the server may exceed the limit.
    /// </summary>
    public int? BufferEvents { get; init; }

    /// <summary>The number of bytes of keys and values to buffer for a slow reader; null (the default) for the client's setting.</summary>
    public long? BufferBytes { get; init; }

    /// <summary>Options for reading the range when a snapshot is needed, also after a compaction; null for the defaults.</summary>
    public EtcdListOptions? List { get; init; }

    /// <summary>The same options for watching from after a read.</summary>
    internal EtcdWatchOptions After(EtcdHeader read) =>
        this with { StartRevision = read.Revision + 1, ClusterId = read.ClusterId, Seen = read.Revision };
}

/// <summary>What a watch does when the history that it needs is gone.</summary>
public enum EtcdCompactionPolicy
{
    /// <summary>End with <see cref="EtcdCompactedException"/> or <see cref="EtcdClusterChangedException"/>.</summary>
    Throw,

    /// <summary>
    /// Yield the current range in batches of kind <see cref="EtcdWatchBatchKind.Snapshot"/> and continue from there. Keys that are missing from the
    /// snapshot no longer exist.
    /// </summary>
    ListAgain,
}
