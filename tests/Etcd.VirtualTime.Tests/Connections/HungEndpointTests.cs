using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit;
using Etcd.TestKit.Network;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.VirtualTime.Tests.Connections;

/// <summary>
/// Goal: the client leaves an endpoint that hangs, and no other. Method: ports lead to one member and hold its responses back. Attempt
/// timeouts are off.
/// </summary>
public sealed class HungEndpointTests : ClientSuite
{
    private readonly FakeLogCollector _log = new();

    protected override string Url => Member.Url;

    [Fact]
    public async Task A_hung_endpoint_gets_no_calls_until_it_responds_again()
    {
        (EtcdClient client, VirtualPort hung) = await ConnectToBothAsync();
        hung.Hold();
        await Twice(() => client.Kv.GetAsync(Prefix, null, Token));
        int retries = Logged("Retrying");

        await World.PassAsync(TimeSpan.FromMinutes(1));
        await Twice(() => client.Kv.GetAsync(Prefix, null, Token));
        Assert.Equal((retries, 0), (Logged("Retrying"), Logged("EndpointBack")));

        hung.Release();
        await UntilAsync(() => Logged("EndpointBack") > 0);
        hung.Close();
        await Twice(() => client.Kv.GetAsync(Prefix, null, Token));
        Assert.NotEqual(retries, Logged("Retrying"));
    }

    [Fact]
    public async Task A_write_that_cannot_be_retried_keeps_waiting()
    {
        (EtcdClient client, VirtualPort hung) = await ConnectToBothAsync(";ExactlyOnceWrites=false");
        hung.Hold(ProxyDirection.ToClient);

        Task puts = Twice(() => client.Kv.PutAsync(Prefix + "k", "v", null, Token));
        await UntilAsync(() => Logged("EndpointHung") == 1);
        hung.Release();

        await puts;
        Assert.Equal(0, Logged("Retrying"));
    }

    [Fact]
    public async Task A_client_with_only_a_watch_moves_it()
    {
        VirtualPort[] ports = [NewPort(), NewPort()];
        EtcdWatcher watcher = Keep(await Connect($"{ports[0].Url},{ports[1].Url}").Watch.StartAsync(EtcdRange.Single(Prefix), null, Token));
        ports.Single(port => port.OpenCalls == 1).Hold();
        EtcdPutResult put = await NewClient().Kv.PutAsync(Prefix, "v", null, Token);

        Task<EtcdWatchBatch> batch = NextAsync(Keep(watcher.GetAsyncEnumerator(Token)));

        Assert.Equal(put.Header.Revision, (await batch).Revision);
    }

    [Fact]
    public async Task The_renewal_stream_moves_before_a_renewal_is_due()
    {
        VirtualPort[] ports = [NewPort(), NewPort()];
        EtcdClient client = Connect($"{ports[0].Url},{ports[1].Url}");
        await client.Leases.CreateSessionAsync(TimeSpan.FromDays(1), Token);
        await UntilAsync(() => ports.Any(port => port.OpenCalls == 1));
        VirtualPort first = ports.Single(port => port.OpenCalls == 1);

        first.Hold();

        await UntilAsync(() => _log.Messages.Any(line => line.Contains($"stream to {first.Url} broke", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Calls_stay_if_all_endpoints_are_silent()
    {
        VirtualPort[] ports = [NewPort(), NewPort()];
        Array.ForEach(ports, port => port.Hold());

        Task read = Connect($"{ports[0].Url},{ports[1].Url}").Kv.GetAsync(Prefix, null, Token).AsTask();
        await World.PassAsync(TimeSpan.FromSeconds(15));

        Assert.Equal(0, Logged("EndpointHung"));
        Array.ForEach(ports, port => port.Release());
        await read;
    }

    // Round robin sends one to each endpoint.
    private static Task<T[]> Twice<T>(Func<ValueTask<T>> call) => Task.WhenAll(call().AsTask(), call().AsTask());

    private int Logged(string name) => _log.GetSnapshot().Count(record => record.Id.Name == name);

    private EtcdClient Connect(string endpoints)
    {
        var options = EtcdClientOptions.Parse($"Endpoints={endpoints};Timeout=60");
        (options.TimeProvider, options.Retry.AttemptTimeout) = (Time, Timeout.InfiniteTimeSpan);
        return Keep(new EtcdClient(options, _log.Factory));
    }

    private async Task<(EtcdClient Client, VirtualPort First)> ConnectToBothAsync(string settings = "")
    {
        VirtualPort first = NewPort();
        EtcdClient client = Connect($"{first.Url},{Url}{settings}");
        await Twice(() => client.Kv.PutAsync(Prefix, "v", null, Token));
        return (client, first);
    }
}
