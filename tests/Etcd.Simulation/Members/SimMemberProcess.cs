using System.Globalization;
using Etcd.Server;
using Etcd.Server.Alarms;
using Etcd.Server.Apply;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lease;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;
using Etcd.Simulation.Clients;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Faults;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Simulation.Members;

/// <summary>
/// One run of a member's process: the product's <see cref="ServerMember"/> on a simulated machine. Each step has a <see cref="SimThread"/>.
/// </summary>
#pragma warning disable CA1001 // A process that ends disposes of nothing.
internal sealed class SimMemberProcess : SimProcess, IMemberHost, ICompletionScheduler
#pragma warning restore CA1001
{
    public const string Wal = "/member/wal";
    private const string Snap = "/member/snap";

    public const string StoreFolder = "/member/store";

    private readonly SimCluster _cluster;
    private readonly ServerMember _member;
    private readonly SimThread[] _threads;
    private readonly ProcessClock _clock;
    private readonly SimPeers _peers;
    private ObservedStateMachine _machine = null!;
    private MemberApi? _api;
    private int _received;
    private ulong _visible;

    public SimMemberProcess(SimCluster cluster, Machine machine, SimRandom random, ClusterBootstrap bootstrap)
        : base(machine)
    {
        _cluster = cluster;
        HasExtensions = cluster.Options.UsesExtensions && !random.Chance(cluster.Options.EtcdShare);
        _clock = new ProcessClock(this, machine.Clock);
        _peers = new SimPeers(machine, this, cluster);
        _threads = Array.ConvertAll(Enum.GetValues<MemberStep>(), step => new SimThread(this, cluster.Scheduler, step, RunStep));
        SynchronizationContext.SetSynchronizationContext(new ProcessContext(this));
        _member = new ServerMember(Settings(cluster.Options, random), this, bootstrap);
    }

    public static MemberFolders Folders { get; } = new(Wal, Snap);

    /// <summary>False if it stands for etcd, which also lacks oncepb.KV.</summary>
    public bool HasExtensions { get; }

    public IRaft Raft { get; private set; } = null!;

    public MvccStore Store => _member.Store;

    public LeaseManager Leases => _member.Leases;

    public ClusterState Members => _member.Cluster;

    public MemberNode Node => _member.Node;

    public IPeerInbox Inbox => Node;

    public override IPeerServices Services => _member.PeerServices;

    public override string Version => _member.ServerVersion;

    /// <summary>The member's API, for clients.</summary>
    public MemberApi Api => _api ??= new MemberApi(_member);

    IFileSystem IMemberHost.Files => Machine.Disk;

    TimeProvider IMemberHost.Clock => _clock;

    ILogger IMemberHost.Log => NullLogger.Instance;

    ICompletionScheduler IMemberHost.CompletionScheduler => this;

    /// <summary>Requests that clients are waiting for.</summary>
    public List<ClientRequest> Pending { get; } = [];

    /// <summary>The highest revision that a reader of this member has seen.</summary>
    public long ShownRevision { get; set; }

    /// <summary>The error that stopped the member; null while it works.</summary>
    public override Exception? Failure => Node.Failed.Exception?.GetBaseException();

    public ulong Applied => Node.Applied.Value;

    /// <summary>Whether everything in its store can be read, and no alarm says otherwise.</summary>
    public bool IsWhole()
    {
        try
        {
            Store.HashKv(0, out _, out _);
            return !Store.IsCorrupt && !_member.State.Alarms.Has(AlarmKind.Corrupt);
        }
        catch (StoreException)
        {
            return false;
        }
    }

    /// <summary>Whether it has compared its data with the others' and serves clients.</summary>
    public bool IsServing => _member.Serving.IsCompletedSuccessfully;

    public IHistoryCheck History { get; private set; } = null!;

    /// <summary>Called when another member says that this one was removed.</summary>
    public Action Removed { get; private set; } = static () => { };

    /// <summary>Whether it has applied its own removal, or heard of it.</summary>
    public override bool IsRemoved => Node.Removed.IsCompleted || _member.Removed.IsCompleted;

    public void Start() => _member.Start();

    IPeerConnections IMemberHost.Connect(PeerIdentity self, Action removed)
    {
        Removed = removed;
        History = self.History!;
        Machine.RecoveredTerms.Add(History.Header);
        return _peers;
    }

    /// <summary>Inserts the observers and the mutation.</summary>
    NodeDependencies IMemberHost.Observe(NodeDependencies dependencies, RecoveredMember recovered)
    {
        RecoveredLog log = recovered.Log;
        Observe(log);
        IStateMachine state = _cluster.Mutation.Wrap(Machine, dependencies.Machine, dependencies.Auth!);
        _machine = new ObservedStateMachine(
            Machine.Id, state, _cluster.Consensus, _cluster.History, _cluster.Trace, OnChange, () => Node.IsCorrupt, Block);
        if (log.Snapshot is not null)
            OnInstalled(log.Snapshot.Index, dependencies.Cluster);

        Raft = _cluster.Mutation.Wrap(Machine, (RaftNode)dependencies.Raft);
        return dependencies with
        {
            Raft = Raft,
            Log = new ObservedLogStore(Machine.Id, _cluster.Mutation.Wrap(Machine, dependencies.Log), _cluster.Consensus, Block),
            Machine = _machine,
            State = new ObservedState(dependencies.State, index => OnInstalled(index, dependencies.Cluster)),
        };
    }

    void IMemberHost.Start(ServerMember member) => Ticking();

    void IMemberHost.Wake(MemberStep step) => _threads[(int)step].Wake();

    ValueTask IMemberHost.StopAsync() => ValueTask.CompletedTask;

    public string Describe() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Raft.Role} of term {Raft.Term.Value}, leader {Raft.Leader}, last {Raft.LastIndex.Value}, commit {Raft.Committed.Value}, applied {Applied}");

    /// <summary>Whether messages from a member are accepted.</summary>
    public bool Takes(MemberId from) => _peers.Takes(from);

    /// <summary>Stores a received snapshot durably under its own name and passes it to the node.</summary>
    public void TakeSnapshot(Message message, byte[] content)
    {
        string path = Path.Combine(Snap, "received-" + (++_received).ToString(CultureInfo.InvariantCulture) + ".tmp");
        using (IDataFile file = Machine.Disk.Open(path, FileOpenMode.CreateOrTruncate))
        {
            file.WriteAt(content, 0);
            file.FullSync();
        }

        Node.DeliverSnapshot(message, path);
    }

    /// <summary>After each step, checks the visible state and completes finished requests.</summary>
    public override void LookAfterStep()
    {
        _cluster.Consensus.OnStep(Machine.Id, Raft.Role, Raft.Term, Raft.Committed);
        ulong applied = Applied;
        if (applied < _visible)
            throw new Checkers.SimulationFailure("apply order", $"{Machine.Name} shows {applied} after {_visible}");

        _visible = applied;
        // A member that stops within a batch may have published a part of it.
        if (!Node.IsCorrupt && Failure is not InsufficientMemoryException)
            _cluster.History.OnVisible(Machine.Id, applied, Store.CurrentRevision);
        else if (Node.IsCorrupt && _cluster.Options.DamageRate == 0)
            throw new Checkers.SimulationFailure("damage", $"{Machine.Name} has lost a part of its state, and no disk was damaged");

        for (int i = 0; i < Pending.Count; i++)
        {
            if (IsOver(Pending[i]))
                Pending.RemoveAt(i--);
        }

        _api?.Release();
    }

    private static bool IsOver(ClientRequest request)
    {
        try
        {
            return request.IsOver();
        }
        catch (StoreException)
        {
            // The read has found damage, so the client gets an error.
            request.Lost();
            return true;
        }
    }

    /// <inheritdoc/>
    public override void End()
    {
        foreach (ClientRequest request in Pending)
            request.Lost();

        Pending.Clear();
        Array.ForEach(_threads, static thread => thread.Dispose());
        base.End();
        _member.Abandon();
    }

    /// <summary>Each answer runs as a separate event.</summary>
    void ICompletionScheduler.Post(IThreadPoolWorkItem work) => Machine.DoAfter(this, Scheduler.Microsecond, work.Execute);

    private void Observe(RecoveredLog log)
    {
        if (Machine.HasBegun)
        {
            _cluster.Consensus.OnRecovered(Machine.Id, log.HardState, log.Snapshot?.Index ?? default, log.Snapshot?.Term ?? default, log.Entries);
        }
        else
        {
            Machine.HasBegun = true;
            _cluster.Consensus.OnBegin(Machine.Id, log.HardState, log.Entries);
        }
    }

    private void OnInstalled(LogIndex index, ClusterState members)
    {
        _machine.OnInstalled(index);
        _cluster.OnInstalled(Machine, index.Value, members.Current);
    }

    private void OnChange(Entry entry, ConfChange change) => _cluster.OnConfigurationApplied(entry, change);

    private MemberSettings Settings(SwarmOptions options, SimRandom random)
    {
        var flags = new ServerOptions
        {
            MaxWals = 1,
            QuotaBackendBytes = options.QuotaBytes,
            ScrubInterval = TimeSpan.FromSeconds(options.DamageRate > 0 ? 2 : 1000),
        };
        var settings = new MemberSettings(flags, Machine.Memory);
        RaftOptions byBudget = settings.Raft(Machine.Id);
        return settings with
        {
            Folders = Folders,
            Wal = new WalOptions { SegmentBytes = options.SegmentBytes, BufferBytes = 64 * 1024 },
            Leases = new LeaseOptions { Checkpoints = true, CheckpointInterval = TimeSpan.FromSeconds(options.LeaseCheckpointSeconds) },
            Checkpoints = settings.Checkpoints with { Entries = options.CheckpointEntries },
            Watches = options.WatchHub with { RingBytesMax = settings.Watches.RingBytesMax },
            Node = new NodeOptions
            {
                PendingRequestSlots = 64,
                RememberedWrites = Math.Min(options.RememberedWrites, settings.Node.RememberedWrites),
                RememberedResponseBytes = settings.Node.RememberedResponseBytes,
                RememberWritesFor = TimeSpan.FromSeconds(options.RememberWritesSeconds),
            },
            Raft = id => new RaftOptions
            {
                Id = id,
                PreVote = options.PreVote,
                Extensions = HasExtensions,
                MessageBytesMax = options.MessageBytesMax,
                InflightMessagesMax = options.InflightMessagesMax,
                CatchUpEntries = options.CatchUpEntries,
                CatchUpBytesMax = Math.Min(options.CatchUpBytesMax, byBudget.CatchUpBytesMax),
                InflightBytesMax = options.InflightBytesMax,
                UncommittedBytesMax = Math.Min(options.UncommittedBytesMax, byBudget.UncommittedBytesMax),
                UnappliedBytesMax = Math.Min(options.UnappliedBytesMax, byBudget.UnappliedBytesMax),
                Random = random.Next,
            },
        };
    }

    private void Ticking() => Machine.DoAfter(this, Machine.Clock.ToReal(Limits.HeartbeatMilliseconds * Scheduler.Millisecond), () =>
    {
        _member.Tick();
        Ticking();
    });

    private TimeSpan RunStep(MemberStep step) => _member.Run(step);

    private void Block(BlockingCall call)
    {
        SimThread log = _threads[(int)MemberStep.Log];
        SimThread owner = call == BlockingCall.Apply ? _threads[(int)MemberStep.Apply] : log;
        // A sole voter's log thread may apply, too.
        if (!owner.IsCurrent && !log.IsCurrent)
            throw new Checkers.SimulationFailure("blocking call", $"{Machine.Name} calls {call} on a thread that must not block");

        owner.Block(call);
    }
}
