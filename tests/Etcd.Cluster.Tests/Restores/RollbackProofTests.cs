using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.Restores;

/// <summary>
/// Goal: after a rollback to any revision and any second the keys are exactly those of a model, 1000 times. Method: a cluster of three, of which one
/// after the other is killed while clients write.
/// </summary>
[Collection(ClusterQueues.Main)]
[Trait("Category", "Random")]
public sealed class RollbackProofTests
{
    private const int KillEvery = 20;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public Task Rollback_matches_the_model_under_kills() => Seeded.EachAsync(1, seed => RunAsync(60, seed));

    [Fact]
    [Trait("Category", "Slow")]
    public Task Rollback_matches_the_model_a_thousand_times() => Seeded.EachAsync(1, seed => RunAsync(1000, seed));

    private static async Task RunAsync(int rounds, int seed)
    {
        var random = new Random(seed);
        await using var cluster = ServerCluster.Create(ServerProgram.Ours, MemberAddresses.OnLoopback(3), "--unsafe-no-fsync", "--snapshot-count=500");
        await cluster.StartAsync(Token);
        await using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [.. cluster.Members.Select(m => m.Addresses.ClientUrl)],
            Timeout = Patience,
        });
        var model = new RollbackModel(client, random, TimeProvider.System);
        await model.BeginAsync();
        for (int round = 1; round <= rounds; round++)
        {
            ClusterMember? killed = round % KillEvery == 0 ? cluster.Members[random.Next(3)] : null;
            Task writes = model.WriteAsync();
            if (killed is not null)
                await killed.KillAsync(Token);
            await writes;
            if (random.Next(50) == 0)
                await model.CompactAsync();
            // With a member less, too.
            await model.RollBackAsync();
            if (killed is not null)
                await cluster.StartAsync(Token);
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"{model.Rollbacks} of {rounds} rollbacks changed keys");
        Assert.True(model.Rollbacks > rounds / 2);
    }
}
