using Etcd.TestKit;

namespace Etcd.VirtualTime.Tests;

/// <summary>What a model's run has done.</summary>
/// <param name="Trace">See <see cref="World.Trace"/>.</param>
/// <param name="Counts">How often each thing happened.</param>
public sealed record ModelRun(long Trace, IReadOnlyDictionary<string, int> Counts);

/// <summary>Runs a model, which throws if an invariant breaks.</summary>
/// <param name="run">Runs one seed.</param>
/// <param name="quickSeeds">How many the default suite tries.</param>
/// <param name="least">What a thousand seeds must reach at least, so that the model cannot pass by doing nothing.</param>
[Trait("Category", "Random")]
public abstract class ModelSuite(Func<int, Task<ModelRun>> run, int quickSeeds, Dictionary<string, int> least)
{
    [Fact]
    [Trait("Category", "CI")]
    public Task A_few_seeds_keep_the_invariants() => RunAsync(quickSeeds, checksReach: Seeded.First == 1);

    [Fact]
    [Trait("Category", "CI")]
    public Task A_seed_replays_every_message() => Seeded.EachAsync(1, async seed => Assert.Equal((await run(seed)).Trace, (await run(seed)).Trace));

    [Fact]
    [Trait("Category", "Slow")]
    public Task A_thousand_seeds_keep_the_invariants() => RunAsync(1000, checksReach: true);

    private async Task RunAsync(int seeds, bool checksReach)
    {
        var totals = new SortedDictionary<string, int>(StringComparer.Ordinal);
        long traces = 0;
        await Seeded.EachAsync(seeds, async seed =>
        {
            ModelRun result = await run(seed);
            traces ^= result.Trace;
            foreach ((string what, int count) in result.Counts)
                totals[what] = totals.GetValueOrDefault(what) + count;
        });

        TestContext.Current.TestOutputHelper!.WriteLine($"trace {traces:x}\n{string.Join('\n', totals)}");
        if (checksReach && !Seeded.IsReplay)
            Assert.All(least, needed => Assert.InRange(totals.GetValueOrDefault(needed.Key), needed.Value * seeds / 1000, int.MaxValue));
    }
}
