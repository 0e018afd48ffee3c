using Etcd.Server.Raft;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Mutations;
using Etcd.Simulation.Runs;
using Etcd.Simulation.Volumes;
using Etcd.TestKit.Disk;

namespace Etcd.Simulation.Tests;

/// <summary>
/// Goal: the volume phase reaches its faults, its rules can fail, and what it has found stays fixed. Method: seeds and scripted runs.
/// </summary>
public sealed class VolumeTests : IDisposable
{
    private readonly VolumeCluster _cluster = new(new SimRandom(1), trace: null, new VolumeMutation(), members: 3);
    private readonly VolumePhase _phase;

    public VolumeTests() => _phase = new VolumePhase(_cluster);

    public void Dispose() => _cluster.Hosts.ForEach(static host => host.HoldDown());

    [Fact]
    public void Seeds_reach_every_fault_and_the_usual_outcomes()
    {
        VolumePath[] rare =
            [VolumePath.DivergedByLeader, VolumePath.HashesDiffered, VolumePath.NoQuorumLeft, VolumePath.MixedInGap, VolumePath.StrandedInGap];
        HashSet<VolumePath> missing = [.. Enum.GetValues<VolumePath>().Except(rare)];
        for (ulong seed = 1; seed <= 200 && missing.Count > 0; seed++)
        {
            PathCounts<VolumePath> counts = new Simulator(seed).Run(onlyVolumes: true).Counts.Volumes;
            missing.RemoveWhere(path => counts.Of(path) > 0);
        }

        Assert.Empty(missing);
    }

    [Theory]
    [InlineData("admit-any-history", "proof")]
    [InlineData("condemn-healthy", "innocent")]
    [InlineData("forget-proof", "proof kept")]
    [InlineData("overlook-rollback", "proof")]
    [InlineData("start-copy", "copy")]
    [InlineData("unreadable-as-empty", "unreadable")]
    public void A_mutation_breaks_its_rule(string mutation, string rule) =>
        Assert.Equal(rule, SimulatorCommands.Find(mutation)?.Checker);

    [Fact]
    public void A_proof_survives_a_crash_before_the_shutdown_ends()
    {
        _phase.Found();
        Host follower = _cluster.Hosts.First(static host => !Leads(host));
        RollBack(follower);
        _cluster.Hosts.ForEach(static host => host.Start());
        HostProcess process = follower.Process!;
        process.CrashesAfterFailure = false;
        _phase.RunUntil("verdict", () => process.Failure is WrongHistoryException);
        _cluster.RunFor(ProofChecker.SaveTime);

        follower.HoldDown();
        follower.Start();

        Assert.True(follower.Process!.IsWithdrawn);
    }

    [Fact]
    public void A_survivor_withdraws_although_its_stream_from_a_follower_is_older_than_the_divergence()
    {
        _phase.Found();
        Host survivor = _cluster.Hosts[0];
        Host[] others = [.. _cluster.Hosts.Skip(1)];
        RollBack(others);
        survivor.HoldDown();
        _cluster.Hosts.ForEach(static host => host.Start());
        _phase.RunUntil("connections", () => _cluster.Hosts.TrueForAll(static host => host.Process!.Peers.ActivePeers == 2));
        survivor.IsIsolated = true;
        _phase.RunUntil("divergence", () => others.All(other => other.Facts.Log.Contradicts(survivor.Facts.Log)));

        Host leader = others.Single(Leads);
        leader.Process!.Peers.CloseStreams(survivor);
        survivor.Process!.Peers.CloseStreams(leader);
        survivor.IsIsolated = false;
        _phase.RunUntil("withdrawal", () => survivor.Process is { IsWithdrawn: true });

        Assert.All(others, static other => Assert.True(other.Process!.IsServing));
    }

    private static bool Leads(Host host) => host.Process!.Raft.Role == RaftRole.Leader;

    /// <summary>Leaves the machines down, with volumes that lack a second of writes.</summary>
    private void RollBack(params Host[] hosts)
    {
        (SimDisk Disk, VolumeFacts Facts)[] images = Array.ConvertAll(hosts, static host => host.TakeImage());
        _phase.Write(Scheduler.Second);
        _cluster.HasRollback = true;
        foreach ((Host host, (SimDisk disk, VolumeFacts facts)) in hosts.Zip(images))
        {
            host.HoldDown();
            host.Mount(disk, facts with { IsRolledBack = true });
        }
    }
}
