using Etcd.Client;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Testing.Tests;

/// <summary>Goal: clients and peers see each fault as documented. Method: plain gRPC calls wherever the SDK would hide the fault.</summary>
public sealed class FaultTests
{
    private static readonly ByteString Key = ByteString.CopyFromUtf8("a");
    private static readonly RangeRequest LocalRead = new() { Key = Key, Serializable = true };

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static CallOptions Patient => new(deadline: DateTime.UtcNow.AddMinutes(1), cancellationToken: Cancel);

    [Fact]
    public async Task A_paused_leader_is_replaced_and_responds_only_when_resumed()
    {
        await using EtcdTestCluster etcd = await EtcdTestCluster.StartAsync(cancellationToken: Cancel);
        EtcdTestServer paused = await etcd.GetLeaderAsync(Cancel);
        using GrpcChannel open = GrpcChannel.ForAddress(paused.Url), fresh = GrpcChannel.ForAddress(paused.Url);
        await ReadLocallyAsync(open);

        paused.Pause();
        Task[] reads = [ReadLocallyAsync(open), ReadLocallyAsync(fresh)];
        await PutAsync(await etcd.GetLeaderAsync(Cancel));

        Assert.DoesNotContain(reads, read => read.IsCompleted);
        paused.Resume();
        await Task.WhenAll(reads);
        await AssertHasKeyAsync(paused);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_partitioned_leader_serves_stale_data_and_forwards_nothing_until_healed()
    {
        await using EtcdTestCluster etcd = await EtcdTestCluster.StartAsync(cancellationToken: Cancel);
        EtcdTestServer isolated = await etcd.GetLeaderAsync(Cancel);
        using var channel = GrpcChannel.ForAddress(isolated.Url);
        var leases = new Lease.LeaseClient(channel);
        long lease = (await leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 }, Patient)).ID;

        isolated.Partition();
        await PutAsync(await etcd.GetLeaderAsync(Cancel));

        // Renewals do not travel as Raft messages, and any peer would relay them.
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> renewal =
            leases.LeaseKeepAlive(Patient.WithDeadline(DateTime.UtcNow.AddSeconds(1)));
        await Assert.ThrowsAsync<RpcException>(async () =>
        {
            await renewal.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = lease }, Cancel);
            await renewal.ResponseStream.MoveNext(Cancel);
        });
        Assert.Empty((await ReadLocallyAsync(channel)).Kvs);
        isolated.Heal();
        await AssertHasKeyAsync(isolated);
    }

    [Fact]
    public async Task A_killed_server_breaks_its_calls_without_a_response_and_keeps_its_data()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Cancel);
        await PutAsync(etcd);
        using var channel = GrpcChannel.ForAddress(etcd.Url);
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Watch.WatchClient(channel).Watch(Patient);
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Key } }, Cancel);
        Assert.True(await watch.ResponseStream.MoveNext(Cancel));

        await etcd.KillAsync();

        RpcException broken = await Assert.ThrowsAsync<RpcException>(() => watch.ResponseStream.MoveNext(Cancel));
        Assert.IsAssignableFrom<IOException>(broken.Status.DebugException);
        Assert.Throws<InvalidOperationException>(etcd.Pause);
        await etcd.RestartAsync(Cancel);
        await AssertHasKeyAsync(etcd);
        Assert.Throws<InvalidOperationException>(etcd.Partition);
    }

    [Fact]
    public async Task Killing_the_leader_causes_a_fast_election()
    {
        await using EtcdTestCluster etcd = await EtcdTestCluster.StartAsync(cancellationToken: Cancel);
        using var http = new HttpClient();

        // On a busy machine, the election timeout may come first.
        for (int attempt = 0; attempt < 10; attempt++)
        {
            EtcdTestServer killed = await etcd.StopLeaderAsync(Cancel);
            string metrics = await http.GetStringAsync($"{(await etcd.GetLeaderAsync(Cancel)).Url}/metrics", Cancel);
            if (metrics.Contains("etcd_server_fast_elections_total 1", StringComparison.Ordinal))
                return;
            await killed.RestartAsync(Cancel);
        }

        Assert.Fail("No follower noticed that the leader was gone.");
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Faults_end_with_a_restart_and_do_not_block_disposal()
    {
        await using EtcdTestCluster etcd = await EtcdTestCluster.StartAsync(new() { UseTls = true }, cancellationToken: Cancel);
        EtcdTestServer leader = await etcd.GetLeaderAsync(Cancel);
        EtcdTestServer follower = etcd.Members.First(member => member != leader);
        await using EtcdClient client = follower.CreateClient();
        await client.Kv.PutAsync("a", "1", null, Cancel);

        follower.Partition();
        follower.Pause();
        EtcdException failure = await Assert.ThrowsAnyAsync<EtcdException>(
            async () => await client.Kv.PutAsync("b", "1", new() { Timeout = TimeSpan.FromMilliseconds(500) }, Cancel));
        await follower.StopAsync();
        await follower.RestartAsync(Cancel);

        Assert.True(failure.OutcomeUnknown);
        await AssertHasKeyAsync(follower);
        leader.Pause();
        follower.Partition();
    }

    private static Task<RangeResponse> ReadLocallyAsync(GrpcChannel member) =>
        new KV.KVClient(member).RangeAsync(LocalRead, Patient).ResponseAsync;

    private static async Task PutAsync(EtcdTestServer member)
    {
        await using EtcdClient client = member.CreateClient();
        await client.Kv.PutAsync("a", "1", null, Cancel);
    }

    private static async Task AssertHasKeyAsync(EtcdTestServer member)
    {
        await using EtcdClient client = member.CreateClient();
        Assert.NotNull(await client.Kv.GetAsync("a", null, Cancel));
    }
}
