using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Estimates;
using Etcd.Server.Api;
using Etcd.Server.Api.Audit;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Api.Provisioning;
using Etcd.Server.Apply;
using Etcd.Server.Archive.Writing;
using Etcd.Server.DataDirectory;
using Etcd.Server.Diagnostics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Leadership;
using Etcd.Server.Lease;
using Etcd.Server.Lease.Renewals;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.LiveRestore;
using Etcd.Server.Membership;
using Etcd.Server.Membership.Changes;
using Etcd.Server.Membership.Versions;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Services;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.Prepared;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Tls;
using Etcd.Server.Upkeep;
using Etcd.Server.Watch;
using Microsoft.Extensions.Logging;

namespace Etcd.Server;

/// <summary>
/// One member, composed of its parts. The host (<see cref="IMemberHost"/>) runs its steps and ticks and carries its messages: the product, the
/// simulator and the tests run this same type. <see cref="Start"/> starts it; <see cref="Started"/> completes when the cluster knows the member;
/// <see cref="DisposeAsync"/> ends it. Acknowledged writes are always durable, so ending it at any point loses nothing.
/// </summary>
internal sealed partial class EtcdMember : IMemberStatus, IReads, IWatchesAndLeases, IAsyncDisposable
{
    /// <summary>The error text of a member that was removed from its cluster.</summary>
    public const string RemovedText = "the member has been permanently removed from the cluster";

    // How long to wait for connections to other members before the first election is no longer advanced (rafthttp's read timeout).
    private const int AdvanceMilliseconds = 5000;

    // etcd advances the election by the whole timeout but these ticks.
    private const int TicksLeftToWait = 2;

    // An election takes two timeouts if the first attempt fails.
    private const int ElectionTimeoutsToLeave = 4;

    private static readonly TimeSpan HandOverTimeout = TimeSpan.FromMilliseconds(500);

    private readonly MemberSettings _settings;
    private readonly ServerOptions _options;
    private readonly IMemberHost _host;
    private readonly ILogger _log;
    private readonly TimeProvider _clock;
    private readonly RecoveredMember _recovered;
    private readonly DirectoryGuard _directory;
    private readonly ClusterState _cluster;
    private readonly StateMachine _machine;
    private readonly IPeerConnections _peers;
    private readonly MemberNode _node;
    private readonly MemberChanges _changes;
    private readonly LeaseRouter _leaseRouter;
    private readonly LeadershipWatch _leadership;
    private readonly Downgrades _downgrades;
    private readonly VersionMonitor _versions;
    private readonly OwnAttributes _attributes;
    private readonly MemberAlarms _alarms;
    private readonly SpaceReserve _reserve;
    private readonly MemberUpkeep _upkeep;
    private readonly ArchiveWriter? _archive;
    private readonly MemberMetrics _metrics;
    private readonly MemberMeter _meter;
    private readonly CallerAuth _auth;
    private readonly ManagedUsers? _managedUsers;
    private readonly StartRecords _starts;
    private readonly TermsFile _termsFile;
    private readonly CommittedTerms _terms;
    private readonly HistoryCheck _history;
    private readonly Incarnations _incarnations;
    private readonly MemberReplacement _replacement;
    private readonly PreparedStates _prepared;
    private readonly Restores _restores;
    private readonly MetadataSize _metadata;
    private readonly LogRelease _release;
    private readonly StateLog _stateLog;
    private readonly SlowRequestLog _slow;
    private readonly TaskCompletionSource _started = TaskSource.New();
    private readonly TaskCompletionSource _serving = TaskSource.New();
    private readonly TaskCompletionSource _removed = TaskSource.New();
    private readonly CancellationTokenSource _stopping = new();
    private Task _monitoring = Task.CompletedTask;
    private Task _followingIssuers = Task.CompletedTask;
    private Exception? _storeFailure;
    private int _ticksToAdvance;
    private uint _ticks;
    private int _peersReached;
    private bool _keptLeases;
    private int _disposed;

    public RequestIds Ids { get; }

    /// <summary>Connections to the other members, for the peer port.</summary>
    public IPeerConnections Peers => _peers;

    /// <summary>Requests that other members may make, for the peer port.</summary>
    public IPeerServices PeerServices { get; }

    /// <summary>
    /// Completes when clients can be served: with <see cref="Started"/>, or after the configured wait without a quorum, because this member can still
    /// answer what needs none.
    /// </summary>
    public Task Serving => _serving.Task;

    public bool IsStarting => !Serving.IsCompleted;

    /// <summary>Completes when this member was removed from its cluster. It must then stop for good.</summary>
    public Task Removed => _removed.Task;

    /// <inheritdoc/>
    public MemberId MemberId => _recovered.Id;

    /// <inheritdoc/>
    public ulong ClusterId => _recovered.ClusterId;

    /// <inheritdoc/>
    public Term Term => _node.Term;

    /// <inheritdoc/>
    public MemberId Leader => _node.ReportedLeader;

    /// <inheritdoc/>
    public Outage? Outage => _node.Outage;

    /// <inheritdoc/>
    public LogIndex Committed => _node.Committed;

