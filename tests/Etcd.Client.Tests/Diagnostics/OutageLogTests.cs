using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit;
using Etcd.TestKit.Network;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Client.Tests.Diagnostics;

/// <summary>Goal: an outage is two lines in an application's log, however long it lasts, and a normal end is none.</summary>
public sealed class OutageLogTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    private const int AttemptsMin = 10;

    protected override string Url => member.Url;

    [Fact]
    public async Task An_outage_is_logged_when_it_begins_and_when_it_ends()
    {
        var log = new FakeLogCollector();
        FaultProxy proxy = NewProxy();
        var options = new EtcdClientOptions { Endpoints = { proxy.Url }, Timeout = Patience, ConnectTimeout = Patience };
        options.Retry.BaseDelay = TimeSpan.FromMilliseconds(5);
        options.Retry.MaxDelay = TimeSpan.FromMilliseconds(20);
        await using var client = new EtcdClient(options, log.Factory);
        await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromMinutes(10), Token);
        await using EtcdWatcher watcher = await client.Watch.StartAsync(Prefix + "k", cancellationToken: Token);

        await proxy.RefuseAsync();
        proxy.Cut();
        Task<EtcdKeyValue?> reading = client.Kv.GetAsync(Prefix + "k", cancellationToken: Token).AsTask();
        await UntilAsync(() => log.GetSnapshot().Count > AttemptsMin);
        proxy.Accept();
        await reading;
        await UntilAsync(() => Told(log).Count() == 2);
        await session.DisposeAsync();
        await watcher.DisposeAsync();
        await client.DisposeAsync();

        Assert.Collection(
            Told(log),
            lost => Assert.StartsWith("Warning: The cluster is unavailable", lost, StringComparison.Ordinal),
            back => Assert.Equal($"Information: The cluster is available again, through {proxy.Url}.", back));
    }

    /// <summary>Proxies end connections that are idle or old.</summary>
    [Fact]
    public async Task A_connection_that_ends_is_no_outage()
    {
        var log = new FakeLogCollector();
        FaultProxy proxy = NewProxy();
        await using var client = new EtcdClient(
            new EtcdClientOptions { Endpoints = { proxy.Url }, Timeout = Patience, ConnectTimeout = Patience }, log.Factory);
        await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromMinutes(10), Token);
        await using EtcdWatcher watcher = await client.Watch.StartAsync(Prefix + "k", cancellationToken: Token);
        await using IAsyncEnumerator<EtcdWatchBatch> batches = watcher.GetAsyncEnumerator(Token);

        proxy.Reset();
        await NewClient().Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token);
        await NextAsync(batches);

        Assert.Empty(Told(log));
    }

    /// <summary>Calls alone have to find the end of an outage where there is no stream.</summary>
    [Theory]
    [InlineData("etcdserver: server stopped")]
    [InlineData("etcdserver: no leader")]
    public async Task Each_outage_is_logged_where_there_are_only_writes(string reason)
    {
        var log = new FakeLogCollector();
        ScriptedServer server = Keep(await ScriptedServer.StartAsync(new EverySecond(reason), Token));
        var options = new EtcdClientOptions { Endpoints = { server.Url }, Timeout = Patience, ConnectTimeout = Patience };
        options.Retry.MaxRetries = 0;
        await using var client = new EtcdClient(options, log.Factory);

        for (int outage = 0; outage < 2; outage++)
        {
            await Assert.ThrowsAsync<EtcdUnavailableException>(async () => await client.Kv.PutAsync("k", "v", cancellationToken: Token));
            await client.Kv.PutAsync("k", "v", cancellationToken: Token);
        }

        Assert.Equal(["Warning", "Information", "Warning", "Information"], Told(log).Select(line => line.Split(':')[0]));
    }

    private sealed class EverySecond(string failure) : KV.KVBase
    {
        private int _calls;

        public override Task<PutResponse> Put(PutRequest request, ServerCallContext context) => ++_calls % 2 == 0
            ? Task.FromResult(new PutResponse { Header = new ResponseHeader() })
            : throw new RpcException(new Status(StatusCode.Unavailable, failure));
    }

    private static IEnumerable<string> Told(FakeLogCollector log) =>
        log.GetSnapshot().Where(record => record.Level >= LogLevel.Information).Select(record => $"{record.Level}: {record.Message}");
}
