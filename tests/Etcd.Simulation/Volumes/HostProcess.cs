using Etcd.Server;
using Etcd.Server.Admission;
using Etcd.Server.DataDirectory;
using Etcd.Server.Integrity;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Wal;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;
using Etcd.Simulation.Mutations;
using Etcd.TestKit.Disk;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Simulation.Volumes;

/// <summary>
/// One process on a <see cref="Host"/>. It calls the product's bootstrap and member in the order of <c>EtcdProgram</c>, but never shuts down
/// cleanly: after its member has stopped, it crashes at some time within the program's shutdown.
/// </summary>
#pragma warning disable CA1001 // A process that ends disposes of nothing.
internal sealed class HostProcess : IProcess, IMemberHost, ICompletions, IFirstStartPort
#pragma warning restore CA1001
{
    private const long ShutdownTime = 800 * Scheduler.Millisecond;

    private readonly VolumeCluster _cluster;
    private readonly ProcessClock _clock;
    private readonly long[] _due = Array.ConvertAll(Enum.GetValues<MemberStep>(), static _ => long.MaxValue);
    private Task _opening = Task.CompletedTask;
    private EtcdMember? _opened;
    private IPeerServices? _port;

    public HostProcess(VolumeCluster cluster, Host host)
    {
        _cluster = cluster;
        _clock = new ProcessClock(this, new SimClock(cluster.Scheduler));
        Host = host;
        Checker = new ProofChecker(cluster, host);
        Calls = new HostCalls(cluster, this);
    }

    public Host Host { get; }

    public ProofChecker Checker { get; }

    public HostCalls Calls { get; }

    public HostPeers Peers { get; private set; } = null!;

    public IRaft Raft { get; private set; } = null!;

    /// <summary>Null until it has started.</summary>
    public EtcdMember? Member { get; private set; }

    public bool IsAlive => Host.Process == this;

    public bool IsListening => _port is not null;

    /// <summary>Whether the program would accept clients.</summary>
    public bool IsServing => Member is { Serving.IsCompletedSuccessfully: true } && Failure is null;

    /// <summary>Whether it has found a saved proof, and stays idle.</summary>
    public bool IsWithdrawn { get; private set; }

    /// <summary>Whether it has withdrawn only until the others have a quorum.</summary>
    public bool WaitsToRejoin { get; private set; }

    /// <summary>Why the member has stopped, or not started.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>False lets a test choose the time of the crash.</summary>
    public bool CrashesAfterFailure { get; set; } = true;

    /// <summary>Called when the process ends.</summary>
    public List<Action> WhenEnded { get; } = [];

    public IPeerServices Services => _port!;

    public string Version => Host.Flags.ClaimedVersion.Server;

    public ulong ClusterId => Member?.ClusterId ?? 0;

    IFileSystem IMemberHost.Files => Host.Disk;

    TimeProvider IMemberHost.Clock => _clock;

    ILogger IMemberHost.Log => NullLogger.Instance;

    ICompletions IMemberHost.Completions => this;

    private Scheduler Scheduler => _cluster.Scheduler;

    public void Start() => Do(() => _opening = OpenAsync());

    public void End()
    {
        Checker.OnEnd();
        WhenEnded.ForEach(static ended => ended());
        _opened?.Abandon();
    }

    public void Do(Action work)
    {
        if (!IsAlive)
            return;

        SynchronizationContext? outside = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(new ProcessContext(this));
        try
        {
            work();
        }
        catch (SimulatedCrashException)
        {
            // The disk shows it.
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outside);
        }

        if (Host.Disk.HasCrashed)
            Host.Crash();
        else if (Failure is null)
            LookAfterStep();
    }

    public void DoAfter(long delay, Action work) => Scheduler.After(delay, () => Do(work));

    Task IFirstStartPort.OpenAsync(Func<FirstStartQuestion, FirstStartAnswer> answer, Action<PeerAddress>? dialed, CancellationToken cancellation)
    {
        Checker.OnContact();
        _port = new FirstStartServices(answer);
        return Task.CompletedTask;
    }

    IPeerConnections IMemberHost.Connect(PeerIdentity self, Action removed) => Peers = new HostPeers(_cluster, this, self, removed);

    MemberParts IMemberHost.Observe(MemberParts parts, RecoveredMember recovered)
    {
        Checker.OnRecovered(recovered.Id, recovered.Log);
        Raft = new ObservedRaft((RaftNode)parts.Raft, Checker);
        return parts with { Raft = Raft };
    }

    void IMemberHost.Start(EtcdMember member) => DoAfter(member.TickInterval.Ticks, () =>
    {
        member.Tick();
        Peers.Dial();
        ((IMemberHost)this).Start(member);
    });

    void IMemberHost.Wake(MemberStep step) => WakeAfter(step, 0);

    ValueTask IMemberHost.StopAsync() => ValueTask.CompletedTask;

    void ICompletions.Post(IThreadPoolWorkItem work) => DoAfter(Scheduler.Microsecond, work.Execute);

    private async Task OpenAsync()
    {
        if (await FindAsync() is not { } bootstrap)
            return;

        var settings = new MemberSettings(Host.Flags, MemoryBudget.Unlimited);
        _opened = new EtcdMember(
            settings with
            {
                Wal = new WalOptions { SegmentBytes = 8 * 1024, BufferBytes = 16 * 1024 },
                Node = settings.Node with { PendingRequestSlots = 64, RememberedWrites = 1 },
                Watches = settings.Watches with { RingEventsMax = 4 },
                Raft = id => settings.Raft(id) with { Random = _cluster.Random.Next },
            },
            this,
            bootstrap);
        if (_cluster.Mutation.ChecksForCopy)
            await _opened.RequireOriginalAsync(CancellationToken.None);

        Checker.OnStart();
        Host.Say($"runs as {_opened.MemberId} in term {Raft.Term}, last {Raft.LastIndex}, commit {Raft.Committed}");
        (Member, _port) = (_opened, _opened.PeerServices);
        Member.Start();
        Array.ForEach(Enum.GetValues<MemberStep>(), step => WakeAfter(step, 0));
    }

    /// <returns>Null if the member stays withdrawn.</returns>
    private async Task<ClusterBootstrap?> FindAsync()
    {
        try
        {
            return await ClusterBootstrap.FindAsync(
                Host.Flags, Host.Disk, this, NullLogger.Instance, CancellationToken.None,
                substitute: parts => parts with { Calls = Calls, Clock = _clock, NewStart = () => $"{_cluster.Random.NextBits():x}" });
        }
        catch (WrongHistoryException verdict)
        {
            Host.Say("stays withdrawn: " + verdict.Evidence);
            Checker.OnSavedVerdict(verdict);
            (IsWithdrawn, WaitsToRejoin) = (true, Host.Flags.AutoBootstrap && verdict.Fault == HistoryFault.RolledBack);
            if (!WaitsToRejoin)
                return null;
        }

        // RolledBackMember does the same with real connections and timers.
        while (!await HaveOthersQuorumAsync())
            await Task.Delay(TimeSpan.FromMilliseconds(500), _clock);

        Host.Say("sets its data aside");
        _cluster.Count(VolumePath.SetAside);
        ClusterBootstrap.SetAside(Host.Flags, Host.Disk, ".rolled-back");
        (Host.Facts, IsWithdrawn) = (new VolumeFacts(), false);
        return await FindAsync();
    }

    private async Task<bool> HaveOthersQuorumAsync()
    {
        try
        {
            string other = _cluster.Random.Pick(_cluster.Hosts.FindAll(host => host != Host)).Url;
            await Calls.ReplaceAsync([other], new ReplacementRequest(MemberId.None, [Host.Url], HasBegun: false, MemberId.None), default);
            return true;
        }
        catch (Exception e) when (e is ReplacementException or PeerCallException)
        {
            return e is ReplacementException { IsFinal: true };
        }
    }

    private void LookAfterStep()
    {
        if (Member is { Removed.IsCompleted: true })
            _cluster.Fail(new SimulationFailure("innocent", $"{Host.Name} was removed, and has not asked for that"));

        Failure = (_opening.Exception ?? _opened?.Failed.Exception)?.GetBaseException();
        if (Failure is null)
        {
            Checker.OnStillRunning();
            return;
        }

        Host.Say("stops: " + Failure.Message);
        Judge(Failure);
        if (!CrashesAfterFailure)
            return;

        if (Failure is WrongHistoryException && _cluster.Random.Chance(0.2))
            Host.Disk.CrashAtOperation = Host.Disk.Operations + _cluster.Random.Next(1, 6);

        DoAfter(_cluster.Random.LogUniform(Scheduler.Millisecond, ShutdownTime), Host.Crash);
    }

    private void Judge(Exception failure)
    {
        switch (failure)
        {
            case WrongHistoryException verdict:
                Checker.OnVerdict(verdict);
                break;
            case ClusterStartException when Host.Facts.IsCopy:
                _cluster.Count(VolumePath.CopyRefused);
                break;
            case FileSystemException { Error: FileSystemError.AccessDenied } when Host.Unreadable is not null:
                _cluster.Count(VolumePath.StartDenied);
                break;
            case DataInconsistencyException when _cluster.Hosts.Exists(other => other.Facts.Log.Contradicts(Host.Facts.Log)):
                _cluster.Count(VolumePath.HashesDiffered);
                break;
            default:
                _cluster.Fail(new SimulationFailure("member failed", $"{Host.Name}: {failure.Message}", failure));
                break;
        }
    }

    /// <summary>The delay stands for the step's duration. Wake-ups until then are merged.</summary>
    private void WakeAfter(MemberStep step, long least)
    {
        long longest = step is MemberStep.Log or MemberStep.Store ? 5 * Scheduler.Millisecond : Scheduler.Millisecond;
        long due = Scheduler.Now + Math.Max(least, _cluster.Random.LogUniform(10 * Scheduler.Microsecond, longest));
        if (Member is null || due >= _due[(int)step])
            return;

        _due[(int)step] = due;
        DoAfter(due - Scheduler.Now, () =>
        {
            if (_due[(int)step] != due)
                return;

            _due[(int)step] = long.MaxValue;
            if (Member.Run(step) is var next && next != Timeout.InfiniteTimeSpan)
                WakeAfter(step, next.Ticks);
        });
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
