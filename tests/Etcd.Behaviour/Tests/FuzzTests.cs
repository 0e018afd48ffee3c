using Etcd.Behaviour.Fuzz;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Behaviour.Tests;

/// <summary>
/// Goal: whatever is asked in whatever order, the answers are etcd's. Method: sequences drawn from seeds go to both servers. This is a
/// sample; the long runs are made by the command line: dotnet run --project tests/Etcd.Behaviour -- --from 1 --count 5000.
/// </summary>
[Needs("etcd")]
[Trait("Category", "Random")]
public sealed class FuzzTests
{
    private const int Sequences = 25;

    private static readonly PairKind Kind = new(IsThree: false, IsTight: false);

    [Fact]
    public async Task Random_request_sequences_get_the_same_responses_as_from_etcd()
    {
        await using Pair pair = await Pair.StartAsync(Kind, TestContext.Current.CancellationToken);
        await Seeded.EachAsync(Sequences, seed => CheckAsync(pair, (ulong)seed));
    }

    private static async Task CheckAsync(Pair pair, ulong seed)
    {
        Verdict verdict = await pair.RunAsync(new SequenceGenerator(seed).Draw(), TestContext.Current.CancellationToken);
        if (verdict.IsDifferent)
        {
            verdict = await pair.ShrinkAsync(verdict, TestContext.Current.CancellationToken);
            Assert.Fail($"{FuzzCommands.Again(seed, Kind)}\n{verdict.Report()}");
        }
    }
}
