using Etcd.Simulation.Mutations;
using Etcd.Simulation.Runs;
using Etcd.TestKit;

namespace Etcd.Simulation.Tests;

/// <summary>Goal: nothing that is done to a second deployment harms a healthy cluster. Method: seeds, and mutations that show that it could.</summary>
public sealed class BystanderTests
{
    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "CI")]
    public void A_few_seeds_harm_no_bystander() => Seeded.Each(8, Run);

    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "Slow")]
    public void Two_thousand_seeds_harm_no_bystander() => Seeded.Each(2000, Run, Environment.ProcessorCount);

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("overlook-archive-writer", "archive")]
    [InlineData("yield-to-stranger", "innocent")]
    [InlineData("replace-restored", "replaced")]
    public void A_mutation_breaks_its_rule(string mutation, string rule) => Assert.NotNull(SimulatorCommands.Find(mutation, rule));

    private static void Run(int seed) => new Simulator((ulong)seed, mutation: new BystanderMutation()).Run();
}
