using System.Globalization;
using Xunit;
using Xunit.Sdk;

namespace Etcd.TestKit;

/// <summary>
/// The seeds of all random tests. They begin at ETCD_TEST_SEED, or else at 1, so a run repeats unless that is set. ETCD_TEST_SEEDS overrides how
/// many each test tries.
/// </summary>
public static class Seeded
{
    public static int First { get; } = Variable("ETCD_TEST_SEED") ?? 1;

    /// <summary>Whether the number of seeds is overridden. Then a test cannot require that its seeds together reach every case.</summary>
    public static bool IsReplay => Count is not null;

    private static int? Count { get; } = Variable("ETCD_TEST_SEEDS");

    /// <summary>A generator for a test that runs once.</summary>
    /// <param name="offset">Tells the generators of one test apart.</param>
    public static Random NewRandom(int offset = 0) => new(First + offset);

    /// <summary>Runs the test for each seed. The first failure ends it, and names the command that replays that seed.</summary>
    public static void Each(int count, Action<int> test, int parallel = 1) => EachAsync(count, seed =>
    {
        test(seed);
        return Task.CompletedTask;
    }, parallel).GetAwaiter().GetResult();

    /// <inheritdoc cref="Each"/>
    public static void EachRandom(int count, Action<Random> test) => Each(count, seed => test(new Random(seed)));

    /// <inheritdoc cref="Each"/>
    public static async Task EachAsync(int count, Func<int, Task> test, int parallel = 1)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        IEnumerable<int> seeds = Enumerable.Range(First, Count ?? count);
        if (parallel > 1)
        {
            await Parallel.ForEachAsync(seeds, new ParallelOptions { MaxDegreeOfParallelism = parallel }, (seed, _) => RunAsync(seed));
            return;
        }

        foreach (int seed in seeds)
            await RunAsync(seed);

        async ValueTask RunAsync(int seed)
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                await test(seed);
            }
            catch (Exception e) when (e is not SkipException && !(e is OperationCanceledException && cancellation.IsCancellationRequested))
            {
                throw new XunitException($"Seed {seed} failed. Replay it with:\n{ReplayCommand(seed)}", e);
            }
        }
    }

    private static string ReplayCommand(int seed)
    {
        ITestContext test = TestContext.Current;
        return $"ETCD_TEST_SEED={seed} ETCD_TEST_SEEDS=1 dotnet test tests/{Path.GetFileNameWithoutExtension(test.TestAssembly?.AssemblyPath)} "
            + $"-p:RunSettingsFilePath= --filter FullyQualifiedName={test.TestCase?.TestClassName}.{test.TestCase?.TestMethodName}";
    }

    private static int? Variable(string name) => Environment.GetEnvironmentVariable(name) switch
    {
        null or "" => null,
        var text when int.TryParse(text, CultureInfo.InvariantCulture, out int value) && value is >= 1 and <= 1_000_000_000 => value,
        var text => throw new InvalidOperationException($"{name} must be a number from 1 to 1000000000, not '{text}'."),
    };
}
