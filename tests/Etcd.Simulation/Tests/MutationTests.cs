using Etcd.Simulation.Mutations;
using Etcd.Simulation.Runs;

namespace Etcd.Simulation.Tests;

/// <summary>Goal: the simulator finds what it is to find. Method: members that are wrong in one way each. The command line's --mutations shows the seeds.</summary>
public sealed class MutationTests
{
    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("answer-before-sync")]
    [InlineData("commit-old-term")]
    [InlineData("count-own-append-early")]
    [InlineData("depose-alone")]
    [InlineData("keep-leading")]
    [InlineData("forward-bound")]
    [InlineData("never-repeat")]
    [InlineData("old-rights")]
    [InlineData("overlook-inherited")]
    [InlineData("progress-first")]
    [InlineData("propose-when-idle")]
    [InlineData("read-unconfirmed")]
    [InlineData("refuse-committed")]
    [InlineData("trim-during-snapshot")]
    [InlineData("vote-after-loss")]
    [InlineData("vote-twice")]
    [InlineData("admit-any-history")]
    [InlineData("condemn-healthy")]
    [InlineData("forget-proof")]
    [InlineData("overlook-rollback")]
    [InlineData("start-copy")]
    [InlineData("unreadable-as-empty")]
    public void A_mutation_is_found(string name)
    {
        (RunResult? found, int seeds) = SimulatorCommands.Find(name, 1, SimulatorCommands.MutationSeeds);
        Assert.True(found is not null, $"{name} was not found in {seeds} seeds");
    }

    [Fact]
    public void Every_mutation_is_tested()
    {
        string[] tested = [.. typeof(MutationTests).GetMethod(nameof(A_mutation_is_found))!
            .GetCustomAttributes(typeof(InlineDataAttribute), false).Cast<InlineDataAttribute>().Select(static a => (string)a.Data[0]!)];
        Assert.Equal(AllMutations.ByName.Keys.Order(StringComparer.Ordinal), tested.Order(StringComparer.Ordinal));
    }
}
