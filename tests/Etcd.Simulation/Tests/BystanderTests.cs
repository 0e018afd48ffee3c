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
    [InlineData(100991)] // A copy and its original write to one timeline, and no leader lives to notice.
    [InlineData(101182)] // The same, with a full state of the copy's after the conflict.
    [InlineData(101757)] // Production's archive is copied into one that a copy has begun.
    [Trait("Category", "CI")]
    public void A_rare_sequence_harms_no_bystander(int seed) => Run(seed);

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("overlook-archive-writer", "archive")]
    [InlineData("yield-to-drill", "serving")]
    [InlineData("serve-without-alert", "alert")]
    [InlineData("restore-without-asking", "restore")]
    [InlineData("yield-to-stranger", "innocent")]
    [InlineData("replace-restored", "replaced")]
    public void A_mutation_breaks_its_rule(string mutation, string rule) => Assert.NotNull(SimulatorCommands.Find(mutation, rule));

    private static void Run(int seed) => new Simulator((ulong)seed, mutation: new BystanderMutation()).Run();
}
