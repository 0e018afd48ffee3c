using Etcd.Server.Admission;
using Etcd.Server.DataDirectory;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Composition;

/// <summary>A member's Raft node and its connections to the other members, with the checks that keep out peers of another history.</summary>
internal sealed class MemberReplication
{
    private readonly MemberContext _context;
    private readonly MemberStorage _storage;

    /// <summary>Creates the connections, loads the recovered state, and creates the node on top of it. Nothing runs yet.</summary>
    public MemberReplication(
        MemberContext context,
        MemberStorage storage,
        ReplicatedState state,
        ClusterBootstrap bootstrap,
        AdmissionControl admission,
        IMemberEvents events,
        Action onRemovedByPeer)
    {
        (_context, _storage) = (context, storage);
        (MemberSettings settings, IMemberHost host, MemberId self) = (context.Settings, context.Host, storage.MemberId);
        Ids = new RequestIds(self, context.Clock.GetUtcNow());
        Incarnations = new Incarnations(self, storage.Starts, state.Cluster, context.Logger);
        History = new HistoryCheck(self, storage.Terms, state.Cluster, ApplyLifecycleRules, context.Logger);
        var identity = new PeerIdentity(self, storage.Recovered.ClusterId, storage.PeerUrls, context.Options.ClaimedVersion)
        {
            Incarnations = Incarnations,
            History = History,
        };
        Peers = host.Connect(identity, onRemovedByPeer);
        CorruptionAtStart = storage.LoadInto(state);

        (RecoveredMember recovered, MvccStore store) = (storage.Recovered, state.Store);
        var dependencies = new NodeDependencies
        {
            Raft = new RaftNode(settings.Raft(self) with { Terms = storage.Terms }, recovered.Log),
            AppliedTerm = recovered.Log.Snapshot?.Term ?? default,
            Corruption = CorruptionAtStart,
            Log = new WalLogStore(recovered.Wal),
            IsDirectoryInPlace = storage.Guard.IsInPlace,
            Snapshots = new SnapshotStore(recovered.Snapshots),
            Machine = state.Machine,
            Revision = () => store.CurrentRevision,
            State = state.Machine,
            Cluster = state.Cluster,
            Leases = state.Leases,
            Auth = state.Auth,
            Peers = Peers,
            KnownPeers = bootstrap.KnownPeers,
            CompletionScheduler = host.CompletionScheduler,
            Ids = Ids,
            Admission = admission,
            Clock = context.Clock,
            WriteClock = settings.Leases.Clock,
            Options = settings.Node,
            Events = events,
        };
        Node = new MemberNode(host.Observe(dependencies, recovered));
    }

    public MemberNode Node { get; }

    public IPeerConnections Peers { get; }

    public RequestIds Ids { get; }

    public Incarnations Incarnations { get; }

    public HistoryCheck History { get; }

    /// <summary>The corruption that was found while the store was loaded; null if there was none.</summary>
    public StoreException? CorruptionAtStart { get; }

    /// <summary>
    /// Whether all entries that were committed before the start have been applied again. Until then, the membership may still have voters
    /// that --force-new-cluster has removed.
    /// </summary>
    public bool HasReplayed => Node.Applied >= _storage.RecoveredCommit;

    /// <summary>Pins the state as of the last applied entry.</summary>
    public async Task<StateExport> ExportAsync() => (StateExport)await Node.ExportAsync();

    /// <summary>Stops the member immediately if the decision is to withdraw. Any thread; never blocks.</summary>
    /// <returns>Whether the member may continue.</returns>
    public bool ContinuesAfter(LifecycleDecision lifecycleDecision)
    {
        if (lifecycleDecision.Step != LifecycleStep.Withdraw)
            return true;

        Node.Fail(lifecycleDecision.Fault is { } fault
            ? new WrongHistoryException(fault, lifecycleDecision.Reason)
            : new ClusterStartException(lifecycleDecision.Reason));
        return false;
    }

    /// <summary>Lets the lifecycle rules decide on new facts, and stops the member if it must withdraw. Does nothing during the replay.</summary>
    private void ApplyLifecycleRules(LifecycleFacts lifecycleFacts)
    {
        if (HasReplayed)
            ContinuesAfter(_context.Settings.Rules(_context.Options, lifecycleFacts));
    }
}
