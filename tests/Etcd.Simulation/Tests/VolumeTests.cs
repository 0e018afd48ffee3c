using Etcd.Server.Archive;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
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
    private readonly VolumeCluster _cluster = new(new SimRandom(1), trace: null, new VolumeMutation(), members: 3) { IsCalm = true };
    private readonly Deployment _deployment;

    public VolumeTests() => _deployment = new Deployment(_cluster);

    public void Dispose() => _cluster.Hosts.ForEach(static host => host.HoldDown());

    [Fact]
    [Trait("Category", "CI")]
    public void Seeds_reach_every_fault_and_the_usual_outcomes()
    {
        HashSet<VolumePath> missing =
            [.. Enum.GetValues<VolumePath>().Except([VolumePath.HashesDiffered, VolumePath.StrayMounted, VolumePath.ArchiveAlerted, VolumePath.Kept])];

        // The rarest outcome takes about 60 seeds on average. Any change can shift the seeds, so the limit leaves a wide margin.
        for (ulong seed = 1; seed <= 500 && missing.Count > 0; seed++)
        {
            PathCounts<VolumePath> counts = new Simulator(seed).Run(onlyVolumes: true).Counts.Volumes;
            missing.RemoveWhere(path => counts.Of(path) > 0);
        }

        Assert.Empty(missing);
    }

    [Theory]
    [InlineData("admit-any-history", "no mixing")]
    [InlineData("condemn-healthy", "innocent")]
    [InlineData("forget-proof", "proof kept")]
    [InlineData("forget-removal", "proof kept")]
    [InlineData("ignore-strangers", "split")]
    [InlineData("time-as-proof", "innocent")]
    [InlineData("overlook-rollback", "proof")]
    [InlineData("start-copy", "copy")]
    [InlineData("unreadable-as-empty", "unreadable")]
    [Trait("Category", "CI")]
    public void A_mutation_breaks_its_rule(string mutation, string rule) => Assert.NotNull(SimulatorCommands.Find(mutation, rule));

    [Theory]
    [InlineData(100456)] // A survivor's later term comes from a majority that was rolled back.
    [InlineData(101301)] // The same, beside members that have committed more.
    [InlineData(100854)] // A term with two leaders is older than the terms in a request.
    [Trait("Category", "CI")]
    public void A_rare_sequence_breaks_no_rule(ulong seed) => Assert.NotEqual(0, new Simulator(seed).Run(onlyVolumes: true).Counts.Volumes.Of(VolumePath.BehindArchive));

    [Fact]
    public void A_member_that_was_rolled_back_to_before_its_forced_start_waits_although_it_knows_none_of_the_new_members()
    {
        _deployment.Found();
        _deployment.Write(Scheduler.Second);
        Host forced = _cluster.Hosts[0];
        (SimDisk disk, VolumeFacts facts) = forced.TakeImage();
        _cluster.HasMistake = true;
        _deployment.MakeOwnCluster(forced, updatesUrl: false);
        Assert.True(_deployment.BecomesHealthy());

        forced.HoldDown();
        forced.Mount(disk, facts with { IsRolledBack = true });
        forced.Start();

        _cluster.Require("advice", () => forced.Advice.Contains("restart this member with an empty data directory", StringComparison.Ordinal));
    }

    [Fact]
    public void A_survivor_withdraws_although_its_stream_from_a_follower_is_older_than_the_divergence()
    {
        _deployment.Found();
        Host survivor = _cluster.Hosts[0];
        Host[] others = _deployment.Hosts[1..];
        RollBack(Scheduler.Second, others);
        survivor.HoldDown();
        Array.ForEach(_deployment.Hosts, static host => host.Start());
        _cluster.Require("connections", () => _deployment.Hosts.All(static host => host.Process!.Running?.Peers.ActivePeers == 2));
        survivor.IsolateFor(60 * Scheduler.Second);
        _cluster.Require("divergence", () => others.All(other => other.Facts.Log.Contradicts(survivor.Facts.Log)));

        Host leader = others.Single(Leads);
        leader.Process!.Running!.Peers.CloseStreams(survivor);
        survivor.Process!.Running!.Peers.CloseStreams(leader);
        survivor.Reconnect();
        _cluster.Require("withdrawal", () => survivor.Process is { IsWithdrawn: true });

        Assert.All(others, static other => Assert.NotNull(other.Process!.Serving));
    }

    [Fact]
    [Trait("Category", "CI")]
    public void A_member_joins_its_serving_quorum_although_the_archive_has_writes_that_they_lack()
    {
        Array.ForEach(_deployment.Hosts, static host => host.Flags = host.Flags with { Archive = new("/archive", "") });
        _deployment.Found();
        _cluster.Require("lineage", () => _deployment.Hosts.All(static host => host.Process!.Serving!.ArchiveWriter!.Lineage is not null));
        Host absent = _cluster.Hosts[0];
        Host[] others = _deployment.Hosts[1..];
        absent.HoldDown();
        _cluster.Require("leader", () => others.Any(Leads));
        RollBack(10 * Scheduler.Second, others);
        Assert.Contains(_cluster.Archive.Keys, name =>
            LogChunkName.TryParse(Path.GetFileName(name), out LogChunkName piece) && others.All(other => piece.Last.Value > other.Facts.Log.Last));

        // Without the archive, they serve despite its later entries, and leave no trace of that there.
        Array.ForEach(others, static host => host.Flags = host.Flags with { Archive = new("", "") });
        Array.ForEach(others, static host => host.Start());
        _deployment.Write(10 * Scheduler.Second);
        absent.Start();
        _deployment.Write(RepairOperator.ProofTime);

        Assert.Equal(0, _cluster.Counts.Of(VolumePath.BehindArchive));
        Assert.Contains(absent, _deployment.Ready());
    }

    [Fact]
    public void A_late_join_request_does_not_remove_the_learner_that_has_started_since()
    {
        (Host joiner, MemberId id) = StartIsolatedLearner();
        HostProcess peer = _cluster.Hosts[0].Process!;
        var late = new ReplacementRequest(MemberId.None, [joiner.Url], HasBegun: true, Pending: MemberId.None);
        Task? response = null;
        peer.Do(() => response = peer.Services.ReplaceAsync(late, CancellationToken.None).AsTask());
        _cluster.Require("response", () => response!.IsCompleted);

        Assert.True(_deployment.BecomesHealthy());
        Assert.Equal(id, joiner.Process!.Serving!.MemberId);
    }

    [Fact]
    public void A_learner_that_loses_its_volume_right_after_its_start_joins_with_a_new_ID()
    {
        (Host joiner, MemberId id) = StartIsolatedLearner();
        joiner.Wipe();

        Assert.True(_deployment.BecomesHealthy());
        Assert.NotEqual(id, joiner.Process!.Serving!.MemberId);
    }

    /// <summary>Adds a fourth machine. Its peers have recorded its start, but it has neither connected nor published its URLs.</summary>
    private (Host Joiner, MemberId Id) StartIsolatedLearner()
    {
        Assert.True(_cluster.Flags.AutoBootstrap);
        _deployment.Found();
        _deployment.TryGrow(4);
        Host joiner = _cluster.Hosts[3];
        long deadline = _cluster.Scheduler.Now + (60 * Scheduler.Second);
        while (joiner.Process!.Running is null)
            Assert.True(_cluster.Scheduler.RunNext(deadline));

        joiner.IsolateFor(60 * Scheduler.Second);
        MemberId id = joiner.Process.Running.Member.MemberId;
        Assert.True(_cluster.Hosts[0].Process!.Dependencies.Starts.Knows(id));
        return (joiner, id);
    }

    private static bool Leads(Host host) => host.Process!.Running!.Raft.Role == RaftRole.Leader;

    /// <summary>Leaves the machines down, with volumes that lack the writes of that duration.</summary>
    private void RollBack(long duration, Host[] hosts)
    {
        (SimDisk Disk, VolumeFacts Facts)[] images = Array.ConvertAll(hosts, static host => host.TakeImage());
        _deployment.Write(duration);
        _cluster.HasMistake = true;
        foreach ((Host host, (SimDisk disk, VolumeFacts facts)) in hosts.Zip(images))
        {
            host.HoldDown();
            host.Mount(disk, facts with { IsRolledBack = true });
        }
    }
}
