using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.TestKit.Disk;

namespace Etcd.Simulation.Volumes;

/// <summary>A machine with an address, flags and a volume. Like a supervisor, it restarts its process unless it is held down.</summary>
internal sealed class Host(VolumeCluster cluster, string name, string url, ServerOptions flags)
{
    public const string DataDirectory = "/data";
    public const string MemberDirectory = DataDirectory + "/member";

    private const long StreamTimeout = 5 * Scheduler.Second;

    private static readonly CrashKind[] CrashKinds = [CrashKind.NothingUnsynced, CrashKind.EverythingUnsynced, CrashKind.Torn];

    private bool _isHeldDown;
    private List<Action>? _frozenWork;
    private (long Since, long Until) _isolation;

    public string Name => name;

    /// <summary>Where it can be reached, whatever its flags say.</summary>
    public string Url => url;

    public ServerOptions Flags { get; set; } = flags;

    public bool HasOthersUrl => Flags.InitialAdvertisePeerUrls[0].Text != url;

    public SimDisk Disk { get; private set; } = new(new SimDiskOptions { Random = cluster.Random });

    public VolumeFacts Facts { get; set; } = new();

    /// <summary>The directory that its next processes cannot read; null for none.</summary>
    public string? Unreadable { get; set; }

    /// <summary>Whether its packets are lost. Its streams stay open meanwhile.</summary>
    public bool IsIsolated => cluster.Scheduler.Now < _isolation.Until;

    /// <summary>How long the streams to it take to deliver.</summary>
    public long Lag { get; set; }

    /// <summary>What its processes last told the operator.</summary>
    public string Advice { get; set; } = "";

    public HostProcess? Process { get; private set; }

    /// <summary>Starts a process, also if the machine was held down.</summary>
    public void Start()
    {
        _isHeldDown = false;
        if (Process is not null)
            return;

        Say("starts");
        Disk.Unreadable = Unreadable;
        cluster.Mutation.BeforeStart(Disk);
        Process = new HostProcess(cluster, this);
        Process.Start();
    }

    /// <summary>Kills the process or cuts the power, and restarts it later.</summary>
    public void Crash()
    {
        if (Process is not { } ended)
            return;

        Process = null;
        ended.End();
        bool losesPower = Disk.HasCrashed || cluster.Random.Chance(0.5);
        Say(losesPower ? "power failure" : "killed");
        Disk.CrashAtOperation = 0;
        if (losesPower)
            Disk = Disk.Crash(cluster.Random.Pick(CrashKinds));
        else
            Disk.KillProcess();

        cluster.Scheduler.After(cluster.Random.LogUniform(50 * Scheduler.Millisecond, 2 * Scheduler.Second), () =>
        {
            if (!_isHeldDown)
                Start();
        });
    }

    /// <summary>Runs a command instead of a server.</summary>
    public Task Run(Func<LifecycleDependencies, Task> command)
    {
        Task running = Task.CompletedTask;
        Process = new HostProcess(cluster, this);
        Process.Do(() => running = command(Process.Dependencies));
        return running;
    }

    /// <summary>Cuts the power within the next operations of the disk.</summary>
    public void CrashSoon(int operations)
    {
        if (Process is not null)
            Disk.CrashAtOperation = Disk.Operations + cluster.Random.Next(1, operations);
    }

    /// <summary>Stops the process cleanly, and restarts it later.</summary>
    public void Restart() => Process?.Stop();

    /// <summary>Restarts it with an empty volume.</summary>
    public void Wipe()
    {
        HoldDown();
        Mount(new SimDisk(new SimDiskOptions { Random = cluster.Random }), new VolumeFacts());
        Start();
    }

    public void TakeLead()
    {
        if (Process?.Serving is { } member)
            Process.Do(() => member.Node.TransferLeadershipAsync(member.MemberId, TimeSpan.FromSeconds(1)));
    }

    public void IsolateFor(long duration)
    {
        Say("is isolated");
        long now = cluster.Scheduler.Now;
        _isolation = (IsIsolated ? _isolation.Since : now, Math.Max(_isolation.Until, now + duration));
    }

    /// <summary>Stops its process as SIGSTOP does, until <see cref="Thaw"/>.</summary>
    public void Freeze()
    {
        _frozenWork = [];
        IsolateFor(1000 * Scheduler.Second);
    }

    public void Thaw()
    {
        _frozenWork!.ForEach(work => cluster.Scheduler.After(0, work));
        _frozenWork = null;
        Reconnect();
    }

    /// <summary>Keeps work until the machine thaws; false if it is not frozen.</summary>
    public bool Defers(Action work)
    {
        _frozenWork?.Add(work);
        return _frozenWork is not null;
    }

    /// <summary>Streams survive a short partition, so nobody compares terms after it.</summary>
    public void Reconnect()
    {
        foreach (Host other in cluster.Hosts.Where(_ => IsIsolated && cluster.Scheduler.Now - _isolation.Since > StreamTimeout))
        {
            other.Process?.Running?.Peers.CloseStreams(this);
            Process?.Running?.Peers.CloseStreams(other);
        }

        _isolation = default;
    }

    /// <summary>Crashes, and stays down until <see cref="Start"/>.</summary>
    public void HoldDown()
    {
        _isHeldDown = true;
        Crash();
    }

    /// <summary>Takes a crash-consistent snapshot of the volume.</summary>
    public (SimDisk Disk, VolumeFacts Facts) TakeImage()
    {
        Say($"its volume is saved with {Facts.Log.Last} entries committed");
        return (Disk.Image(cluster.Random.Pick(CrashKinds)), Facts);
    }

    /// <summary>Replaces the volume of a machine that is down.</summary>
    public void Mount(SimDisk disk, VolumeFacts facts)
    {
        Say($"gets a volume with {facts.Log.Last} entries committed, after {Facts.Log.Last}");
        (Disk, Facts, Advice) = (disk, facts, "");
    }

    /// <summary>Reports a rule that its member has broken.</summary>
    public void Fail(string rule, string what, Exception? cause = null)
    {
        if (!Facts.IsStray)
            cluster.Fail(new SimulationFailure(rule, $"{name} {what}", cause));
    }

    public void Say(string what)
    {
        if (cluster.Trace.IsOn)
            cluster.Trace.Say(cluster.IsSecond ? "second " + name : name, what);
    }
}
