using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Runs;

namespace Etcd.Simulation.Tests;

/// <summary>
/// Shows that rules which no single mutation breaks can be violated. Rules of a single checker are in <see cref="ConsensusRuleTests"/> and
/// <see cref="HistoryRuleTests"/>.
/// </summary>
public sealed class CheckerTests
{
    private static readonly MemberId Member = new(1);

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void Overlapping_membership_changes_are_detected(ulong commit, bool isRight)
    {
        var state = new HardState(new Term(1), MemberId.None, new LogIndex(commit));
        Entry[] entries =
        [
            new(new Term(1), new LogIndex(2), EntryType.ConfChange, new byte[] { 1 }),
            new(new Term(1), new LogIndex(3), EntryType.Normal, default),
            new(new Term(1), new LogIndex(4), EntryType.ConfChange, new byte[] { 2 }),
        ];
        Entry[] all = [new(new Term(1), new LogIndex(1), EntryType.ConfChange, new byte[] { 0 }), .. entries];
        var checker = new ConsensusChecker { FirstEntries = 1 };
        checker.OnBegin(Member, state with { Commit = new LogIndex(1) }, [all[0]]);
        checker.OnAppend(Member, state, entries);
        checker.OnSynced(Member);
        Exception? found = Record.Exception(() => checker.OnRecovered(Member, state, default, default, all));
        Assert.Equal(isRight ? null : "one change at a time", (found as SimulationFailure)?.Checker);
        Assert.Equal(isRight, found is null);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Work_on_the_thread_pool_is_detected(bool failsLater)
    {
        var simulator = new Simulator(1);
        simulator.Cluster.Scheduler.At(0, static () => _ = Task.Run(static () => { }));
        if (failsLater)
            simulator.Cluster.Scheduler.At(1, static () => throw new SimulationFailure("progress", "none"));

        Assert.Equal("thread pool", Assert.Throws<SimulationFailure>(() => simulator.Run()).Checker);
    }

    [Fact]
    public void A_failure_in_a_task_that_nobody_awaits_ends_the_run_and_names_its_seed()
    {
        var simulator = new Simulator(7);
        simulator.Cluster.Scheduler.Observe(Task.FromException(new InvalidOperationException()));
        Assert.EndsWith("--seed 7 --trace", Assert.Throws<SimulationFailure>(() => simulator.Run()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_cluster_that_cannot_talk_makes_no_progress() => Assert.Equal("progress", FailureWith(static _ => false));

    [Fact]
    public void A_member_that_is_not_heard_does_not_converge()
    {
        var deaf = new MemberId(0x1111);
        Assert.Equal("convergence", FailureWith(message => message.To != deaf && message.From != deaf));
    }

    [Fact]
    public void A_state_that_differs_is_detected()
    {
        var run = new Scenario(1);
        run.PutAndWait(run.Leader());
        run.Converge();
        run.Up.First().SimMemberProcess!.Leases.Grant(new LeaseId(5), 100);
        Assert.Equal("final state", Assert.Throws<SimulationFailure>(run.Converge).Checker);
    }

    private static string FailureWith(Func<Message, bool> passes)
    {
        var run = new Simulator(1, change: static _ => new SwarmOptions { FaultSeconds = 2 });
        run.Cluster.Network.Filter = passes;
        return Assert.Throws<SimulationFailure>(() => run.Run()).Checker;
    }
}
