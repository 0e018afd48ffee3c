using Etcd.Server.Admission;
using Etcd.Server.Apply;
using Etcd.Server.Archive;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lease;
using Etcd.Server.Lifecycle;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage;
using Etcd.Server.Wal;
using Etcd.Server.Watch;

namespace Etcd.Server;

/// <summary>Settings for each component of a member. Most follow from the flags; the simulator makes some of them small.</summary>
/// <param name="Options">The flags.</param>
/// <param name="Memory">Sizes the queues.</param>
internal sealed record MemberSettings(ServerOptions Options, MemoryBudget Memory)
{
    // etcd's readIndexRetryTime.
    private const int ReadRetryMilliseconds = 500;

    public MemberSettings(ServerOptions options)
        : this(options, ProcessHeap.BudgetFor(options))
    {
    }

    /// <summary>The directories of the member's durable state.</summary>
    public MemberFolders Folders { get; init; } =
        new(Options.EffectiveWalDir, Path.Combine(Path.GetFullPath(Options.EffectiveDataDir), "member", "snap"));

    public int ElectionTicks { get; } = Options.ElectionMilliseconds / Options.HeartbeatMilliseconds;

    public TimeSpan Tick { get; } = TimeSpan.FromMilliseconds(Options.HeartbeatMilliseconds);

    public TimeSpan RequestTimeout { get; } = RequestTimeoutOf(Options);

    public WalOptions Wal { get; init; } = new() { SyncMode = Options.UnsafeNoFsync ? SyncMode.None : SyncMode.Full };

    public LeaseOptions Leases { get; init; } = new()
    {
        TtlSecondsMin = LeaseOptions.MinimumTtl(Options.ElectionMilliseconds, Options.HeartbeatMilliseconds),
        RevokeRetry = RequestTimeoutOf(Options),
        Checkpoints = Options.LeaseCheckpoint,
    };

    public WatchHubOptions Watches { get; init; } = new()
    {
        ProgressInterval = Options.WatchProgressNotifyInterval,
        FragmentBytesMax = Options.MaxRequestBytes + Limits.GrpcOverheadBytes,
        RingBytesMax = Math.Min(Memory.QueueBytes / 2, Limits.WatchRingBytes),
        StreamPendingBytesMax = (int)Math.Min(Memory.QueueBytes / 16, Limits.WatchStreamPendingBytesMax),
    };

    public CheckpointOptions Checkpoints { get; init; } = new()
    {
        Entries = Options.SnapshotCount,
        Bytes = Math.Min(Memory.QueueBytes / 2, Limits.CheckpointBytes),
        BytesMin = Limits.CheckpointBytesMin,
        UnwrittenBytesMax = Math.Min(Memory.QueueBytes, 8 * Limits.CheckpointBytes),
    };

    /// <inheritdoc cref="LifecycleDependencies.Rules"/>
    public Func<ServerOptions, LifecycleFacts, LifecycleDecision> Rules { get; init; } = LifecycleRules.Decide;

    /// <summary>The size that the quota is compared with; null for the size of the store.</summary>
    public IStoreSize? StoreSize { get; init; }

    public NodeOptions Node { get; init; } = new()
    {
        RequestBytesMax = Options.MaxRequestBytes,
        RequestTimeout = RequestTimeoutOf(Options),
        ElectionTimeout = TimeSpan.FromMilliseconds(Options.ElectionMilliseconds),
        StallTicks = (int)Options.SafeTimeout.TotalMilliseconds / Options.HeartbeatMilliseconds,
        SlowApply = Options.WarningApplyDuration,
        ReadRetryTicks = Math.Max(1, ReadRetryMilliseconds / Options.HeartbeatMilliseconds),
        RememberedWrites = (int)Math.Min(Memory.RememberedBytes / NodeOptions.RememberedWriteBytes, Limits.RememberedWritesMax),
        RememberedResponseBytes = Math.Min(Memory.QueueBytes / 2, Limits.RememberedResponsesBytesMax),
    };

    /// <summary>Opens the archive that this member writes to when it leads; null for none.</summary>
    public Func<MemberId, IFileSystem, CancellationToken, IArchiveTarget?> ArchiveTarget { get; init; } = (id, files, stopping) =>
        Options.Archive.Name.Length > 0 ? Options.Archive.Open(files, id.ToString(), stopping) : null;

    /// <summary>Creates the Raft options for the member ID that was found in the data directory.</summary>
    public Func<MemberId, RaftOptions> Raft { get; init; } = id => new RaftOptions
    {
        Id = id,
        ElectionTicks = Options.ElectionMilliseconds / Options.HeartbeatMilliseconds,
        PreVote = Options.PreVote,
        Extensions = true,
        CatchUpEntries = Options.SnapshotCatchUpEntries,
        CatchUpBytesMax = Math.Min(Limits.CatchUpBytesMax, Memory.RetainedLogBytes),
        UncommittedBytesMax = Math.Min(Limits.UncommittedBytesMax, Memory.QueueBytes),
        UnappliedBytesMax = Math.Min(Limits.UnappliedBytesMax, Memory.QueueBytes),
        InflightBytesMax = Math.Min(Limits.PeerInflightBytesMax, Memory.QueueBytes / 4),
#pragma warning disable RS0030 // With a fixed seed, a split vote would repeat after every start. The simulator injects a seeded source.
        Random = Random.Shared.Next,
#pragma warning restore RS0030
    };

    private static TimeSpan RequestTimeoutOf(ServerOptions options) => TimeSpan.FromMilliseconds(5000 + (2 * options.ElectionMilliseconds));
}
