using Etcd.Server;
using Etcd.Server.Admission;
using Etcd.Server.DataDirectory;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Raft;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Mutations;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Simulation.Volumes;

/// <summary>Stands for the threads of one member that a <see cref="HostProcess"/> runs.</summary>
internal sealed class HostMember : IMemberHost, ICompletionScheduler
{
    private readonly VolumeCluster _cluster;
    private readonly long[] _due = Array.ConvertAll(Enum.GetValues<MemberStep>(), static _ => long.MaxValue);
    private bool _hasFailed;

    public HostMember(VolumeCluster cluster, HostProcess process, ClusterBootstrap bootstrap)
    {
        (_cluster, Process, Checker, Name) = (cluster, process, new ProofChecker(cluster, process.Host), process.Dependencies.NewName());
        var settings = new MemberSettings(process.Dependencies.Options, MemoryBudget.Unlimited);
        Member = new ServerMember(
            settings with
            {
                Wal = process.Dependencies.Wal,
                Rules = process.Dependencies.Rules,
                Node = settings.Node with { PendingRequestSlots = 64, RememberedWrites = 1 },
                Watches = settings.Watches with { RingEventsMax = 4 },
                Raft = id => settings.Raft(id) with { Random = cluster.Random.Next },
                ArchiveTarget = (_, _, stop) => settings.Options.Archive.Name.Length > 0 ? process.Dependencies.OpenArchive(stop) : null,
            },
            this,
            bootstrap);
    }

    public HostProcess Process { get; }

    /// <summary>The value of <see cref="PeerHeaders.Process"/>.</summary>
    public string Name { get; }

    public ServerMember Member { get; }

    public ProofChecker Checker { get; }

    public HostPeers Peers { get; private set; } = null!;

    public IRaft Raft { get; private set; } = null!;

    public bool IsRunning { get; private set; }

    public bool TakesClients { get; set; } = true;

    IFileSystem IMemberHost.Files => Process.Dependencies.Files;

    TimeProvider IMemberHost.Clock => Process.Dependencies.Clock;

    ILogger IMemberHost.Log => NullLogger.Instance;

    ICompletionScheduler IMemberHost.CompletionScheduler => this;

    public void Start()
    {
        Checker.OnStart();
        Process.Host.Say($"runs as {Member.MemberId} in term {Raft.Term}, last {Raft.LastIndex}, commit {Raft.Committed}");
        IsRunning = true;
        Member.Start();
        Array.ForEach(Enum.GetValues<MemberStep>(), step => WakeAfter(step, 0));
    }

    public void End()
    {
        IsRunning = false;
        Member.Abandon();
    }

    public void Do(Action work)
    {
        if (IsRunning)
            Process.Do(work);
    }

    public void LookAfterStep()
    {
        if (_hasFailed)
            return;

        Exception? failure = Member.Failure;
        _hasFailed = failure is not null;
        if (failure is null && TakesClients)
            Checker.OnStillRunning();

        if (failure is not WrongHistoryException verdict)
            return;

        Checker.OnVerdict(verdict, Raft);
        if (!_cluster.IsCalm && _cluster.Random.Chance(0.2))
            Process.Host.CrashSoon(operations: 8);
    }

    IPeerConnections IMemberHost.Connect(PeerIdentity self, Action removed) => Peers = new HostPeers(_cluster, this, self, removed);

    NodeDependencies IMemberHost.Observe(NodeDependencies dependencies, RecoveredMember recovered)
    {
        Checker.OnRecovered(recovered);
        Raft = new ObservedRaft((RaftNode)dependencies.Raft, Checker);
        return dependencies with { Raft = Raft };
    }

    void IMemberHost.Start(ServerMember member) => _cluster.Scheduler.After(member.TickInterval.Ticks, () => Do(() =>
    {
        member.Tick();
        Peers.Dial();
        ((IMemberHost)this).Start(member);
    }));

    void IMemberHost.Wake(MemberStep step) => WakeAfter(step, 0);

    ValueTask IMemberHost.StopAsync()
    {
        IsRunning = false;
        return ValueTask.CompletedTask;
    }

    void ICompletionScheduler.Post(IThreadPoolWorkItem work) => Process.DoAfter(Scheduler.Microsecond, work.Execute);

    /// <summary>The delay stands for the step's duration. Wake-ups until then are merged.</summary>
    private void WakeAfter(MemberStep step, long least)
    {
        long longest = step is MemberStep.Log or MemberStep.Store ? 5 * Scheduler.Millisecond : Scheduler.Millisecond;
        long due = _cluster.Scheduler.Now + Math.Max(least, _cluster.Random.LogUniform(10 * Scheduler.Microsecond, longest));
        if (!IsRunning || due >= _due[(int)step])
            return;

        _due[(int)step] = due;
        _cluster.Scheduler.At(due, () => Do(() =>
        {
            if (_due[(int)step] != due)
                return;

            _due[(int)step] = long.MaxValue;
            if (Member.Run(step) is var next && next != Timeout.InfiniteTimeSpan)
                WakeAfter(step, next.Ticks);
        }));
    }

    private sealed class ObservedRaft(RaftNode inner, ProofChecker checker) : WrappedRaft(inner)
    {
        public override void Ready(Ready into)
        {
            base.Ready(into);
            checker.OnReady(into);
        }
    }
}
