using System.Collections.Concurrent;
using System.Diagnostics;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;
using Google.Protobuf.WellKnownTypes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Client.Tests.Connections;

/// <summary>
/// Goal: the client sees from its sockets which endpoint hangs. Etcd.VirtualTime.Tests covers what follows from that. Method: pings and
/// attempt timeouts are off, and the test moves the client's clock.
/// </summary>
public sealed class HungEndpointTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);

    private readonly FakeTimeProvider _time = new();
    private readonly FakeLogCollector _log = new();

    protected override string Url => member.Url;

    [Fact]
    public async Task Calls_move_and_writes_are_applied_once()
    {
        (EtcdClient client, FaultProxy hung) = await ConnectToBothAsync();
        EtcdLeaseGrant[] leases = await Twice(() => client.Leases.GrantAsync(TimeSpan.FromHours(1), null, Token));
        hung.Hold(ProxyDirection.ToClient);

        Task<EtcdPutResult[]> puts = Twice(() => client.Kv.PutAsync(Prefix + "k", "v", null, Token));
        await TickUntilAsync(Task.WhenAll(
            puts,
            Twice(() => client.Kv.GetAsync(Prefix, null, Token)),
            Twice(() => client.Leases.GrantAsync(TimeSpan.FromHours(1), null, Token)),
            Task.WhenAll(leases.Select(lease => client.Leases.RevokeAsync(lease.Id, null, Token).AsTask()))));

        EtcdKeyValue key = (await NewClient().Kv.GetAsync(Prefix + "k", null, Token))!;
        Assert.Equal(2, key.Version);
        Assert.Equal([key.CreateRevision, key.ModRevision], (await puts).Select(put => put.Header.Revision).Order());
    }

    [Fact]
    public async Task A_slow_call_stays_at_an_endpoint_that_responds_to_others()
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        RequestDelegate slow = async http =>
        {
            if (http.Request.Path == "/etcdserverpb.KV/Range")
                await done.Task;
            await ScriptedServer.RespondAsync(http, new Empty());
        };
        EtcdClient client = Connect($"{Keep(await ScriptedServer.StartAsync(HttpProtocols.Http2, slow, Token)).Url},{Url}");

        Task reads = Twice(() => client.Kv.GetAsync(Prefix, null, Token));
        for (int i = 0; i < 40; i++)
        {
            await Twice(() => client.Leases.ListAsync(null, Token));
            _time.Advance(Tick);
        }

        done.SetResult();
        await reads;
        Assert.Equal(0, Logged("Retrying"));
    }

    [Fact]
    public async Task A_quiet_endpoint_with_an_open_call_gets_probes_that_are_not_traced()
    {
        RequestDelegate quiet = http => http.Request.Path == "/grpc.health.v1.Health/Check"
            ? ScriptedServer.RespondAsync(http, new Empty())
            : Task.Delay(Timeout.Infinite, http.RequestAborted);
        string url = Keep(await ScriptedServer.StartAsync(HttpProtocols.Http2, quiet, Token)).Url;
        var probes = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "System.Net.Http",
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = span =>
            {
                if (Equals(span.GetTagItem("url.full"), url + "/grpc.health.v1.Health/Check"))
                    probes.Enqueue(span);
            },
        };
        ActivitySource.AddActivityListener(listener);
        using var stop = new CancellationTokenSource();

        Task read = Connect($"{url},http://127.0.0.1:{FreePorts.Take()}").Kv.GetAsync(Prefix, null, stop.Token).AsTask();
        await _time.AdvanceUntilAsync(Tick, () => probes.Count >= 3);

        Assert.DoesNotContain(probes, span => span.Recorded);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => read);
    }

    // Round robin sends one to each endpoint.
    private static Task<T[]> Twice<T>(Func<ValueTask<T>> call) => Task.WhenAll(call().AsTask(), call().AsTask());

    private int Logged(string name) => _log.GetSnapshot().Count(record => record.Id.Name == name);

    private EtcdClient Connect(string endpoints)
    {
        var options = EtcdClientOptions.Parse($"Endpoints={endpoints};Timeout=60;ConnectTimeout=60;KeepAliveInterval=-1;LoadBalancing=RoundRobin");
        (options.TimeProvider, options.Retry.AttemptTimeout) = (_time, Timeout.InfiniteTimeSpan);
        return Keep(new EtcdClient(options, _log.Factory));
    }

    private async Task<(EtcdClient Client, FaultProxy First)> ConnectToBothAsync()
    {
        FaultProxy first = NewProxy();
        EtcdClient client = Connect($"{first.Url},{Url}");
        await Twice(() => client.Kv.PutAsync(Prefix, "v", null, Token));
        return (client, first);
    }

    private async Task TickUntilAsync(Task task)
    {
        await _time.AdvanceUntilAsync(Tick, () => task.IsCompleted);
        await task;
    }
}
