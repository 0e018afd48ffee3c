using Etcd.Client;
using Etcd.Client.Tests.Suites;

namespace Etcd.VirtualTime.Tests.Rollbacks;

/// <summary>
/// Goal: a rollback gives exactly the earlier keys and moves no lock. Method: <see cref="RollbackModel"/>, with compactions and restarts.
/// Etcd.Cluster.Tests runs it on a cluster whose members are killed.
/// </summary>
public sealed class RollbackModelTests() : ModelSuite(RunAsync, quickSeeds: 6, new() { [Effective] = 7000 })
{
    private const string Effective = "rollbacks that changed keys";

    private static async Task<ModelRun> RunAsync(int seed)
    {
        await using World world = await World.StartAsync(seed);
        world.Clock.Link = Link.Of(seed);
        VirtualMember member = (await world.StartClusterAsync(1, static options => options with { SnapshotCount = 100 }))[0];
        await using EtcdClient client = world.Clock.NewClient(member.Url);
        Random random = world.Random;
        var model = new RollbackModel(client, random, world.Clock);
        await model.BeginAsync();
        int rounds = seed % 4 == 3 ? 60 : 10;
        for (int round = 0; round < rounds; round++)
        {
            await world.PassAsync(TimeSpan.FromSeconds(random.Next(4)));
            await model.WriteAsync();
            if (random.Next(20) == 0)
                await model.CompactAsync();
            if (random.Next(20) == 0)
            {
                await member.KillAsync();
                await member.StartAsync();
            }

            await world.PassAsync(TimeSpan.FromSeconds(random.Next(3)));
            await model.RollBackAsync();
        }

        return new(world.Trace, new Dictionary<string, int> { [Effective] = model.Rollbacks });
    }
}
