using Etcd.Server.Raft;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Faults;

/// <summary>Injects faults at random times. Each kind of fault occurs independently, at its own rate, until <see cref="Stop"/>.</summary>
internal sealed class FaultInjector(SimCluster cluster, SimRandom random)
{
    private bool _stopped;
    private int _partitions;
    private Machine? _worn;

    private SwarmOptions Options => cluster.Options;

    /// <summary>How many faults were injected.</summary>
    public int Count { get; private set; }

    public void Start()
    {
        Every(Options.CrashRate, Crash);
        Every(Options.AllCrashRate, CrashAll);
        Every(Options.PartitionRate, Partition);
        Every(Options.PauseRate, () => Some()?.Pause(Long(1, Options.PauseMsMax)));
        Every(Options.ClockJumpRate, JumpClock);
        Every(Options.SlowDiskRate, () => Some()?.SlowDisk(Long(100, 4000)));
        Every(Options.SyncFailRate, FailSync);
        Every(Options.NoSpaceRate, FillDisk);
        Every(Options.DamageRate, DamageStore);
        Every(Options.DiskLossRate, LoseDisk);
        Every(Options.UsesExtensions ? Options.PartitionRate : 0, RaiseFalseAlarm);
        if (Options.DriftPpm > 0)
        {
            foreach (Machine machine in cluster.Machines)
                machine.Clock.SetRate(1_000_000 + random.Next(-Options.DriftPpm, Options.DriftPpm + 1));
        }
    }

    /// <summary>Stops injecting faults and repairs the damage.</summary>
    public void Stop()
    {
        _stopped = true;
        foreach (Machine machine in cluster.Machines)
            machine.Clock.SetRate(1_000_000);
    }

    private void Every(double rate, Action fault)
    {
        if (rate <= 0)
            return;

        long next = (long)(-Math.Log(1 - random.NextDouble()) / rate * Scheduler.Second);
        cluster.Scheduler.After(next, () =>
        {
            if (!_stopped)
            {
                Count++;
                fault();
                Every(rate, fault);
            }
        });
    }

    private void Crash()
    {
        if (Some() is not { } machine)
            return;

        if (random.Chance(Options.AtDiskShare))
        {
            machine.Disk.CrashAtOperation = machine.Disk.Operations + random.LogUniform(1, 60);
        }
        else if (random.Chance(Options.PowerShare))
        {
            machine.PowerFailure();
        }
        else
        {
            machine.Kill();
        }
    }

    private void CrashAll()
    {
        foreach (Machine machine in cluster.Machines.ToArray())
        {
            if (machine.IsUp)
                machine.PowerFailure();
        }
    }

    /// <summary>Disconnects some members from the others for a while, in one or both directions.</summary>
    private void Partition()
    {
        if (cluster.Machines.Count < 2)
            return;

        bool oneWay = random.Chance(Options.OneWayShare);
        bool isolateOne = random.Chance(0.4);
        int alone = cluster.Machines.IndexOf(Some()!);
        bool[] side = [.. cluster.Machines.Select((_, i) => isolateOne ? i == alone : random.Next(2) == 0)];
        for (int from = 0; from < side.Length; from++)
        {
            for (int to = 0; to < side.Length; to++)
            {
                if (side[from] != side[to] && !(oneWay && side[from]))
                    cluster.Network.Cut(cluster.Machines[from].Id, cluster.Machines[to].Id);
            }
        }

        int partition = ++_partitions;
        if (cluster.Trace.IsOn)
            cluster.Trace.Say("net", $"{(oneWay ? "one-way " : "")}partition: {string.Join(' ', cluster.Machines.Where((_, i) => side[i]).Select(m => m.Name))} from the others");

        // A new partition adds to an existing one; when the latest ends, all end.
        cluster.Scheduler.After(Long(50, Options.PartitionMsMax), () =>
        {
            if (partition == _partitions && !_stopped)
                cluster.Network.Heal();
        });
    }

    /// <summary>A member keeps running but seems to refuse connections, as behind a proxy that restarts. A majority may believe it.</summary>
    private void RaiseFalseAlarm()
    {
        if (Some() is { } suspect)
            cluster.Machines.FindAll(_ => random.Chance(0.7)).ForEach(observer => Refusals.Report(observer, suspect));
    }

    private void JumpClock()
    {
        if (Some() is not { } machine)
            return;

        if (random.Chance(0.3))
        {
            machine.Clock.JumpSteady(Long(10, 20_000));
        }
        else
        {
            machine.Clock.JumpDate(random.Chance(0.5) ? Long(10, 3_600_000) : -Long(10, 3_600_000));
        }
    }

    private void FailSync()
    {
        if (Some() is { } machine)
            machine.Disk.FailSyncAtOperation = machine.Disk.Operations + random.Next(1, 10);
    }

    private void FillDisk()
    {
        if (Some() is not { } machine)
            return;

        machine.Disk.CapacityBytes = machine.Disk.UsedBytes + random.Next(0, 2 * Options.SegmentBytes);
        // By then, another member may have the disk.
        cluster.Scheduler.After(Long(200, 5000), () => cluster.Machines.FindLast(m => m.Url == machine.Url)!.Disk.CapacityBytes = long.MaxValue);
    }

    /// <summary>Flips a bit of the store, always on the same machine: the others have the data that it then lacks.</summary>
    private void DamageStore()
    {
        _worn ??= Some();
        if (_worn?.StoreFiles is not { Count: > 0 } files)
            return;

        string file = random.Pick(files);
        int at = random.Next(_worn.Disk.ReadAll(file).Length);
        _worn.Disk.FlipBits(file, at, (byte)(1 << random.Next(8)));
        if (cluster.Trace.IsOn)
            cluster.Trace.Say(_worn.Name, $"disk flips a bit of {file} at {at}");
    }

    /// <summary>
    /// Takes away all data of a machine, and often restarts all others with it. One after the other: the members must have begun, and a lost one must be
    /// replaced before the next, and all must know it. Until then, the voters before the last change are needed to elect a leader.
    /// </summary>
    private void LoseDisk()
    {
        bool allRestart = random.Chance(0.6);
        if (Some() is not { IsGone: false } machine || cluster.Membership.Voters.Count < 3 || cluster.Membership.Learners.Count > 0
            || !cluster.Machines.TrueForAll(static m => m.IsGone || m.HasBegun) || !cluster.IsSettled(cluster.Membership.ChangedAt))
        {
            return;
        }

        if (allRestart)
            CrashAll();

        machine.LoseDisk();
    }

    /// <summary>A random machine; half of the time the leader's, where faults matter most.</summary>
    private Machine? Some()
    {
        if (cluster.Machines.Count == 0)
            return null;

        return random.Chance(0.5) && cluster.Machines.FirstOrDefault(static m => m.SimMemberProcess?.Raft.Role == RaftRole.Leader) is { } leader
            ? leader
            : random.Pick(cluster.Machines);
    }

    private long Long(double fromMs, double toMs) => random.LogUniform(SwarmOptions.Ticks(fromMs), SwarmOptions.Ticks(Math.Max(fromMs, toMs)));
}
