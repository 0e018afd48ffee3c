using System.Net;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.V3Lockpb;
using Etcd.Server.Primitives;
using Google.Protobuf;
using Grpc.Core;
using MaintenanceClient = Etcd.Protocol.Etcdserverpb.Maintenance.MaintenanceClient;
using WatchClient = Etcd.Protocol.Etcdserverpb.Watch.WatchClient;

namespace Etcd.Server.Tests.Api;

/// <summary>What clients and operators see of a stalled member. Its entries are held back, and extra ticks stand in for the time.</summary>
public sealed class StalledMemberTests
{
    private const string Cause = "etcdserver: member is stalled: committed entries are not being applied";
    private static readonly ByteString Key = ByteString.CopyFromUtf8("k");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_stalled_member_refuses_calls_and_says_why_until_it_recovers()
    {
        await using ApiHost host = await ApiHost.StartAsync(options => options with { ElectionMilliseconds = 30_000 });
        var kv = new KV.KVClient(host.Channel);
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> open =
            new WatchClient(host.Channel).Watch(new Grpc.Core.Metadata { { "hasleader", "true" } }, cancellationToken: Token);
        await open.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Key } }, Token);
        Assert.True(await open.ResponseStream.MoveNext(Token));

        Assert.True(host.Member.Node.HoldApply(default));
        Task proposed = Put(kv);
        await StallAsync(host);
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> late = new WatchClient(host.Channel).Watch(cancellationToken: Token);
        Task[] refused = [Put(kv), Get(kv, serializable: false), open.ResponseStream.MoveNext(Token), late.ResponseStream.MoveNext(Token)];
        foreach (Task call in refused)
        {
            Status status = (await Assert.ThrowsAsync<RpcException>(() => call)).Status;
            Assert.Equal((StatusCode.Unavailable, EtcdErrors.MemberStalled.Text), (status.StatusCode, status.Detail));
        }

        Assert.Empty((await Get(kv, serializable: true)).Kvs);
        Assert.Equal([Cause], (await new MaintenanceClient(host.Channel).StatusAsync(new StatusRequest(), cancellationToken: Token)).Errors);
        Assert.Contains("etcd_server_unavailable{cause=\"apply\"} 1", await host.Http.GetStringAsync("/metrics", Token));
        Assert.Contains("etcd_cluster_failure_tolerance -1", await host.Http.GetStringAsync("/metrics", Token));
        Assert.Equal("ok\n", await host.Http.GetStringAsync("/livez", Token));
        using HttpResponseMessage ready = await host.Http.GetAsync("/readyz", Token);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.StatusCode);
        Assert.Contains(Cause, await ready.Content.ReadAsStringAsync(Token));

        host.Member.Node.ReleaseApply();
        await proposed;
        await UntilAsync(() => host.Member.Outage is null, "the end of the outage");
        Assert.Equal(1, Assert.Single((await Get(kv, serializable: false)).Kvs).Version);
    }

    [Fact]
    public async Task A_lock_call_that_has_its_key_is_not_refused()
    {
        await using ApiHost host = await ApiHost.StartAsync(options => options with { ElectionMilliseconds = 30_000 });
        var locks = new Protocol.V3Lockpb.Lock.LockClient(host.Channel);
        LockResponse first = await locks.LockAsync(new LockRequest { Name = Key }, cancellationToken: Token);

        // The waiter's lease and key are applied. The unlock is only committed, so the waiter's next read is refused.
        LogIndex grant = host.Member.Applied.Next;
        host.Member.Node.HoldApply(grant);
        Task<LockResponse> second = locks.LockAsync(new LockRequest { Name = Key }, cancellationToken: Token).ResponseAsync;
        await UntilAsync(() => host.Member.Committed == grant + 1, "the waiter's key");
        Task unlock = locks.UnlockAsync(new UnlockRequest { Key = first.Key }, cancellationToken: Token).ResponseAsync;
        await UntilAsync(() => host.Member.Committed == grant + 2, "the unlock");
        host.Member.Node.HoldApply(grant + 1);
        await host.Member.Node.WhenApplied(grant + 1);
        await StallAsync(host);

        host.Member.Node.ReleaseApply();
        await unlock;
        Assert.NotEqual(first.Key, (await second).Key);
    }

    private static async Task StallAsync(ApiHost host)
    {
        await UntilAsync(() => host.Member.Committed > host.Member.Applied, "a commit");
        await UntilAsync(() =>
        {
            for (int i = 0; i < 1000; i++)
                host.Member.Node.Tick();

            return host.Member.Outage is not null;
        }, "an outage");
    }

    private static Task<PutResponse> Put(KV.KVClient kv) => kv.PutAsync(new PutRequest { Key = Key }, cancellationToken: Token).ResponseAsync;

    private static Task<RangeResponse> Get(KV.KVClient kv, bool serializable) =>
        kv.RangeAsync(new RangeRequest { Key = Key, Serializable = serializable }, cancellationToken: Token).ResponseAsync;
}