    /// <inheritdoc/>
    public LogIndex Applied => _node.Applied;

    /// <inheritdoc/>
    public long Revision => Store.CurrentRevision;

    /// <inheritdoc/>
    public long StoreBytes => Store.SizeBytes;

    /// <inheritdoc/>
    public long StoreBytesInUse => Store.SizeInUseBytes;

    /// <inheritdoc/>
    public IReadOnlyList<Membership.Member> Members => _cluster.Current.Members;

    /// <inheritdoc/>
    public string? ClusterVersion => _cluster.Current.Version;

    /// <inheritdoc/>
    public string ServerVersion => _options.ClaimedVersion.Server;

    /// <inheritdoc/>
    public bool IsLearner => _cluster.Current.Find(MemberId) is { IsLearner: true };

    /// <inheritdoc/>
    public CancellationToken LeaderLost => _leadership.LeaderLost;

    /// <inheritdoc/>
    public Task Started => _started.Task;

    /// <summary>Completes when there is a <see cref="Failure"/>.</summary>
    public Task Ended => Task.WhenAny(Failed, Removed);

    /// <summary>Why the member cannot continue; null while it can.</summary>
    public Exception? Failure => Failed.Exception?.GetBaseException()
        ?? (Removed.IsCompleted ? new WrongHistoryException(HistoryFault.Removed, $"member {MemberId} was removed from the cluster") : null);

    /// <summary>Faults when the member cannot continue; see <see cref="MemberNode.Failed"/>.</summary>
    public Task Failed => _node.Failed;

    /// <inheritdoc/>
    public MvccStore Store { get; }

    public MemberNode Node => _node;

    public StateMachine State => _machine;

    /// <summary>The members as of the last applied entry.</summary>
    public ClusterState Cluster => _cluster;

    /// <summary>The state that was recovered from the folders at startup.</summary>
    public RecoveredMember Recovered => _recovered;

    public SpaceQuota Quota { get; }

    public AdmissionControl Admission { get; }

    /// <summary>The writer of the archive; null without --archive, when <see cref="MemberStep.Archive"/> has nothing to do.</summary>
    public ArchiveWriter? ArchiveWriter => _archive;

    public TimeSpan TickInterval => _settings.Tick;

    /// <inheritdoc/>
    public WatchHub Watches { get; }

    /// <inheritdoc/>
    public LeaseManager Leases { get; }

    /// <summary>Receives audit records, and is disposed of with the member; null for none.</summary>
    public IAuditOutput? AuditOutput { get; init; }

    /// <summary>The dependencies of the API services.</summary>
    public ApiContext Api => new(this, _node, this, this, _changes, _alarms, _leaseRouter, Ids, new ApiOptions
    {
        MaxTxnOps = _options.MaxTxnOps,
        MaxRequestBytes = _options.MaxRequestBytes,
        RequestTimeout = _settings.RequestTimeout,
        AllowsPlaintext = _options.ListenClientUrls.Concat(_options.ListenClientHttpUrls).Any(static url => !url.IsTls && !url.IsUnix),
        HasTlsAtPlaintextUrls = ClientTls.IsAtPlaintextUrls(_options),
        IsPeerPortOpen = PeerTls.IsOpen(_options),
    }, _stopping.Token)
    {
        Admission = Admission,
        Reserve = _reserve,
        Metadata = _metadata,
        Metrics = _metrics,
        Logger = _log,
        Clock = _settings.Leases.Clock ?? _clock,
        Auth = _auth,
        ManagedUsers = _managedUsers,
        Audit = Audit,
        Downgrades = _downgrades,
        Restores = _restores,
        ArchiveLineage = _archive is null ? null : () => _archive.Lineage?.ToString(),
    };

    private AuditLog? Audit => AuditOutput is null ? null : new AuditLog(AuditOutput, _auth, this, _clock);

    /// <inheritdoc/>
    public ValueTask LinearizeAsync(CancellationToken cancellation) => _node.LinearizeAsync(cancellation);

    /// <inheritdoc/>
    public async Task<StateExport> ExportAsync() => (StateExport)await _node.ExportAsync();

    /// <inheritdoc/>
    public Task WhenCompactedAsync(long revision) => _machine.CompactionProgress.WhenFinished(revision);

    /// <inheritdoc/>
    public async Task DefragmentAsync()
    {
        (long began, long bytesBefore) = (_clock.GetTimestamp(), StoreBytes);
        MemberLog.Defragmenting(_log, _options.EffectiveDataDir, bytesBefore, StoreBytesInUse);
        Task done = _machine.DefragmentAsync();
        _node.ExpectMaintenance();
        try
        {
            await done.WaitAsync(_stopping.Token);
            (string took, long bytes) = (GoDuration.ToText(_clock.GetElapsedTime(began)), StoreBytes);
            MemberLog.Defragmented(_log, _options.EffectiveDataDir, bytes - bytesBefore, bytes, StoreBytesInUse, took);
        }
        catch (OperationCanceledException)
        {
            throw EtcdErrors.Stopped.ToException();
        }
    }
}
