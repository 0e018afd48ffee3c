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

namespace Etcd.Client.Tests;

/// <summary>
/// Goal: the client leaves an endpoint that hangs, and no other. Method: proxies lead to one member and hold its responses back. Pings and
/// attempt timeouts are off, and the test moves the client's clock.
/// </summary>
public sealed class HungEndpointTests(OurMember member) : ClientSuite, IClassFixture<OurMember>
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
    public async Task It_gets_no_calls_until_it_responds_again()
    {
        (EtcdClient client, FaultProxy hung) = await ConnectToBothAsync();
        hung.Hold(ProxyDirection.Both);
        await TickUntilAsync(Twice(() => client.Kv.GetAsync(Prefix, null, Token)));
        int retries = Logged("Retrying");

        _time.Advance(TimeSpan.FromMinutes(1));
        await Twice(() => client.Kv.GetAsync(Prefix, null, Token));
        Assert.Equal((retries, 0), (Logged("Retrying"), Logged("EndpointBack")));

        hung.Release();
        await TickUntilAsync(() => Logged("EndpointBack") > 0);
        await hung.RefuseAsync();
        hung.Reset();
        await TickUntilAsync(Twice(() => client.Kv.GetAsync(Prefix, null, Token)));
        Assert.NotEqual(retries, Logged("Retrying"));
    }

    [Fact]
    public async Task A_write_that_cannot_be_retried_keeps_waiting()
    {
        (EtcdClient client, FaultProxy hung) = await ConnectToBothAsync(";ExactlyOnceWrites=false");
        hung.Hold(ProxyDirection.ToClient);

        Task puts = Twice(() => client.Kv.PutAsync(Prefix + "k", "v", null, Token));
        await TickUntilAsync(() => Logged("EndpointHung") == 1);
        hung.Release();

        await puts;
        Assert.Equal(0, Logged("Retrying"));
    }

    [Fact]
    public async Task A_client_with_only_a_watch_moves_it()
    {
        FaultProxy[] proxies = [NewProxy(), NewProxy()];
        EtcdWatcher watcher = Keep(await Connect($"{proxies[0].Url},{proxies[1].Url}").Watch.StartAsync(EtcdRange.Single(Prefix), null, Token));
        proxies.Single(proxy => proxy.Accepted == 1).Hold(ProxyDirection.Both);
        EtcdPutResult put = await NewClient().Kv.PutAsync(Prefix, "v", null, Token);

        Task<EtcdWatchBatch> batch = NextAsync(Keep(watcher.GetAsyncEnumerator(Token)));
        await TickUntilAsync(batch);

        Assert.Equal(put.Header.Revision, (await batch).Revision);
    }

    [Fact]
    public async Task The_renewal_stream_moves_before_a_renewal_is_due()
    {
        FaultProxy[] proxies = [NewProxy(), NewProxy()];
        EtcdClient client = Connect($"{proxies[0].Url},{proxies[1].Url}");
        await client.Kv.GetAsync(Prefix, null, Token);
        FaultProxy first = proxies.Single(proxy => proxy.Accepted == 1);
        first.Hold(ProxyDirection.Both);

        // The grant goes to the second endpoint, and the stream to the first.
        await client.Leases.CreateSessionAsync(TimeSpan.FromDays(1), Token);

        await TickUntilAsync(() => _log.Messages.Any(line => line.Contains($"stream to {first.Url} broke", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Calls_stay_if_all_endpoints_are_silent()
    {
        FaultProxy[] proxies = [NewProxy(), NewProxy()];
        Array.ForEach(proxies, proxy => proxy.Hold(ProxyDirection.Both));

        Task read = Connect($"{proxies[0].Url},{proxies[1].Url}").Kv.GetAsync(Prefix, null, Token).AsTask();
        await TickUntilAsync(() => _time.Elapsed > TimeSpan.FromSeconds(10) && proxies.All(proxy => proxy.Accepted > 0));

        Assert.Equal(0, Logged("EndpointHung"));
        Array.ForEach(proxies, proxy => proxy.Release());
        await read;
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
        await TickUntilAsync(() => probes.Count >= 3);

        Assert.DoesNotContain(probes, span => span.Recorded);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => read);
    }

    // Round robin sends one to each endpoint.
    private static Task<T[]> Twice<T>(Func<ValueTask<T>> call) => Task.WhenAll(call().AsTask(), call().AsTask());

    private int Logged(string name) => _log.GetSnapshot().Count(record => record.Id.Name == name);

    private EtcdClient Connect(string endpoints)
    {
        var options = EtcdClientOptions.Parse($"Endpoints={endpoints};Timeout=60;ConnectTimeout=60;KeepAliveInterval=-1");
        (options.TimeProvider, options.Retry.AttemptTimeout) = (_time, Timeout.InfiniteTimeSpan);
        return Keep(new EtcdClient(options, _log.Factory));
    }

    private async Task<(EtcdClient Client, FaultProxy First)> ConnectToBothAsync(string settings = "")
    {
        FaultProxy first = NewProxy();
        EtcdClient client = Connect($"{first.Url},{Url}{settings}");
        await Twice(() => client.Kv.PutAsync(Prefix, "v", null, Token));
        return (client, first);
    }

    private Task TickUntilAsync(Func<bool> condition) => UntilAsync(() =>
    {
        _time.Advance(Tick);
        return condition();
    });

    private async Task TickUntilAsync(Task task)
    {
        await TickUntilAsync(() => task.IsCompleted);
        await task;
    }
}
