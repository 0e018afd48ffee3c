using System.Collections.Concurrent;
using System.Globalization;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Grpc.Core;

namespace Etcd.Interop.Tests.Migration;

/// <summary>
/// Goal: a cluster of etcd 3.5.16 becomes one of this server by swapping the program, member by member, while clients write. Method: each member is
/// ended and this server started on its folder with its flags; all acknowledged writes must be there, and all members be equal, by HashKV too.
/// ETCD_PROOF=full writes 20,000 keys.
/// </summary>
[Collection(ClusterQueues.Main)]
[Needs("etcd")]
public sealed class RollingTakeOverTests
{
    private const int Writers = 20;
    private static readonly int Keys = Environment.GetEnvironmentVariable("ETCD_PROOF") == "full" ? 20_000 : 3000;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_cluster_of_etcd_becomes_one_of_ours_member_by_member_under_load()
    {
        await using var cluster = ServerCluster.Create(ServerProgram.Real, MemberAddresses.OnLoopback(3), "--unsafe-no-fsync", "--snapshot-count", "500");
        await cluster.StartAsync(Token);
        var acknowledged = new ConcurrentDictionary<string, string>();
        int wanted = Keys / 4;
        var client = new ClusterClient(cluster.Members);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task[] writers = [.. Enumerable.Range(0, Writers).Select(writer => WriteAsync(client, writer, acknowledged, end.Token))];
        foreach (ClusterMember member in cluster.Members)
        {
            // The next one goes when the others have a part of the writes without it.
            await cluster.WaitUntilAsync("writes", () => Task.FromResult(acknowledged.Count >= wanted), Token);
            wanted += Keys / 4;
            await (member == cluster.Members[0] ? member.KillAsync(Token) : member.TerminateAsync(Token));
            member.Program = ServerProgram.Ours;
            await member.StartAsync(Token);
            // It has compared its HashKV with the others' before.
            await member.Process.WaitForLineAsync("ready to serve client requests", Token);
            Assert.Contains(member.Process.Lines, l => l.Contains("took over the data of etcd", StringComparison.Ordinal));
            Assert.DoesNotContain(member.Process.Lines, l => l.Contains("different hash", StringComparison.Ordinal));
        }

        await cluster.WaitUntilAsync("writes", () => Task.FromResult(acknowledged.Count >= Keys), Token);
        await end.CancelAsync();
        await Task.WhenAll(writers);
        await MemberContents.RequireEqualAsync(cluster, Token);
        foreach (ClusterMember member in cluster.Members)
        {
            var found = (await MemberContents.KeysAsync(member, Token)).ToDictionary(k => k.Key.ToStringUtf8(), k => k.Value.ToStringUtf8());
            Assert.All(acknowledged, put => Assert.True(found.TryGetValue(put.Key, out string? value) && value == put.Value, $"{member.Name} has lost {put.Key}"));
        }

        // Nobody said which version to claim: the cluster's follows when the last member of etcd is gone.
        using var http = new HttpClient();
        await cluster.WaitUntilAsync("the cluster's version", async () =>
            (await http.GetStringAsync(cluster.Members[0].Addresses.ClientUrl + "/version", Token)).Contains("\"etcdcluster\":\"3.7.0\"", StringComparison.Ordinal), Token);
    }

    private static async Task WriteAsync(ClusterClient client, int writer, ConcurrentDictionary<string, string> acknowledged, CancellationToken cancellation)
    {
        try
        {
            for (int i = 0; ; i++)
            {
                string number = i.ToString(CultureInfo.InvariantCulture);
                string key = $"{writer}/{number}";
                await client.PutAsync(key, number, cancellation);
                acknowledged[key] = number;
            }
        }
        catch (Exception e) when (e is OperationCanceledException or RpcException && cancellation.IsCancellationRequested)
        {
            // There are enough.
        }
    }
}
