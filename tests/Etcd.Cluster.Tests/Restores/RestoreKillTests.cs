using Etcd.Protocol.Mvccpb;
using Etcd.Protocol.Restorepb;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Grpc.Core;

namespace Etcd.Cluster.Tests.Restores;

/// <summary>
/// Goal: a restore into the running cluster takes place on all members or on none, whoever dies meanwhile. Method: members are killed at random moments of
/// the preparation and of the switch. Afterwards all members have the old keys, or all the new ones. ETCD_PROOF=full makes it longer.
/// </summary>
[Collection(ClusterQueues.Main)]
[Trait("Category", "Random")]
public sealed class RestoreKillTests
{
    private const int Keys = 1000;

    private static readonly int Rounds = ProofSize.Of(3, 30);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public Task Live_restore_is_atomic_across_members_under_kills() => Seeded.EachAsync(1, async seed =>
    {
        var random = new Random(seed);
        await using ServerCluster cluster = await ServerCluster.StartAsync(ServerProgram.Ours, 3, Token);
        await PutAllAsync(cluster, "saved");
        // The Snapshot RPC returns what this member has applied, which may lack a put that another acknowledged.
        await MemberContents.RequireEqualAsync(cluster, Token);
        byte[] snapshot = await RestoreClient.SaveAsync(cluster.Members[0], Token);
        int restored = 0;
        for (int round = 0; round < Rounds; round++)
        {
            string present = "round " + round;
            await PutAllAsync(cluster, present);
            // The first ones are whole, and show how long they take.
            int killWithin = round == 0 ? 0 : 400;
            await KillDuringAsync(cluster, random, killWithin, member => RestoreClient.PrepareAsync(member, snapshot, Token));
            Assert.Equal(present, await OnlyValueAsync(cluster));

            PrepareResponse? prepared = null;
            await cluster.WaitUntilAsync("a preparation", async () =>
            {
                prepared = await TryAsync(() => RestoreClient.PrepareAsync(cluster.Members[random.Next(3)], snapshot, Token));
                return prepared is not null;
            }, Token);
            Assert.Equal(Keys, prepared!.Keys);
            await KillDuringAsync(cluster, random, killWithin / 10, member => RestoreClient.SwitchAsync(member, prepared.Id, Token));
            string now = await OnlyValueAsync(cluster);
            Assert.Contains(now, new[] { "saved", present });
            restored += now == "saved" ? 1 : 0;
        }

        Assert.True(restored > 0, "nothing was restored");
    });

    /// <summary>Asks one member for something, and kills one meanwhile, perhaps the same.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="random">Chooses the members and the moment.</param>
    /// <param name="millisecondsMax">When to kill at the latest; 0 for nobody.</param>
    /// <param name="ask">The request.</param>
    private static async Task KillDuringAsync<T>(ServerCluster cluster, Random random, int millisecondsMax, Func<ClusterMember, Task<T>> ask)
        where T : class
    {
        Task<T?> asked = TryAsync(() => ask(cluster.Members[random.Next(3)]));
        if (millisecondsMax > 0)
        {
            await Task.Delay(random.Next(millisecondsMax), Token);
            await cluster.Members[random.Next(3)].KillAsync(Token);
        }

        T? answer = await asked;
        Assert.True(answer is not null || millisecondsMax > 0, "the request failed, and nobody was killed");
        await cluster.StartAsync(Token);
    }

    private static async Task<T?> TryAsync<T>(Func<Task<T>> ask)
        where T : class
    {
        try
        {
            return await ask();
        }
        catch (RpcException e) when (e.IsUnavailable() || e.StatusCode is StatusCode.NotFound or StatusCode.DeadlineExceeded or StatusCode.Cancelled or StatusCode.Unknown)
        {
            return null;
        }
    }

    private static Task PutAllAsync(ServerCluster cluster, string value)
    {
        var client = new ClusterClient(cluster.Members);
        return Parallel.ForEachAsync(Enumerable.Range(0, Keys), Token, async (key, cancellation) => await client.PutAsync("k" + key, value, cancellation));
    }

    /// <summary>Requires that all members have the same, and all keys the same value.</summary>
    private static async Task<string> OnlyValueAsync(ServerCluster cluster)
    {
        await MemberContents.RequireEqualAsync(cluster, Token);
        IReadOnlyList<KeyValue> keys = await MemberContents.KeysAsync(cluster.Members[0], Token);
        Assert.Equal(Keys, keys.Count);
        return Assert.Single(keys.Select(static kv => kv.Value.ToStringUtf8()).Distinct());
    }
}
