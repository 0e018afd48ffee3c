using Etcd.Server.Admission;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Composition;
using Etcd.Server.Diagnostics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Peers.Services;
using Etcd.Server.Snapshots;
using Etcd.Server.Tls;

namespace Etcd.Server;

/// <content>Creates a member's components, in the order of their dependencies.</content>
internal sealed partial class ServerMember
{
    /// <summary>Opens the member's data directory and creates its components. Nothing runs before <see cref="Start"/>.</summary>
    public ServerMember(MemberSettings settings, IMemberHost host, ClusterBootstrap bootstrap)
    {
        ServerOptions options = settings.Options;
        _context = new MemberContext(settings, host);
        var slowRequests = new SlowRequestLogger(_context.Logger, _context.Clock, options.WarningApplyDuration);
        Admission = new AdmissionControl(settings.Memory, _context.Clock, _context.Logger, options.UserLimits)
        {
            LeaseExists = lease => Leases.Exists(lease),
        };

        _storage = new MemberStorage(_context, bootstrap, slowRequests);
        var events = new MemberEvents(_context, _storage, slowRequests);
        _state = new ReplicatedState(_context, _storage, Admission, events);
        events.Attach(_state);

        // This loads the store and replays the WAL, which takes most of a start.
        _replication = new MemberReplication(_context, _storage, _state, bootstrap, Admission, events, OnRemovedByPeer);
        Node = _replication.Node;
        events.Attach(Node);
        _metrics = CreateMetrics(slowRequests);
        _services = new ClusterServices(_context, _storage, _state, _replication, Admission, _metrics);
        events.Attach(_services.Maintenance);
        _removal = new MemberRemoval(_context, MemberId, _replication, _services.Changes);
        _archive = new MemberArchive(_context, _storage, _state, _replication, _services.Maintenance);
        events.Attach(_archive.Writer);
        _reporter = new MemberReporter(_context, _storage, _state, _replication, _archive, _removal);
        Stored = _reporter.DescribeEndOf(Recovered.Log);

        // This follows all other changes of a forced start, so that a crash before it repeats them.
        _storage.CompleteForcedStart();
        if (_replication.CorruptionAtStart is { } corruption)
            Store.ReportCorruption(corruption);

        _auth = new MemberAuth(_context, _state.Auth, this, this, _metrics);
        var replacement = new MemberReplacement(Node, Cluster, _services.Changes, Peers, _storage.Starts, _storage.RecoveredCommit)
        {
            Self = MemberId,
            Listed = options.AutoBootstrap ? ClusterBootstrap.Listed(options) : null,
            Calls = Peers.Calls,
            Clock = _context.Clock,
            AwaitsArchive = () => AwaitsArchive,
        };
        PeerServices = new PeerServices(
            Node, Cluster, Store, _services.LeaseRouter, _services.Changes, replacement, _auth.Callers, _services.RestoreCoordinator)
        {
            Admission = Admission,
            Leases = Leases,
        };
        _defragmenter = new Defragmenter(_context, _state, Node);
        _startup = new MemberStartup(_context, _storage, _state, _replication, _services, _archive, _auth, _removal, replacement, _defragmenter);
        _ticker = new MemberTicker(_context, MemberId, _replication, _services, Leases, _auth.Callers);
        _steps = new StepRunner(options, _storage.Guard, _state, Node, _services.Maintenance, _archive.Writer);
        _meter = new MemberMeter(MemberId, new MetricCatalog(Api).All, _metrics.Grpc);
        _storage.ReleaseRecoveredEntries();
    }

    // The transport needs this callback before _removal exists, so it cannot be given _removal's own method.
    private void OnRemovedByPeer() => _removal.OnRemovedByPeer();

    private MemberMetrics CreateMetrics(SlowRequestLogger slowRequests) => new()
    {
        Node = Node.Metrics,
        Store = State.Metrics,
        Wal = _storage.WalMetrics,
        Compactions = _state.CompactionMetrics,
        SnapshotFiles = Recovered.Snapshots.Metrics = new SnapshotMetrics(_context.Clock),
        Peers = Peers.Metrics,
        Grpc = new GrpcMetrics(Options.Metrics == MetricsDetail.Extensive)
        {
            SlowCall = Options.WarningUnaryRequestDuration,
            Slow = slowRequests.Called,
        },
        HidesCallers = Options.HidesCallers,
        ArchiveConflict = () => ArchiveWriter?.Status.ConflictSeenAt,
        ConflictingPeers = () => Rivals.Count,
        CommandLine = Options.CommandLine,
        SlowRead = Options.WarningApplyDuration,
        PendingProposals = () => Node.PendingProposals,
        Progress = () => Node.LastProgress(),
        CompactsAutomatically = !Options.AutoCompaction.IsOff,
        IsConnected = member => Peers.ActiveFor(member) is not null,
        FreeSpace = new FreeSpace(_context.Host.Files, ("data", Settings.Folders.Member), ("wal", Settings.Folders.Wal)).Read,
        Quota = Quota,
        Features = FeatureGates.Metrics(Options),
        CertificateExpiry = new CertificateExpiry(Options).Read,
        ArchiveLag = () => ArchiveWriter?.Status.Lag,
        ArchiveRestorableAge = () => ArchiveWriter?.Status.RestorableAge,
        IsArchiveDeleteFailing = () => ArchiveWriter?.IsDeleteFailing,
    };
}
