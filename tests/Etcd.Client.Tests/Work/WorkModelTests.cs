using System.Globalization;

namespace Etcd.Client.Tests.Work;

/// <summary>
/// Goal: under any faults, no two owners pass the fence, every partition is owned again within a bound, and no occurrence is claimed twice unless a
/// restore has rewound its claim. Method: seeded runs of <see cref="WorkModel"/>. The seed fixes the faults, but not the order of threads.
/// ETCD_WORK_SEED and ETCD_WORK_SEEDS select the seeds of the long test.
/// </summary>
public sealed class WorkModelTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public Task Partitions_and_occurrences_stay_exclusive_under_faults(int seed) => WorkModel.RunAsync(seed);

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_thousand_seeded_runs_keep_the_invariants()
    {
        (int first, int runs) = (Variable("ETCD_WORK_SEED", 0), Variable("ETCD_WORK_SEEDS", 1000));
        var totals = new SortedDictionary<string, int>(StringComparer.Ordinal);
        var options = new ParallelOptions { MaxDegreeOfParallelism = 8, CancellationToken = TestContext.Current.CancellationToken };
        await Parallel.ForAsync(first, first + runs, options, async (seed, _) =>
        {
            IReadOnlyDictionary<string, int> counts = await WorkModel.RunAsync(seed);
            lock (totals)
            {
                foreach ((string what, int count) in counts)
                    totals[what] = totals.GetValueOrDefault(what) + count;
            }
        });

        output.WriteLine(string.Join(", ", totals.Select(static total => $"{total.Key}: {total.Value}")));
        Assert.True(totals["occurrences"] > runs && totals["refused by the fence"] > 0);

        static int Variable(string name, int otherwise) =>
            Environment.GetEnvironmentVariable(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : otherwise;
    }
}
