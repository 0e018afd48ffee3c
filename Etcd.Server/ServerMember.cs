using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Api;
using Etcd.Server.Api.Audit;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Apply;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Composition;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lease;
using Etcd.Server.Lifecycle;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Tls;
using Etcd.Server.Watch;

namespace Etcd.Server;

/// <summary>
/// One member of a cluster: a facade over the components in the Composition folder. The host (<see cref="IMemberHost"/>) runs its steps and
/// ticks and carries its messages, so production, the simulator and the tests all run this same type.
/// </summary>
/// <remarks>
/// <see cref="Start"/> starts it, <see cref="Started"/> completes when the cluster knows it, and <see cref="DisposeAsync"/> stops it.
/// Acknowledged writes are always durable, so stopping it at any point loses nothing.
/// </remarks>
internal sealed partial class ServerMember : IMemberStatus, IReads, IAsyncDisposable
{
    /// <summary>The error text of a member that was removed from its cluster.</summary>
    public const string RemovedText = "the member has been permanently removed from the cluster";

    private readonly MemberContext _context;
    private readonly MemberStorage _storage;
    private readonly ReplicatedState _state;
    private readonly MemberReplication _replication;
    private readonly ClusterServices _services;
    private readonly MemberArchive _archive;
    private readonly MemberAuth _auth;
    private readonly MemberReporter _reporter;
    private readonly MemberRemoval _removal;
    private readonly MemberStartup _startup;
    private readonly MemberTicker _ticker;
    private readonly StepRunner _steps;
    private readonly Defragmenter _defragmenter;
    private readonly MemberMetrics _metrics;
    private readonly MemberMeter _meter;

    public MemberNode Node { get; }

    public AdmissionControl Admission { get; }

    /// <summary>Requests that other members may make, for the peer port.</summary>
    public IPeerServices PeerServices { get; }

    /// <summary>The report of the member as of the end of its log, before it started.</summary>
    public MemberReport Stored { get; }

    /// <summary>The URLs of the peers that run with another history. <see cref="PeerHistoryMonitor"/> sets them; any thread reads them.</summary>
    public IReadOnlyList<string> Rivals { get; set; } = [];

    /// <summary>Receives audit records, and is disposed with the member; null for none.</summary>
    public IAuditOutput? AuditOutput { get; init; }

    public RequestIds Ids => _replication.Ids;

    /// <summary>Connections to the other members, for the peer port.</summary>
    public IPeerConnections Peers => _replication.Peers;

    /// <summary>Completes when this member has published itself to the cluster; faults if the member fails first.</summary>
    public Task Started => _startup.Started;

    /// <summary>
    /// Completes when clients can be served: after <see cref="Started"/>, or after the configured wait without a quorum, because the member
    /// can still serve requests that need no quorum.
    /// </summary>
    public Task Serving => _startup.Serving;

    public bool IsStarting => !Serving.IsCompleted;

    /// <inheritdoc/>
    public bool AwaitsArchive => _archive.IsCheckPending;

    /// <summary>Completes when this member was removed from its cluster. It must then stop permanently.</summary>
    public Task Removed => _removal.Removed;

    /// <summary>Faults when the member cannot continue; see <see cref="MemberNode.Failed"/>.</summary>
    public Task Failed => Node.Failed;

    /// <summary>Completes when there is a <see cref="Failure"/>.</summary>
    public Task Ended => Task.WhenAny(Failed, Removed);

    /// <summary>Why the member cannot continue; null while it can.</summary>
    public Exception? Failure => _removal.Failure;

    /// <inheritdoc/>
    public MemberId MemberId => Recovered.Id;

    /// <inheritdoc/>
    public ulong ClusterId => Recovered.ClusterId;

    /// <inheritdoc/>
    public Term Term => Node.Term;

    /// <inheritdoc/>
    public MemberId Leader => Node.ReportedLeader;

    /// <inheritdoc/>
    public Outage? Outage => Node.Outage;

    /// <inheritdoc/>
    public LogIndex Committed => Node.Committed;

    /// <inheritdoc/>
    public LogIndex Applied => Node.Applied;

    /// <inheritdoc/>
    public long Revision => Store.CurrentRevision;

    /// <inheritdoc/>
    public long StoreBytes => Store.SizeBytes;

    /// <inheritdoc/>
    public long StoreBytesInUse => Store.SizeInUseBytes;

    /// <inheritdoc/>
    public IReadOnlyList<Member> Members => _state.Members;

    /// <inheritdoc/>
    public string? ClusterVersion => Cluster.Current.Version;

