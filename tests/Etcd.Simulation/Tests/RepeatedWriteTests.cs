using System.Collections.Concurrent;
using Etcd.Server.Raft;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Liveness;
using Etcd.Simulation.Members;
using Etcd.Simulation.Mutations;
using Etcd.Simulation.Runs;
using Etcd.TestKit;

namespace Etcd.Simulation.Tests;

/// <summary>Goal: writes that members or clients send again are applied once, and get their result. Method: runs with many elections.</summary>
public sealed class RepeatedWriteTests
{
    private static readonly SwarmOptions Elections = new()
    {
        FaultSeconds = 8,
        TransferRate = 4,
        NetMsMax = 50,
        SyncMsMax = 50,
        Reordering = 0.3,
        ThinkMsMax = 50,
    };

    [Fact]
    public void Clients_learn_every_outcome_while_members_keep_their_memory()
    {
        RunResult result = Run(1, Elections with { RetryingClients = 3, PartitionRate = 0.3, PauseRate = 0.3, CancelShare = 0.2 });
        Assert.Equal(0, result.Counts.Failover.Of(FailoverPath.Unknown));
        Assert.NotEqual(0, result.Counts.Failover.Of(FailoverPath.Joined));
    }

    [Fact]
    public void A_write_that_is_forwarded_to_a_frozen_leader_succeeds()
    {
        SwarmOptions options = new LastingFault(FaultKind.Pause) { HitsLeader = true, Seconds = 4 }.AddTo(new SwarmOptions());
        Run(1, options);
        Assert.Equal("serves", Assert.Throws<SimulationFailure>(() => Run(1, options, new NeverRepeat())).Checker);
    }

    [Fact]
    [Trait("Category", "CI")]
    public void A_write_that_exceeds_one_members_quota_has_the_same_result_on_all()
    {
        PathCounts<FailoverPath> sum = default;
        for (ulong seed = 1; sum.Of(FailoverPath.BeyondQuota) == 0; seed++)
        {
            Assert.True(seed <= 20, sum.ToString());
            RunResult result = Run(seed, Elections with { RetryingClients = 5, QuotaBytes = 30_000, ValueBytesMax = 600 });
            sum += result.Counts.Failover;
        }
    }

    /// <summary>Until it knows, it would refuse retryable writes as unsupported, and clients would fall back to plain ones.</summary>
    [Fact]
    public void A_restarted_follower_learns_of_the_extensions_from_the_leaders_first_append()
    {
        var scenario = new Scenario(1);
        scenario.Cluster.Network.Options = scenario.Cluster.Network.Options with { ReportsLoss = 0 };
        Machine leader = scenario.Leader();
        Machine follower = scenario.Up.First(machine => machine != leader);
        scenario.Run(500);
        scenario.Cluster.Network.Filter = message => message.To != follower.Id || message.Type == MessageType.App;
        follower.Kill();
        follower.Start();
        scenario.Put(leader, "k", "v");
        scenario.RunUntil("the follower knows its leader", () => follower.SimMemberProcess!.Raft.Leader == leader.Id);
        Assert.True(follower.SimMemberProcess!.Node.TakesRetryableWrites);
    }

    [Theory]
    [InlineData("forward-bound", 0, "at most once")]
    [InlineData("overlook-inherited", 5, "exactly once")]
    [Trait("Category", "CI")]
    public void A_duplicate_is_detected(string mutation, int retryingClients, string rule)
    {
        SimulationFailure failure = Assert.Throws<SimulationFailure>(() =>
        {
            for (ulong seed = 1; seed <= 50; seed++)
                Run(seed, Elections with { RetryingClients = retryingClients }, AllMutations.ByName[mutation]());
        });
        Assert.Equal(rule, failure.Checker);
    }

    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "Slow")]
    public void Drawn_runs_break_no_rule_and_reach_every_path()
    {
        ConcurrentBag<PathCounts<FailoverPath>> runs = [];
        Seeded.Each(500, seed => runs.Add(new Simulator((ulong)seed).Run().Counts.Failover), Environment.ProcessorCount);

        // Other seeds may miss a rare path. BeyondQuota takes about a thousand, so it has its own test.
        if (Seeded.First == 1 && !Seeded.IsReplay)
            Assert.All(Enum.GetValues<FailoverPath>().Except([FailoverPath.BeyondQuota]), path => Assert.Contains(runs, run => run.Of(path) > 0));
    }

    private static RunResult Run(ulong seed, SwarmOptions options, Mutation? mutation = null) =>
        new Simulator(seed, mutation: mutation, change: _ => options).Run();
}
