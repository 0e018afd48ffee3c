using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Members;

namespace Etcd.Client.Tests;

/// <summary>
/// Goal: a rollback gives exactly the earlier keys and moves no lock. Method: seeded runs of <see cref="RollbackModel"/>, each on a new member
/// with a fake clock. tests/Etcd.Interop.Tests runs the model on a cluster whose members are killed.
/// </summary>
public sealed class RollbackModelTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task After_a_rollback_to_any_revision_or_second_the_keys_are_those_of_a_model(int seed) =>
        Assert.True(await RunAsync(seed, rounds: 60) > 20);

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_thousand_seeded_runs_match_the_model()
    {
        const int Runs = 1000;
        const int Rounds = 10;
        int effective = 0;
        var options = new ParallelOptions { MaxDegreeOfParallelism = 8, CancellationToken = TestContext.Current.CancellationToken };
        await Parallel.ForAsync(0, Runs, options, async (seed, _) =>
        {
            Exception? failure = await Record.ExceptionAsync(async () => Interlocked.Add(ref effective, await RunAsync(seed, Rounds)));
            Assert.True(failure is null, $"seed {seed}: {failure}");
        });

        output.WriteLine($"{effective} of {Runs * Rounds} rollbacks changed keys");
        Assert.True(effective > Runs * Rounds / 3);
    }

    /// <returns>How many rollbacks changed keys.</returns>
    private static async Task<int> RunAsync(int seed, int rounds)
    {
        var clock = new FakeTimeProvider(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
        await using InProcessMember member = await InProcessMember.StartAsync(configure: options => options with { SnapshotCount = 100 }, clock: clock);
        await using var client = new EtcdClient(member.Url);
        var random = new Random(seed);
        var model = new RollbackModel(client, random, clock);
        await model.BeginAsync();
        for (int round = 0; round < rounds; round++)
        {
            clock.Advance(TimeSpan.FromSeconds(random.Next(4)));
            await model.WriteAsync();
            if (random.Next(20) == 0)
                await model.CompactAsync();
            if (random.Next(20) == 0)
            {
                await member.StopAsync();
                await member.StartAgainAsync();
            }

            clock.Advance(TimeSpan.FromSeconds(random.Next(3)));
            await model.RollBackAsync();
        }

        return model.Rollbacks;
    }
}