    /// <inheritdoc/>
    public string ServerVersion => Options.ClaimedVersion.Server;

    /// <inheritdoc/>
    public bool IsLearner => Cluster.Current.Find(MemberId) is { IsLearner: true };

    /// <inheritdoc/>
    public CancellationToken LeaderLost => _services.Leadership.LeaderLost;

    /// <inheritdoc/>
    public MvccStore Store => _state.Store;

    public WatchHub Watches => _state.Watches;

    public LeaseManager Leases => _state.Leases;

    public StateMachine State => _state.Machine;

    /// <summary>The members as of the last applied entry.</summary>
    public ClusterState Cluster => _state.Cluster;

    public SpaceQuota Quota => _state.Quota;

    /// <summary>The state that was recovered from the data directory at startup.</summary>
    public RecoveredMember Recovered => _storage.Recovered;

    /// <summary>The archive's writer; null without --archive, in which case <see cref="MemberStep.Archive"/> has nothing to do.</summary>
    public ArchiveWriter? ArchiveWriter => _archive.Writer;

    public TimeSpan TickInterval => Settings.Tick;

    /// <summary>The dependencies of the API services.</summary>
    public ApiContext Api => new(this, Node, this, Watches, Leases, _services.Changes, _services.Alarms, _services.LeaseRouter, Ids, new ApiOptions
    {
        MaxTxnOps = Options.MaxTxnOps,
        MaxRequestBytes = Options.MaxRequestBytes,
        RequestTimeout = Settings.RequestTimeout,
        AllowsPlaintext = Options.ListenClientUrls.Concat(Options.ListenClientHttpUrls).Any(static url => !url.IsTls && !url.IsUnix),
        HasTlsAtPlaintextUrls = ClientTls.IsAtPlaintextUrls(Options),
        IsPeerPortOpen = PeerTls.IsOpen(Options),
    }, _context.Stopping)
    {
        Admission = Admission,
        Reserve = _services.Reserve,
        Metadata = _services.Metadata,
        Metrics = _metrics,
        Logger = _context.Logger,
        Clock = Settings.Leases.Clock ?? _context.Clock,
        Auth = _auth.Callers,
        ManagedUsers = _auth.ManagedUsers,
        Audit = Audit,
        Downgrades = _services.Downgrades,
        LiveRestores = _services.RestoreCoordinator,
        ArchiveLineage = ArchiveWriter is { } writer ? () => writer.Lineage?.ToString() : null,
    };

    private MemberSettings Settings => _context.Settings;

    private ServerOptions Options => _context.Options;

    private AuditLogger? Audit => AuditOutput is null ? null : new AuditLogger(AuditOutput, _auth.Callers, this, _context.Clock);

    /// <summary>Runs a step, on one thread at a time per step.</summary>
    /// <returns>When to run it again unless it is woken earlier; zero if there is more to do.</returns>
    public TimeSpan Run(MemberStep step) => _steps.Run(step);

    /// <summary>Called once per heartbeat interval.</summary>
    public void Tick() => _ticker.Tick();

    /// <inheritdoc/>
    public ValueTask LinearizeAsync(CancellationToken cancellation) => AwaitsArchive
        ? ValueTask.FromException((Leader.IsNone ? EtcdErrors.NoLeader : EtcdErrors.MemberStalled).ToException())
        : Node.LinearizeAsync(cancellation);

    /// <inheritdoc/>
    public Task<StateExport> ExportAsync() => _replication.ExportAsync();

    /// <inheritdoc/>
    public Task WhenCompactedAsync(long revision) => State.CompactionProgress.WhenFinished(revision);

    /// <inheritdoc/>
    public Task DefragmentAsync() => _defragmenter.RunAsync();

    /// <inheritdoc cref="MemberReporter.Describe"/>
    public MemberReport Describe() => _reporter.Describe();

    /// <inheritdoc cref="MemberReporter.ReportAsync"/>
    public Task<MemberReport> ReportAsync(bool catchesUp, CancellationToken cancellation) => _reporter.ReportAsync(catchesUp, cancellation);

    /// <inheritdoc cref="MemberReplication.ContinuesAfter"/>
    public bool ContinuesAfter(LifecycleDecision lifecycleDecision) => _replication.ContinuesAfter(lifecycleDecision);

    /// <inheritdoc cref="MemberArchive.BeginCheck"/>
    public void BeginArchiveCheck() => _archive.BeginCheck();

    public void EndArchiveCheck() => _archive.EndCheck();
}
