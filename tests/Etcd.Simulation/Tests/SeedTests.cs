using System.Globalization;
using Etcd.Simulation.Runs;

namespace Etcd.Simulation.Tests;

/// <summary>
/// Goal: no fault leads to a violation. Method: whole clusters of real members in the simulator, each run drawn from its seed. This is a sample plus
/// the seeds that once found a bug; long runs use the command line (docs/internals/simulator.md). ETCD_SIM_FROM=n starts the sample elsewhere.
/// </summary>
public sealed class SeedTests
{
    private const int SeedsPerTest = 10;

    public static TheoryData<ulong> Samples => [.. Enumerable.Range(0, 10).Select(static i => First + (ulong)(i * SeedsPerTest))];

    public static TheoryData<ulong, string> Regressions => RegressionSeeds.All;

    /// <summary>The first seed of the sample.</summary>
    internal static ulong First =>
        Environment.GetEnvironmentVariable("ETCD_SIM_FROM") is { } from ? ulong.Parse(from, CultureInfo.InvariantCulture) : 1;

    [Theory]
    [MemberData(nameof(Samples))]
    public void Nothing_forbidden_happens(ulong from)
    {
        for (ulong seed = from; seed < from + SeedsPerTest; seed++)
        {
            RunResult result = new Simulator(seed).Run();
            Assert.True(result.Failure is null, result.Failure is null ? null : result.FailureLine());
        }
    }

    [Theory]
    [MemberData(nameof(Regressions))]
    public void Seeds_that_found_something_find_nothing_any_more(ulong seed, string what)
    {
        RunResult result = new Simulator(seed, change: static options => options.WithFirstLoad).Run();
        Assert.True(result.Failure is null, result.Failure is null ? null : $"{what}: {result.FailureLine()}");
    }

    [Theory]
    [InlineData(3)]
    [InlineData(6)]
    [InlineData(77)]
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
}
