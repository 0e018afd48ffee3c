using Etcd.Simulation.Runs;
using Etcd.TestKit;

namespace Etcd.Simulation.Tests;

/// <summary>
/// Goal: no fault leads to a violation. Method: whole clusters of real members in the simulator, each run drawn from its seed. This is a sample plus
/// the seeds that once found a bug; long runs use the command line (docs/internals/simulator.md).
/// </summary>
public sealed class SeedTests
{
    public static TheoryData<ulong, string> Regressions => RegressionSeeds.All;

    [Fact]
    [Trait("Category", "Random")]
    public void A_few_seeds_break_no_rule() => Seeded.Each(4, Run);

    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "CI")]
    public void A_hundred_seeds_break_no_rule() => Seeded.Each(100, Run);

    [Theory]
    [MemberData(nameof(Regressions))]
    [Trait("Category", "CI")]
    public void Regression_seeds_pass(ulong seed, string what)
    {
        TestContext.Current.TestOutputHelper?.WriteLine(what);
        new Simulator(seed, change: static options => options.WithFirstLoad).Run();
    }

    [Theory]
    [InlineData(3)]
    [InlineData(6)]
    [InlineData(77)]
    [Trait("Category", "CI")]
    public void A_seed_gives_the_same_run_again(ulong seed)
    {
        var first = new StringWriter();
        var second = new StringWriter();
        RunResult one = new Simulator(seed, first).Run();
        RunResult two = new Simulator(seed, second).Run();
        Assert.Equal(one.TraceHash, two.TraceHash);
        Assert.Equal(one.Counts, two.Counts);
        Assert.Equal(first.ToString(), second.ToString());

        // Writing the trace as text must not change the run.
        Assert.Equal(one.TraceHash, new Simulator(seed).Run().TraceHash);
    }

    private static void Run(int seed) => new Simulator((ulong)seed).Run();
}
