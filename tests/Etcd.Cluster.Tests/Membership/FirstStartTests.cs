using System.Net;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Cluster.Tests.Membership;

/// <summary>Goal: the members of a new cluster can be started in every way that works with etcd. Method: processes.</summary>
[Collection(ClusterQueues.Restarts)]
public sealed class FirstStartTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Orchestrators and scripts start the next member only when the last one answers.</summary>
    [Fact]
    public async Task Member_waiting_for_its_peers_responds_as_leaderless()
    {
        await using var cluster = ServerCluster.Create(
            ServerProgram.Tested, MemberAddresses.OnLoopback(2), "--unsafe-no-fsync", "--wait-cluster-ready-timeout=10ms");
        ClusterMember first = cluster.Members[0];
        using var http = new HttpClient { BaseAddress = new Uri(first.Addresses.ClientUrl) };
        await first.LaunchAsync();
        await first.Process.WaitUntilAsync("an answer", () => IsAliveAsync(http), Token);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/health?serializable=true", Token)).StatusCode);
        Assert.Contains("not_decided", await http.GetStringAsync("/version", Token), StringComparison.Ordinal);
        HttpResponseMessage health = await http.GetAsync("/health", Token);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, health.StatusCode);
        Assert.Equal("""{"health":"false","reason":"RAFT NO LEADER"}""", (await health.Content.ReadAsStringAsync(Token)).TrimEnd());
        var kv = new KV.KVClient(first.Channel);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k") };
        Assert.Equal(StatusCode.Unavailable, (await Assert.ThrowsAsync<RpcException>(async () => await kv.PutAsync(put, cancellationToken: Token))).StatusCode);

        await cluster.Members[1].LaunchAsync();
        await cluster.WaitForLeaderAsync(Token);
        await kv.PutAsync(put, cancellationToken: Token);
    }

    private static async ValueTask<bool> IsAliveAsync(HttpClient http)
    {
        try
        {
            return await http.GetStringAsync("/livez", Token) == "ok\n";
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
