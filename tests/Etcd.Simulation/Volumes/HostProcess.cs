using Etcd.Server;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Integrity;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Peers;
using Etcd.Server.Wal;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;
using Etcd.TestKit.Disk;
using Microsoft.Extensions.Logging;

namespace Etcd.Simulation.Volumes;

/// <summary>One process on a <see cref="Host"/>: the product's <see cref="MemberDriver"/>, with simulated ports, disk, clock and archive.</summary>
#pragma warning disable CA1001 // A process that ends disposes of nothing.
internal sealed class HostProcess : IProcess, IMemberPorts, ILogger
#pragma warning restore CA1001
{
    private readonly VolumeCluster _cluster;
    private readonly CancellationTokenSource _stop = new();
    private Task? _running;
    private HostMember? _opened;
    private MemberState _state;

    public HostProcess(VolumeCluster cluster, Host host)
    {
        (_cluster, Host) = (cluster, host);
        var calls = new HostCalls(cluster, this);
        var clock = new SimClock(cluster.Scheduler);
        clock.JumpDate(cluster.ClockOffset);
        Dependencies = new LifecycleDependencies(host.Flags, host.Disk, calls, calls, new ProcessClock(this, clock), this)
        {
            Rules = cluster.Mutation.Decide,
            NewName = () => $"{cluster.Random.NextBits():x}",
            RunInBackground = static work => work(),
            OpenArchive = _ => new SimArchive(cluster, this),
            Wal = Wal,
        };
        Status = new ProcessStatus(Dependencies);
    }

    public static WalOptions Wal { get; } = new() { SegmentBytes = 8 * 1024, BufferBytes = 16 * 1024 };

    public Host Host { get; }

    public LifecycleDependencies Dependencies { get; }

    public ProcessStatus Status { get; }

    /// <summary>The member that has the ports; null if none has.</summary>
    public HostMember? Running { get; private set; }

    public bool IsOfSecond => _cluster.IsSecond;

    public bool IsAlive => Host.Process == this;

    public bool IsListening { get; private set; }

    /// <summary>The member, if clients are let through to it.</summary>
    public ServerMember? Serving => Running is { TakesClients: true, Member: { Serving.IsCompletedSuccessfully: true, AwaitsArchive: false } member } ? member : null;

    public bool IsWithdrawn => Status.State is MemberState.Removed or MemberState.RolledBack or MemberState.Diverged;

    /// <summary>Called when its peer port closes.</summary>
    public List<Action> WhenClosed { get; } = [];

    public IPeerServices Services => Running?.Member.PeerServices
        ?? new FirstStartServices(Status.Answer ?? (static _ => throw Protocol.Errors.EtcdErrors.Stopped.ToException()));

    public string Version => Flags.ClaimedVersion.Server;

    public ulong ClusterId => Running?.Member.ClusterId ?? 0;

    private ServerOptions Flags => Dependencies.Options;

    public void Start() => Do(() => _running = new MemberDriver(Dependencies, Status, this).RunAsync(_stop.Token));

    /// <summary>Sends SIGTERM.</summary>
    public void Stop() => Do(_stop.Cancel);

    public void End()
    {
        _opened?.End();
        (_opened, Running, IsListening) = (null, null, false);
        WhenClosed.ForEach(static closed => closed());
        WhenClosed.Clear();
    }

    public void Do(Action work)
    {
        if (!IsAlive || Host.Defers(() => Do(work)))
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

        if (!Host.Disk.HasCrashed)
            LookAfterStep();

        if (Host.Disk.HasCrashed || _running is { IsCompleted: true })
            Host.Crash();
    }

    public void DoAfter(long delay, Action work) => _cluster.Scheduler.After(delay, () => Do(work));

    Task IMemberPorts.ListenAsync()
    {
        IsListening = true;
        return Task.CompletedTask;
    }

    Task IMemberPorts.ServeIdleAsync() => Task.CompletedTask;

    ServerMember IMemberPorts.Open(ClusterBootstrap bootstrap) => (_opened = new HostMember(_cluster, this, bootstrap)).Member;

    Task IMemberPorts.ServeAsync(ServerMember member)
    {
        (Running, IsListening) = (_opened, true);
        _opened!.Start();
        return Task.CompletedTask;
    }

    Task IMemberPorts.CloseClientsAsync()
    {
        Running!.TakesClients = false;
        Running.Checker.OnActing();
        return Task.Delay(TimeSpan.FromTicks(_cluster.Random.LogUniform(Scheduler.Millisecond, 500 * Scheduler.Millisecond)), Dependencies.Clock);
    }

    Task IMemberPorts.CloseAsync()
    {
        _opened!.LookAfterStep();
        _opened.Checker.OnActing();
        End();
        return Task.CompletedTask;
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (Host.Disk.HasCrashed)
            return;

        string line = string.Join("; ", ((IEnumerable<KeyValuePair<string, object?>>)state!).Reverse().Select(
            static field => field.Value is IEnumerable<string> list ? string.Join(", ", list) : field.Value));
        Host.Say("logs " + line);
        if (eventId.Name is nameof(LifecycleLogMessages.Withdrawn) or nameof(LifecycleLogMessages.Rival) or nameof(Server.Membership.MembershipLogMessages.WaitsToFoundOrJoin))
            Host.Advice = line;
        else if (eventId.Name is nameof(LifecycleLogMessages.SetAside))
            OnSetAside();
        else if (exception is not null)
            Judge(exception);
    }

    private void OnSetAside()
    {
        _cluster.Count(VolumePath.SetAside);
        VolumeFacts facts = Host.Facts;
        // A recovery of the first cluster shows the operator a stray volume's data too.
        bool isRedundant = _cluster.HasMistake || !facts.IsRestored && _cluster.Hosts.Any(
            other => !other.Facts.IsStray && other.Facts.Log.Last >= facts.Log.Last && !other.Facts.Log.Contradicts(facts.Log));
        if (facts.IsStray && !isRedundant)
            _cluster.Fail(new SimulationFailure("replaced", $"{Host.Name} has replaced data that no other member has, and that nobody gave up"));
    }

    private void LookAfterStep()
    {
        _opened?.LookAfterStep();
        if (_running?.Exception?.GetBaseException() is { } failure)
            Judge(failure);

        if (_state == Status.State)
            return;

        Host.Say($"is {_state = Status.State}");
        if (_state == MemberState.Recovering)
            _cluster.Count(Status.Order!.Timeline is null ? VolumePath.RecoveredFromMember : VolumePath.RecoveredFromArchive);

        if ((IsWithdrawn && Host.Facts is { IsCondemned: false, HasWaited: false }) || (_state == MemberState.Recovering && !_cluster.HasMistake))
            Host.Fail("innocent", $"is {_state} without reason");

        if (_state == MemberState.Waiting && Host.Facts is { Member.IsNone: false, IsCondemned: false, HasWaited: false })
            Host.Fail(Host.Unreadable is null ? "innocent" : "unreadable", "takes itself for empty");
    }

    /// <summary>The process is about to exit with an error.</summary>
    private void Judge(Exception failure)
    {
        Host.Say("fails: " + (Host.Advice = failure.Message));
        switch (failure)
        {
            case ClusterStartException when failure.Message.Contains(OperatorAdvice.ForCopy, StringComparison.Ordinal):
                _cluster.Count(VolumePath.CopyRefused);
                if (!Host.Facts.IsCopy)
                    Host.Fail("innocent", $"takes itself for a copy: {failure.Message}");

                break;
            case ClusterStartException when !Flags.AutoBootstrap && !Dependencies.HasData:
            case NotSupportedException when Flags.ForceNewCluster:
                break;
            case FileSystemException { Error: FileSystemError.AccessDenied } when Host.Disk.Unreadable is not null:
                _cluster.Count(VolumePath.StartDenied);
                break;
            case DataInconsistencyException when _cluster.HasMistake:
                _cluster.Count(VolumePath.HashesDiffered);
                break;
            default:
                Host.Fail("member failed", $"fails: {failure.Message}", failure);
                break;
        }
    }
}
