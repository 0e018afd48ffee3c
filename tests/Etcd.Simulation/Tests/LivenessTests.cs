using Etcd.Simulation.Checkers;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Liveness;
using Etcd.Simulation.Mutations;
using Etcd.Simulation.Runs;

namespace Etcd.Simulation.Tests;

/// <summary>
/// Goal: one sick member does not hurt the cluster. Method: a cluster with one chosen lasting fault and no random ones. Where a
/// mutation restores the bug that a scenario guards against, the scenario must fail with it.
/// </summary>
public sealed class LivenessTests
{
    [Fact]
    public void A_member_with_a_slow_disk_serves_its_clients_while_another_is_under_load()
    {
        var fault = new LastingFault(FaultKind.SlowDisk) { SyncMs = 30, PutsPerSecond = 300, Seconds = 3 };
        Run(fault);
        Assert.Equal("serves", Assert.Throws<SimulationFailure>(() => Run(fault, new ProposeWhenIdle())).Checker);
    }

    [Fact]
    public void A_leader_with_a_stalled_disk_hands_over_and_no_lease_is_lost()
    {
        var fault = new LastingFault(FaultKind.StalledSync) { HitsLeader = true, Seconds = 14 };
        Run(fault);
        Assert.Equal("failover", Assert.Throws<SimulationFailure>(() => Run(fault, new KeepLeading())).Checker);
    }

    [Fact]
    public void A_laggard_on_a_slow_link_catches_up_with_one_snapshot()
    {
        var fault = new LastingFault(FaultKind.Laggard) { PutsPerSecond = 100, LinkPercent = 150, Seconds = 3 };
        Assert.Equal(1, Run(fault).Counts.Snapshots);
        Assert.Equal("catch-up", Assert.Throws<SimulationFailure>(() => Run(fault, new TrimDuringSnapshot())).Checker);
    }

    [Fact]
    public void A_leader_with_a_much_slower_disk_hands_over_once() =>
        Assert.Equal(2, Run(new LastingFault(FaultKind.SlowDisk) { HitsLeader = true, SyncMs = 300 }).Counts.Elections);

    [Theory]
    [InlineData(100)]
    [InlineData(1000)]
    public void The_leader_stays_when_all_disks_are_slow(int syncMs) =>
        Assert.Equal(1, Run(new LastingFault(FaultKind.AllDisksSlow) { SyncMs = syncMs, Seconds = 30 }).Counts.Elections);

    [Theory]
    [InlineData(nameof(FaultKind.Pause))]
    [InlineData(nameof(FaultKind.Blackhole))]
    [InlineData(nameof(FaultKind.DropInbound))]
    [InlineData(nameof(FaultKind.DropOutbound))]
    public void Keep_alives_do_not_wait_for_a_leader_that_was_replaced(string kind) =>
        Run(new LastingFault(Enum.Parse<FaultKind>(kind)) { HitsLeader = true });

    [Theory]
    [InlineData(nameof(FaultKind.StalledWrite))]
    [InlineData(nameof(FaultKind.StalledApply))]
    [InlineData(nameof(FaultKind.CutLeaderLink))]
    public void A_follower_that_cannot_serve_refuses_requests(string kind) => Run(new LastingFault(Enum.Parse<FaultKind>(kind)));

    [Theory]
    [InlineData(nameof(FaultKind.MistakenFollower), 1)]
    [InlineData(nameof(FaultKind.FlappingLink), 2)]
    public void A_minority_that_suspects_a_healthy_leader_does_not_depose_it(string kind, int victims)
    {
        var fault = new LastingFault(Enum.Parse<FaultKind>(kind)) { Victims = victims, Seconds = 5 };
        Assert.Equal(1, Run(fault).Counts.Elections);
        Assert.Equal("stable leader", Assert.Throws<SimulationFailure>(() => Run(fault, new DeposeAlone())).Checker);
    }

    /// <summary>Several seeds, because it matters whether a victim's first choice of relay is another victim.</summary>
    [Fact]
    public void Members_that_are_cut_from_the_leader_find_a_relay_for_their_keep_alives()
    {
        for (ulong seed = 1; seed <= 4; seed++)
            Run(new LastingFault(FaultKind.CutLeaderLink) { Victims = 3, Seconds = 14 }, seed: seed);
    }

    [Fact]
    public void A_run_with_blocked_threads_is_deterministic()
    {
        var fault = new LastingFault(FaultKind.AllDisksSlow) { SyncMs = 50, Seconds = 3 };
        Assert.Equal(Run(fault).TraceHash, Run(fault).TraceHash);
    }

    private static RunResult Run(LastingFault fault, Mutation? mutation = null, ulong seed = 1)
    {
        var options = new SwarmOptions { Members = (2 * fault.Victims) + 1, FaultSeconds = 0 };
        return new Simulator(seed, mutation: mutation, change: _ => fault.AddTo(options)).Run();
    }
}
