using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Members;
using Google.Protobuf;

namespace Etcd.Simulation.Tests;

/// <summary>Goal: clients hardly notice a killed leader, and false alarms stay cheap. Method: whole members in simulated time.</summary>
public sealed class FastElectionTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Each_of_many_killed_leaders_is_replaced_within_a_heartbeat_interval(int members)
    {
        Scenario scenario = Start(members);
        for (int i = 0; i < 25; i++)
        {
            Machine leader = scenario.Leader();
            scenario.Put(leader, "k", "in flight");
            scenario.Run(i % 3);
            leader.HoldDown();
            Assert.InRange(MillisecondsToReplace(scenario, leader), 0, 100);
            leader.Release();
            scenario.PutAndWait(scenario.Leader());
            scenario.Converge();
        }
    }

    [Fact]
    public void A_power_failure_takes_an_election_timeout()
    {
        Scenario scenario = Start(3);
        Machine leader = scenario.Leader();
        leader.PowerFailure();
        leader.HoldDown();
        Assert.InRange(MillisecondsToReplace(scenario, leader), 800, 5000);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "CI")]
    public void Reads_and_lease_calls_resume_right_after_the_election(bool hangs)
    {
        Scenario scenario = Start(3);
        Machine leader = scenario.Leader();
        var grant = RaftCommand.Create(RaftCommandKind.LeaseGrant, new LeaseGrantRequest { ID = 7, TTL = 60 }.ToByteArray());
        leader.Do(leader.SimMemberProcess!, () => _ = leader.SimMemberProcess!.Node.ProposeAsync(grant));
        scenario.Run(200);
        if (hangs)
            leader.Pause(60 * Scheduler.Second);
        else
            leader.HoldDown();

        List<Task> calls = [];
        foreach (SimMemberProcess simMemberProcess in scenario.Up.Where(m => m != leader).Select(static m => m.SimMemberProcess!))
        {
            simMemberProcess.Machine.Do(simMemberProcess, () => calls.AddRange(
                simMemberProcess.Node.LinearizeAsync(CancellationToken.None).AsTask(),
                simMemberProcess.Api.RenewAsync(new LeaseId(7)),
                simMemberProcess.Api.Member.Api.LeaseRenewals.TimeToLiveAsync(new LeaseId(7), withKeys: false, CancellationToken.None)));
        }

        scenario.Leader(leader);
        scenario.RunUntil("all responses", () => calls.Count(static call => call.IsCompletedSuccessfully) == 6, milliseconds: 120);
    }

    [Fact]
    public void Clients_learn_of_a_lost_leader_only_after_an_election_timeout()
    {
        Scenario scenario = Start(3);
        Machine leader = scenario.Leader();
        scenario.Up.First(m => m != leader).HoldDown();
        leader.HoldDown();
        SimMemberProcess last = scenario.Up.Single().SimMemberProcess!;
        CancellationToken streams = last.Api.Member.LeaderLost;
        scenario.Run(800);
        Assert.Equal((MemberId.None, leader.Id, 1), (last.Raft.Leader, last.Api.Member.Leader, last.Node.Metrics.FastElections.Value));
        scenario.Run(300);
        Assert.True(last.Api.Member.Leader.IsNone);
        scenario.Run(2500);
        Assert.Null(last.Node.Outage);
        Assert.False(streams.IsCancellationRequested);
    }

    [Fact]
    [Trait("Category", "CI")]
    public void False_alarms_of_a_majority_are_rate_limited()
    {
        Scenario scenario = Start(3);
        Assert.InRange(ElectionsAfterFalseAlarms(scenario, 20), 3, 9);
        Assert.Equal(0, ElectionsAfterFalseAlarms(scenario, 5));
        scenario.Run(60_000);
        Assert.Equal(1, ElectionsAfterFalseAlarms(scenario, 1));
    }

    private static Scenario Start(int members)
    {
        var scenario = new Scenario(1, new SwarmOptions { Members = members, DownMsMax = 100 });
        scenario.PutAndWait(scenario.Leader());
        scenario.Converge();
        return scenario;
    }

    private static long MillisecondsToReplace(Scenario scenario, Machine leader)
    {
        long began = scenario.Cluster.Scheduler.Now;
        scenario.Leader(leader);
        return (scenario.Cluster.Scheduler.Now - began) / Scheduler.Millisecond;
    }

    private static long ElectionsAfterFalseAlarms(Scenario scenario, int alarms)
    {
        long before = scenario.Cluster.Consensus.Elections;
        for (int i = 0; i < alarms; i++)
        {
            Machine leader = scenario.Leader();
            scenario.Cluster.Machines.ForEach(machine => Refusals.Report(machine, leader));
            scenario.Run(310);
        }

        return scenario.Cluster.Consensus.Elections - before;
    }
}
