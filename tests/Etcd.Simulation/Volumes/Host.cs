using Etcd.Server.Hosting.Flags;
using Etcd.Simulation.Engine;
using Etcd.TestKit.Disk;

namespace Etcd.Simulation.Volumes;

/// <summary>A machine with an address, flags and a volume. Like a supervisor, it restarts its process unless it is held down.</summary>
internal sealed class Host(VolumeCluster cluster, string name, string url, ServerOptions flags)
{
    public const string DataDirectory = "/data";
    public const string MemberDirectory = DataDirectory + "/member";

    private static readonly CrashKind[] CrashKinds = [CrashKind.NothingUnsynced, CrashKind.EverythingUnsynced, CrashKind.Torn];

    private bool _isHeldDown;

    public string Name => name;

    /// <summary>Where it can be reached, whatever its flags say.</summary>
    public string Url => url;

    public ServerOptions Flags => flags;

    public bool HasOthersUrl => flags.InitialAdvertisePeerUrls[0].Text != url;

    public SimDisk Disk { get; private set; } = new(new SimDiskOptions { Random = cluster.Random });

    public VolumeFacts Facts { get; set; } = new();

    /// <summary>The directory that its next processes cannot read; null for none.</summary>
    public string? Unreadable { get; set; }

    /// <summary>Whether its packets are lost. Its streams stay open meanwhile.</summary>
    public bool IsIsolated { get; set; }

    public long LastArrival { get; set; }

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

    /// <summary>Crashes, and stays down until <see cref="Start"/>.</summary>
    public void HoldDown()
    {
        _isHeldDown = true;
        Crash();
    }

    /// <summary>Takes a crash-consistent snapshot of the volume.</summary>
    public (SimDisk Disk, VolumeFacts Facts) TakeImage()
    {
        Say($"its volume is saved with {Facts.Log.Count} entries committed");
        return (Disk.Image(cluster.Random.Pick(CrashKinds)), Facts);
    }

    /// <summary>Replaces the volume of a machine that is down.</summary>
    public void Mount(SimDisk disk, VolumeFacts facts)
    {
        Say($"gets a volume with {facts.Log.Count} entries committed, after {Facts.Log.Count}");
        (Disk, Facts) = (disk, facts);
    }

    public void Say(string what)
    {
        if (cluster.Trace.IsOn)
            cluster.Trace.Say(name, what);
    }
}
