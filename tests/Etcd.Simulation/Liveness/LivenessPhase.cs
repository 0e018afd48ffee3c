using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Liveness;

/// <summary>
/// Puts one lasting fault on a healthy cluster and ends it again, while every member has a client and the <see cref="LivenessChecker"/>
/// watches. Random faults cannot show that a cluster is stuck, because the next fault or repair frees it (TigerBeetle's liveness mode).
/// </summary>
internal sealed class LivenessPhase(SimCluster cluster, LastingFault fault, SimRandom random)
{
    private const long CheckInterval = 20 * Scheduler.Millisecond;
    private const long RecoveryMax = 10 * Scheduler.Second;

    // Outlasts the slow fsyncs and the elections that the random faults have left in progress.
    private const long SettlingTime = 4 * Scheduler.Second;

    // Large enough for the background load to dominate a laggard's link.
    private const int LaggardValueBytes = 600;

    private readonly LivenessChecker _checker = new(cluster, fault.SyncMs * Scheduler.Millisecond);

    private long Now => cluster.Scheduler.Now;

    public void Run()
    {
        cluster.Scheduler.RunUntil(Now + SettlingTime);
        Await("progress", "no healthy cluster before the fault", IsReady);
        List<ProbeClient> clients = cluster.Machines.ConvertAll(machine => new ProbeClient(cluster, machine, _checker, random.Fork()));
        clients.ForEach(static client => client.Start());
        Await("progress", "no leases before the fault", () => clients.TrueForAll(static client => client.HasLease));

        List<Machine> victims = ChooseVictims();
        ProbeClient writer = random.Pick([.. clients.Where((_, i) => !victims.Contains(cluster.Machines[i]))]);
        writer.StartPuts(Scheduler.Second / fault.PutsPerSecond, fault.Kind == FaultKind.Laggard ? LaggardValueBytes : 8);
        RunFor(random.NextInt64(Scheduler.Second));

        foreach (Machine victim in fault.Kind == FaultKind.AllDisksSlow ? cluster.Machines : victims)
            _checker.SetHealth(victim, Inject(victim));

        if (fault.Kind == FaultKind.Laggard)
            ReturnOverSlowLink(victims);
        else
            RunFor(fault.Seconds * Scheduler.Second);

        Repair(victims);
        long repaired = Now;
        Await("recovery", "not all members serve again", () => clients.TrueForAll(client => client.LastServed > repaired));
        clients.ForEach(static client => client.Stop());
    }

    private bool IsReady() => _checker.Leader is not null && cluster.Machines.TrueForAll(static m => m.SimMemberProcess is { IsServing: true });

    private List<Machine> ChooseVictims()
    {
        List<Machine> victims = fault.HitsLeader ? [_checker.Leader!] : [];
        while (victims.Count < Math.Min(fault.Victims, (cluster.Machines.Count - 1) / 2))
            victims.Add(random.Pick(cluster.Machines.FindAll(machine => machine != _checker.Leader && !victims.Contains(machine))));

        return victims;
    }

    private Health Inject(Machine victim)
    {
        switch (fault.Kind)
        {
            case FaultKind.SlowDisk or FaultKind.AllDisksSlow:
                victim.SlowSync = fault.SyncMs * Scheduler.Millisecond;
                return Health.Slow;
            case FaultKind.StalledSync or FaultKind.StalledWrite:
                victim.Stalled = fault.Kind == FaultKind.StalledSync ? BlockingCall.Sync : BlockingCall.Write;
                return Health.Stalled;
            case FaultKind.StalledApply:
                victim.Stalled = BlockingCall.Apply;
                return Health.Stalled;
            case FaultKind.Pause:
                victim.Pause(fault.Seconds * Scheduler.Second);
                return Health.Down;
            case FaultKind.Crash or FaultKind.Laggard:
                victim.HoldDown();
                return Health.Down;
            case FaultKind.MistakenFollower or FaultKind.FlappingLink:
                bool flaps = fault.Kind == FaultKind.FlappingLink;
                Refusals.Repeat(cluster, random, victim, _checker.Leader!, flaps, Now + (fault.Seconds * Scheduler.Second));
                return Health.Impaired;
            default:
                Partition(victim);
                return fault.Kind switch
                {
                    FaultKind.DropOutbound => Health.Impaired,
                    FaultKind.CutLeaderLink => Health.CutFromLeader,
                    _ => Health.Isolated,
                };
        }
    }

    private void Partition(Machine victim)
    {
        foreach (Machine other in fault.Kind == FaultKind.CutLeaderLink ? [_checker.Leader!] : cluster.Machines)
        {
            if (fault.Kind != FaultKind.DropInbound)
                cluster.Network.Blackhole(victim.Id, other.Id);

            if (fault.Kind != FaultKind.DropOutbound)
                cluster.Network.Blackhole(other.Id, victim.Id);
        }
    }

    private void ReturnOverSlowLink(List<Machine> laggards)
    {
        Await("failover", "no leader without the laggards", () => _checker.Leader is not null);
        Machine leader = _checker.Leader!;
        Machine follower = cluster.Machines.Find(machine => machine != leader && machine.IsUp)!;
        long before = cluster.Network.Traffic(leader.Id, follower.Id).AppendBytes;
        RunFor(fault.Seconds * Scheduler.Second);
        long writeRate = (cluster.Network.Traffic(leader.Id, follower.Id).AppendBytes - before) / fault.Seconds;
        long bandwidth = writeRate * fault.LinkPercent / 100;

        List<CatchUpChecker> checkers = laggards.ConvertAll(laggard => new CatchUpChecker(cluster, leader, laggard, bandwidth - writeRate));
        foreach (Machine laggard in laggards)
        {
            cluster.Network.LimitBandwidth(leader.Id, laggard.Id, bandwidth);
            laggard.Release();
            _checker.SetHealth(laggard, Health.Impaired);
        }

        while (checkers.Count > 0)
        {
            RunFor(CheckInterval);
            checkers.RemoveAll(static checker => checker.HasCaughtUp());
        }
    }

    private void Repair(List<Machine> victims)
    {
        cluster.Network.Heal();
        cluster.Machines.ForEach(static machine => machine.Release());
        if (fault.SyncMs == 0)
            victims.ForEach(victim => _checker.SetHealth(victim, Health.Impaired));
    }

    private void Await(string rule, string failure, Func<bool> condition)
    {
        long deadline = Now + RecoveryMax;
        do
        {
            if (Now > deadline)
                throw new SimulationFailure(rule, $"{failure} after {RecoveryMax / Scheduler.Second} s");

            RunFor(CheckInterval);
        }
        while (!condition());
    }

    private void RunFor(long ticks)
    {
        long end = Now + ticks;
        while (Now < end)
        {
            cluster.Scheduler.RunUntil(Math.Min(end, Now + CheckInterval));
            _checker.Check();
        }
    }
}
