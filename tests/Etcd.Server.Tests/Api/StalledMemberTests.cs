using System.Net;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Tests.Clusters;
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
            new WatchClient(host.Channel).Watch(new Metadata { { "hasleader", "true" } }, cancellationToken: Token);
        await open.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Key } }, Token);
        Assert.True(await open.ResponseStream.MoveNext(Token));

        Task proposed = await StallAsync(host, kv);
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
        Assert.Equal("ok\n", await host.Http.GetStringAsync("/livez", Token));
        using HttpResponseMessage ready = await host.Http.GetAsync("/readyz", Token);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.StatusCode);
        Assert.Contains(Cause, await ready.Content.ReadAsStringAsync(Token));

        host.Member.Node.ReleaseApply();
        await proposed;
        await InProcessCluster.UntilAsync("the end of the outage", () => host.Member.Outage is null);
        Assert.Equal(1, Assert.Single((await Get(kv, serializable: false)).Kvs).Version);
    }

    /// <returns>The put that is committed and not applied.</returns>
    private static async Task<Task> StallAsync(ApiHost host, KV.KVClient kv)
    {
        Assert.True(host.Member.Node.HoldApply(default));
        Task put = Put(kv);
        await InProcessCluster.UntilAsync("a commit", () => host.Member.Committed > host.Member.Applied);
        await InProcessCluster.UntilAsync("an outage", () =>
        {
            for (int i = 0; i < 1000; i++)
                host.Member.Node.Tick();

            return host.Member.Outage is not null;
        });
        return put;
    }

    private static Task<PutResponse> Put(KV.KVClient kv) => kv.PutAsync(new PutRequest { Key = Key }, cancellationToken: Token).ResponseAsync;

    private static Task<RangeResponse> Get(KV.KVClient kv, bool serializable) =>
        kv.RangeAsync(new RangeRequest { Key = Key, Serializable = serializable }, cancellationToken: Token).ResponseAsync;
}
