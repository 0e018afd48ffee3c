using Etcd.Simulation.Mutations;
using Etcd.Simulation.Runs;

namespace Etcd.Simulation.Tests;

/// <summary>Goal: the simulator finds what it is to find. Method: members that are wrong in one way each. The command line's --mutations shows the seeds.</summary>
public sealed class MutationTests
{
    public static TheoryData<string> Names => [.. AllMutations.ByName.Keys];

    [Fact]
    [Trait("Category", "CI")]
    public void A_renewal_that_an_earlier_round_confirms_breaks_the_rule_for_leases() =>
        Assert.NotNull(SimulatorCommands.Find("renew-with-earlier-round", "lease"));

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Names))]
    public void A_mutation_is_found(string name) => Assert.NotNull(SimulatorCommands.Find(name));
}
