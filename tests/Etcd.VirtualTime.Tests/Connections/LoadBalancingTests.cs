using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.VirtualTime.Tests.Connections;

/// <summary>
/// Goal: calls go to the nearest healthy members, and spread over equally near ones. Method: each of three members has a port that adds
/// latency and records the calls.
/// </summary>
public sealed class LoadBalancingTests : ClientSuite
{
    private const string Read = "/etcdserverpb.KV/Range";
    private const string Write = "/oncepb.KV/Put";
    private const string Watch = "/etcdserverpb.Watch/Watch";
    private const string Probe = "/grpc.health.v1.Health/Check";

    private VirtualPort[] _ports = [];

    protected override string Url => string.Join(',', _ports.Select(static port => port.Url));

    private int Leader => Array.FindIndex(_ports, static port => port.Member.IsLeader);

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        _ports = Array.ConvertAll(await World.StartClusterAsync(3), World.NewPort);
        await UntilAsync(() => Leader >= 0);
        _ports = [.. _ports.OrderByDescending(static port => port.Member.IsLeader)];
    }

    [Theory]
    [InlineData(0, 25, 25, "30 0 0", "30 0 0")]
    [InlineData(25, 0, 25, "0 30 0", "0 30 0")]
    [InlineData(3, 3, 0, "0 0 30", "0 0 30")]
    [InlineData(0, 0, 0, "10 10 10", "30 0 0")]
    [InlineData(25, 30, 28, "10 10 10", "30 0 0")]
    public async Task Calls_go_to_the_nearest_and_writes_to_the_leader_among_equals(int leader, int second, int third, string reads, string writes)
    {
        SetLatencies(leader, second, third);
        EtcdClient client = NewClient();
        await SettleAsync(client);

        Assert.Equal((reads, writes), (await CountAsync(Read, () => GetAsync(client)), await CountAsync(Write, () => PutAsync(client))));
    }

    [Theory]
    [InlineData("LoadBalancing=roundrobin", Write)]
    [InlineData("HangTimeout=-1;ExactlyOnceWrites=false", "/etcdserverpb.KV/Put")]
    public async Task Options_restore_round_robin(string options, string write)
    {
        SetLatencies(0, 25, 25);
        EtcdClient client = NewClient($"Endpoints={Url};{options}");
        await SettleAsync(client);

        Assert.DoesNotContain(Probe, _ports.SelectMany(static port => port.Methods));
        Assert.Equal(("10 10 10", "10 10 10"), (await CountAsync(Read, () => GetAsync(client)), await CountAsync(write, () => PutAsync(client))));
    }

    [Fact]
    public async Task Writes_follow_the_leadership()
    {
        EtcdClient client = NewClient();
        await SettleAsync(client);

        await client.Maintenance.MoveLeaderAsync(_ports[2].Member.Running!.MemberId.Value, cancellationToken: Token);
        // With this pattern, one rotation for all calls would send every write to the same member.
        for (int i = 0; i < 4; i++)
            await Task.WhenAll(PutAsync(client), GetAsync(client), GetAsync(client));

        Assert.Equal("0 0 30", await CountAsync(Write, () => PutAsync(client)));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_thousand_clients_spread_their_reads_and_watches_over_equally_near_members()
    {
        SetLatencies(0, 25, 0);
        EtcdClient[] clients = [.. Enumerable.Range(0, 1000).Select(_ => NewClient())];
        await World.PassAsync(TimeSpan.FromSeconds(1));
        await Task.WhenAll(clients.Select(GetAsync));
        await World.PassAsync(TimeSpan.FromSeconds(1));
        Array.ForEach(_ports, static port => port.Methods.Clear());

        await Task.WhenAll(clients.Select(GetAsync));
        await Task.WhenAll(clients.Select(async client => await (await client.Watch.StartAsync(EtcdRange.Single(Prefix), null, Token)).DisposeAsync()));

        Assert.All([Read, Watch], method =>
        {
            Assert.InRange(Count(_ports[0], method), 440, 560);
            Assert.InRange(Count(_ports[2], method), 440, 560);
        });
    }

    [Fact]
    public async Task Noise_and_a_busy_spell_exclude_nobody()
    {
        var log = new FakeLogCollector();
        foreach (VirtualPort port in _ports)
            port.Latency = () => TimeSpan.FromMilliseconds(1 + World.Random.Next(10));
        EtcdClient client = Keep(new EtcdClient(new() { Endpoints = Url.Split(','), TimeProvider = Time }, log.Factory));

        await ReadForAsync(client, TimeSpan.FromMinutes(5));
        _ports[0].Latency = static () => TimeSpan.FromMilliseconds(100);
        await ReadForAsync(client, TimeSpan.FromSeconds(55));

        Assert.Contains(Probe, _ports[0].Methods);
        Assert.DoesNotContain(log.GetSnapshot(), static record => record.Id.Name == "EndpointDistance");
    }

    [Theory]
    [InlineData(25, 0, "^0 30 0$")]
    [InlineData(250, 25, @"^0 1\d 1\d$")]
    [Trait("Category", "CI")]
    public async Task Calls_leave_a_member_that_has_moved_or_whose_link_has_become_slow(int first, int second, string reads)
    {
        SetLatencies(0, 25, 25);
        EtcdClient client = NewClient();
        await ReadForAsync(client, TimeSpan.FromMinutes(5));

        SetLatencies(first, second, 25);
        await ReadForAsync(client, TimeSpan.FromSeconds(140));

        Assert.Matches(reads, await CountAsync(Read, () => GetAsync(client)));
    }

    [Theory]
    [InlineData(false, 0.5)]
    [InlineData(true, 2.25)]
    public async Task Calls_leave_the_nearest_member_while_it_fails(bool hangs, double secondsMax)
    {
        SetLatencies(25, 0, 25);
        EtcdClient client = NewClient();
        await SettleAsync(client);

        Action fail = hangs ? () => _ports[1].Hold() : _ports[1].Close;
        fail();
        long started = Time.GetTimestamp();
        await Task.WhenAll(GetAsync(client), PutAsync(client));
        Assert.InRange(Time.GetElapsedTime(started).TotalSeconds, 0, secondsMax);

        _ports[1].Release();
        _ports[1].Open();
        await SettleAsync(client);
        Assert.Equal("0 30 0", await CountAsync(Read, () => GetAsync(client)));
    }

    [Fact]
    public async Task A_caller_that_gives_up_on_a_slow_member_reaches_another()
    {
        SetLatencies(25, 0, 25);
        EtcdClient client = NewClient();
        await SettleAsync(client);
        SetLatencies(25, 200, 25);

        int answered = 0;
        for (int i = 0; i < 7; i++)
        {
            using var patience = new CancellationTokenSource(TimeSpan.FromMilliseconds(200), Time);
            Task read = client.Kv.GetAsync(Prefix, null, patience.Token).AsTask();
            await read.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            answered += read.IsCompletedSuccessfully ? 1 : 0;
        }

        Assert.Equal(4, answered);
    }

    [Fact]
    public async Task Far_members_that_have_recovered_do_not_make_the_next_failure_an_outage()
    {
        var log = new FakeLogCollector();
        SetLatencies(25, 0, 25);
        EtcdClient client = Keep(new EtcdClient(new() { Endpoints = Url.Split(','), TimeProvider = Time }, log.Factory));
        await SettleAsync(client);
        Array.ForEach(_ports, static port => port.Close());
        Task read = GetAsync(client);
        await World.PassAsync(TimeSpan.FromSeconds(1));
        Array.ForEach(_ports, static port => port.Open());
        await read;
        await SettleAsync(client);
        log.Clear();

        _ports[1].Close();
        await GetAsync(client);

        Assert.DoesNotContain(log.GetSnapshot(), static record => record.Id.Name == "ClusterLost");
    }

    [Fact]
    public async Task A_short_lived_or_idle_client_measures_nothing()
    {
        await GetAsync(NewClient());
        await World.PassAsync(TimeSpan.FromMinutes(5));

        Assert.Equal([Read], _ports.SelectMany(static port => port.Methods));
    }

    private static int Count(VirtualPort port, string method) => port.Methods.Count(called => called == method);

    private async Task GetAsync(EtcdClient client) => await client.Kv.GetAsync(Prefix, null, Token);

    private async Task PutAsync(EtcdClient client) => await client.Kv.PutAsync(Prefix, "v", null, Token);

    private void SetLatencies(params int[] milliseconds)
    {
        foreach ((VirtualPort port, int latency) in _ports.Zip(milliseconds))
            port.Latency = () => TimeSpan.FromMilliseconds(latency);
    }

    private async Task SettleAsync(EtcdClient client)
    {
        for (int i = 0; i < 20; i++)
        {
            await PutAsync(client);
            await World.PassAsync(TimeSpan.FromSeconds(0.5));
        }
    }

    private async Task ReadForAsync(EtcdClient client, TimeSpan time)
    {
        for (long started = Time.GetTimestamp(); Time.GetElapsedTime(started) < time; await World.PassAsync(TimeSpan.FromSeconds(5)))
            await GetAsync(client);
    }

    /// <returns>How many of 30 calls each port got.</returns>
    private async Task<string> CountAsync(string method, Func<Task> call)
    {
        Array.ForEach(_ports, static port => port.Methods.Clear());
        for (int i = 0; i < 30; i++)
            await call();
        return string.Join(' ', _ports.Select(port => Count(port, method)));
    }
}
