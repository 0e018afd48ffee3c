using Etcd.Server.Admission;
using Etcd.Server.Admission.Estimates;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Api.Issuers;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Api.Provisioning;
using Etcd.Server.Apply;
using Etcd.Server.Auth;
using Etcd.Server.DataDirectory;
using Etcd.Server.Diagnostics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Integrity;
using Etcd.Server.Io;
using Etcd.Server.Leadership;
using Etcd.Server.Lease;
using Etcd.Server.Lease.Renewals;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.LiveRestore;
using Etcd.Server.Membership;
using Etcd.Server.Membership.Changes;
using Etcd.Server.Membership.Versions;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Services;
using Etcd.Server.Quota;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots;
using Etcd.Server.Snapshots.Prepared;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Tls;
using Etcd.Server.Upkeep;
using Etcd.Server.Wal;
using Etcd.Server.Watch;

namespace Etcd.Server;

/// <content>How a member is composed of its parts.</content>
internal sealed partial class EtcdMember
{
    /// <summary>Opens the member's folder and builds its parts. Nothing runs before <see cref="Start"/>.</summary>
    public EtcdMember(MemberSettings settings, IMemberHost host, ClusterBootstrap bootstrap)
    {
        _settings = settings;
        _options = settings.Options;
        _host = host;
        _log = host.Log;
        _clock = host.Clock;
        _slow = new SlowRequestLog(_log, _clock, _options.WarningApplyDuration);
        Admission = new AdmissionControl(settings.Memory, _clock, _log, _options.UserLimits) { LeaseExists = lease => Leases!.Exists(lease) };
        var wal = new WalMetrics(_clock, _slow.Synced);
        string[] peerUrls = [.. _options.InitialAdvertisePeerUrls.Select(static u => u.Text)];
        RecoveredMember recovered = MemberRecovery.Open(
            host.Files,
            settings.Folders,
            bootstrap.Self with { ForcedUrls = _options.AutoBootstrap ? peerUrls : null },
            settings.Wal with { Metrics = wal },
            _options.ForceNewCluster && !bootstrap.IsForceRefused,
            settings.Memory);
        _recovered = recovered;
        _directory = new DirectoryGuard(recovered.Wal, recovered.Store, file => MemberLog.DirectoryMissing(_log, file));
        _starts = bootstrap.Starts ?? new StartRecords(host.Files, settings.Folders.Member, !_options.UnsafeNoFsync);

        // A restored snapshot has term 1 until its first election.
        if (recovered.IsNew || _starts.PendingMember == recovered.Id || (recovered.Log.HardState.Term.Value == 1 && _starts.Since == 0))
            _starts.NoteSince(_clock);

        _starts.TakePart();
        NameNewHistory(bootstrap.Self);
        Contacts = new ContactsFile(host.Files, settings.Folders.Member, !_options.UnsafeNoFsync);
        _termsFile = new TermsFile(host.Files, settings.Folders.Member, !_options.UnsafeNoFsync);

        // A long log's entries lack their data until they are replayed.
        _terms = _termsFile.Load(recovered.HasLongLog ? recovered.Log with { Entries = [] } : recovered.Log);
        _cluster = new ClusterState(recovered.ClusterId);
        Ids = new RequestIds(recovered.Id, _clock.GetUtcNow());
        Leases = new LeaseManager(_clock, settings.Leases);
        Store = new MvccStore(recovered.Store, this, settings.Memory);
        Watches = new WatchHub(Store, _clock, () => host.Wake(MemberStep.Watch), settings.Watches, Admission);
        Store.ConnectSink(Watches);
        _stateLog = new StateLog(_log, Store);
        _prepared = new PreparedStates(new PreparedFiles(host.Files, settings.Folders.Snapshots), Store, host.RunLong);
        Quota = new SpaceQuota(settings.StoreSize ?? Store, _options.QuotaBackendBytes, settings.Memory, () =>
            StateSize.Of(Store, Leases, _prepared.Loaded is { } prepared ? StateSize.Of(prepared).UsedBytes : 0))
        {
            HasReserve = _options.QuotaReservePercent > 0,
        };
        var auth = new AuthStore(AuthSettings.Tokens(_options, _clock, recovered.Log.HardState.Commit, settings.Memory, _log))
        {
            OnChanging = Watches.OnAuthChanging,
        };
        var compactions = new CompactionMetrics(_clock);
        _machine = new StateMachine(Store, Leases, _cluster, _options.MaxLearners, Quota, auth)
        {
            Checkpoints = settings.Checkpoints,
            Pace = new WorkPace(_clock),
            CompactionMetrics = compactions,
            Writers = Admission.Writers,
            Events = this,
            Prepared = _prepared,
        };
        var identity = new PeerIdentity(recovered.Id, recovered.ClusterId, peerUrls, _options.ClaimedVersion)
        {
            Incarnations = _incarnations = new Incarnations(recovered.Id, _starts, _cluster, _log),
            History = _history = new HistoryCheck(recovered.Id, _terms, _cluster, facts => Judge(facts), _log),
        };
        _peers = host.Connect(identity, OnRemovedByPeer);
        StoreException? damage = recovered.InstallInto(_machine);
        LogTakeOver(recovered);
        _prepared.Recover(recovered.Log.Applied, _machine.PreparedState);
        if (recovered.HasLongLog)
            recovered = recovered with { Log = LongLog.Replay(host.Files, settings.Folders.Wal, recovered.Log, _machine, Store, _terms, ref damage) };

        _metadata = new MetadataSize(auth, _cluster, _machine.Alarms, Admission);
        _release = new LogRelease(host.Files, recovered.Wal, _options.MaxWals);
        var parts = new MemberParts
        {
            Raft = new RaftNode(settings.Raft(recovered.Id) with { Terms = _terms }, recovered.Log),
            AppliedTerm = recovered.Log.Snapshot?.Term ?? default,
            Damage = damage,
            Log = new WalLogStore(recovered.Wal),
            IsDirectoryInPlace = _directory.IsInPlace,
            Snapshots = new SnapshotStore(recovered.Snapshots),
            Machine = _machine,
            Revision = () => Revision,
            State = _machine,
            Cluster = _cluster,
            Leases = Leases,
            Auth = auth,
            Peers = _peers,
            KnownPeers = bootstrap.KnownPeers,
            Completions = host.Completions,
            Ids = Ids,
            Admission = Admission,
            Clock = _clock,
            WriteClock = settings.Leases.Clock,
            Options = settings.Node,
            Events = this,
        };
        _node = new MemberNode(host.Observe(parts, recovered));
        _metrics = new MemberMetrics
        {
            Node = _node.Metrics,
            Store = _machine.Metrics,
            Wal = wal,
            Compactions = compactions,
            SnapshotFiles = recovered.Snapshots.Metrics = new SnapshotMetrics(_clock),
            Peers = _peers.Metrics,
            Grpc = new GrpcMetrics(_options.Metrics == MetricsDetail.Extensive) { SlowCall = _options.WarningUnaryRequestDuration, Slow = _slow.Called },
            HidesCallers = _options.HidesCallers,
            Origin = () => _starts.Origin,
            Rivals = () => Rivals.Count,
            CommandLine = _options.CommandLine,
            SlowRead = _options.WarningApplyDuration,
            PendingProposals = () => _node.PendingProposals,
            Progress = () => _node.LastProgress(),
            CompactsAutomatically = !_options.AutoCompaction.IsOff,
            IsConnected = member => _peers.ActiveFor(member) is not null,
            FreeSpace = new FreeSpace(host.Files, ("data", settings.Folders.Member), ("wal", settings.Folders.Wal)).Read,
            Quota = Quota,
            Features = FeatureGates.Metrics(_options),
            CertificateExpiry = new CertificateExpiry(_options).Read,
            ArchiveLag = () => _archive?.Status.Lag,
            ArchiveRestorableAge = () => _archive?.Status.RestorableAge,
            IsArchiveDeleteFailing = () => _archive?.IsDeleteFailing,
        };
        var leader = new LeaderCalls(_node, _cluster, _peers, _clock, settings.Node);
        _changes = new MemberChanges(new ChangeParts
        {
            Self = recovered.Id,
            Node = _node,
            Cluster = _cluster,
            Peers = _peers,
            Calls = _peers.Calls,
            Leader = leader,
            IsStrict = _options.StrictReconfigCheck,
            Clock = _clock,
            Log = _log,
        });
        _leaseRouter = new LeaseRouter(_node, Leases, _peers.Calls, leader);
        _leadership = new LeadershipWatch(_node, recovered.Id, _cluster, settings.Tick, settings.ElectionTicks, _clock, _log);
        _downgrades = new Downgrades(_node, _cluster, _log);
        _versions = new VersionMonitor(
            _node, _cluster, recovered.Id, _options.ClaimedVersion, _downgrades, _options.DowngradeCheckTime, _peers.Calls, _clock, _log);
        _attributes = new OwnAttributes(
            _node, _cluster, recovered.Id, _options.Name, [.. _options.AdvertiseClientUrls.Select(u => u.Text)], _clock, _log, _stopping.Token);
        _alarms = new MemberAlarms(_node, recovered.Id, _machine.Alarms, Quota, Admission.Refusals);
        _reserve = new SpaceReserve(Quota, _options.QuotaReservePercent, () => Math.Max(1, Members.Count), Admission);
        _upkeep = new MemberUpkeep(_options, Quota, _reserve, Admission, new RepairParts
        {
            Self = recovered.Id,
            Node = _node,
            Machine = _machine,
            Store = Store,
            Folder = recovered.Store,
            Cluster = _cluster,
            Peers = _peers,
            Calls = _peers.Calls,
            Files = host.Files,
            SnapshotFolder = settings.Folders.Snapshots,
            RequestTimeout = settings.RequestTimeout,
            Metrics = _metrics.Integrity,
            Clock = _clock,
            Log = _log,
        });
        _archive = OpenArchive();
        Stored = DescribeEnd(recovered.Log);
        // Last, so that a forced start that crashes earlier is repeated.
        if (recovered.Forced is not null)
        {
            _starts.Acquit();
            _starts.SpendForce();
        }

        if (damage is not null)
            Store.ReportDamage(damage);

        _auth = new CallerAuth(auth, this, this, AuthSettings.Callers(_options, _log), _log) { Issuers = OpenIssuers() };
        _managedUsers = _options.ManagedUsers is { } users ? new ManagedUsers(_options.Name, users, _auth, _log) : null;
        _replacement = new MemberReplacement(_node, _cluster, _changes, _peers, _starts, recovered.Log.HardState.Commit)
        {
            Self = recovered.Id,
            AdmitsNewMembers = _options.AutoBootstrap,
            AwaitsArchive = () => AwaitsArchive,
        };
        _restores = new Restores(new RestoreParts
        {
            Self = recovered.Id,
            Node = _node,
            Machine = _machine,
            Store = Store,
            Leases = Leases,
            Refusals = Admission.Refusals,
            States = _prepared,
            Cluster = _cluster,
            Peers = _peers,
            Calls = _peers.Calls,
            Quota = Quota,
            Clock = _clock,
            Log = _log,
            Stopping = _stopping.Token,
        });
        PeerServices = new PeerServices(_node, _cluster, Store, _leaseRouter, _changes, _replacement, _auth, _restores)
        {
            Admission = Admission,
            Leases = Leases,
        };
        _meter = new MemberMeter(MemberId, new MemberFigures(Api).All, _metrics.Grpc);
        // Only recovery needs the entries. Keeping them would hold the whole log in memory.
        _recovered = recovered with { Log = recovered.Log with { Entries = [] } };
    }

    private ExternalTokens? OpenIssuers()
    {
        if (_options.InitialIssuers is not { } issuers)
            return null;

        var folder = new FolderFiles(_host.Files, _settings.Folders.Member, !_options.UnsafeNoFsync);
        var parts = new IssuerParts(folder, _metrics.IssuerFailures, _metrics.SignInFailures, _clock, _log, _stopping.Token);
        return new ExternalTokens(_options.AuthIssuers, issuers, _settings.Memory.QueueBytes / 2, parts);
    }

    /// <summary>Names the first starts that are announced to nobody. They too begin a new history, usually under the old IDs.</summary>
    private void NameNewHistory(MemberBootstrap self)
    {
        bool isSoleFounder = _recovered.IsNew && self.InitialMembers.Count == 1 && self.Id == _recovered.Id;
        // The term of a restored snapshot is 1 until the first election.
        bool isRestored = _recovered.Log is { HardState.Term.Value: 1, Snapshot.Configuration.Voters.Count: > 0 }
            && _starts.Incarnations().Count == 0 && _starts.Announced().Count == 0;
        if (isSoleFounder || isRestored)
            _starts.Remember([new(_recovered.Id, $"{_clock.GetUtcNow().UtcTicks:x}")]);
    }
}
