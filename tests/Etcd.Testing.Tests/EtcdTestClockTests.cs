using System.Collections.Concurrent;
using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.TestKit.Network;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.Testing.Tests;

/// <summary>Goal: advancing the clock has the effects of that much real time, and they are complete when it returns.</summary>
public sealed class EtcdTestClockTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    // Stands for work in real time. It is longer than the clock waits for watchers.
    private static readonly TimeSpan UnseenWork = TimeSpan.FromMilliseconds(100);

    private readonly EtcdTestClock _clock = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private EtcdTestServerOptions Options => new() { TimeProvider = _clock };

    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 3)]
    [Trait("Category", "CI")]
    public async Task Each_occurrence_runs_once_at_its_time(int members, int instances)
    {
        await using EtcdTestCluster etcd = await EtcdTestCluster.StartAsync(Options, members, Cancel);
        await using EtcdClient client = etcd.CreateClient();
        await using var locks = new EtcdLocks(client);
        var runs = new ConcurrentQueue<string>();
        IHost[] hosts = await Task.WhenAll(Enumerable.Range(0, instances).Select(_ => StartAsync(etcd.ConnectionString, async stopping =>
        {
            using var timeout = new CancellationTokenSource(5 * Minute, _clock);
            await using EtcdLock held = await locks.AcquireAsync("x", timeout.Token);
            await Task.Delay(UnseenWork, stopping).WaitAsync(Minute, _clock, stopping);
            DateTimeOffset began = _clock.GetUtcNow();
            await Task.Delay(2 * Minute, _clock, stopping);
            using var timer = new PeriodicTimer(Minute, _clock);
            await Task.Delay(UnseenWork, stopping);
            runs.Enqueue($"{began:mm:ss}-{_clock.GetUtcNow():mm:ss}");
        })));

        await _clock.AdvanceAsync(32 * Minute, Cancel);

        Assert.Equal(["10:00-12:00", "20:00-22:00", "30:00-32:00"], runs);
        Assert.Equal(_clock.GetUtcNow(), (await client.GetScheduleAsync("job", Cancel))!.LastRun!.Ended);
        await Task.WhenAll(hosts.Select(static host => host.StopAsync(Cancel)));
        Array.ForEach(hosts, static host => host.Dispose());
    }

    [Fact]
    public async Task An_outage_costs_the_sessions_and_a_schedule_makes_up_for_it()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(Options, Cancel);
        await using EtcdClient client = etcd.CreateClient();
        int runs = 0;
        using IHost host = await StartAsync(etcd.ConnectionString, _ => Task.FromResult(Interlocked.Increment(ref runs)));
        EtcdSession session = await client.Leases.CreateSessionAsync(Minute, Cancel);
        await _clock.AdvanceAsync(Minute, Cancel);

        await etcd.StopAsync();
        await _clock.AdvanceAsync(25 * Minute, Cancel);
        Assert.Equal((true, 0), (session.LostToken.IsCancellationRequested, runs));
        await etcd.RestartAsync(Cancel);
        await _clock.AdvanceAsync(5 * Minute, Cancel);

        Assert.Equal(2, runs);
        await host.StopAsync(Cancel);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Leadership_partitions_and_a_status_report_last()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(Options, Cancel);
        await using EtcdClient client = etcd.CreateClient();
        var events = new ConcurrentQueue<string>();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.AddEtcdSource(source =>
        {
            (source.AddPrefix("config/").ConnectionString, source.TimeProvider) = (etcd.ConnectionString, _clock);
            (source.Optional, source.ReloadOnChange, source.ReportAs) = (true, true, "orders");
        });
        builder.Services.AddSingleton<TimeProvider>(_clock).AddSingleton(events).AddEtcdClient(etcd.ConnectionString);
        builder.Services.AddEtcdLeaderElection("leader").AddLeaderService<Ticker>();
        builder.Services.AddEtcdPartitions("work", 1).AddPartitionService<Ticker>();
        using IHost host = builder.Build();
        await host.StartAsync(Cancel);
        await UntilAsync(async () => await LeasesAsync() is [_, _]);
        long[] leases = await LeasesAsync();
        await UntilAsync(() => events.Count == 2);

        await _clock.AdvanceAsync(25 * Minute, Cancel);

        Assert.Equal(["start", "start", "10:00", "10:00", "20:00", "20:00"], events);
        Assert.Equal(leases, await LeasesAsync());
        await host.StopAsync(Cancel);

        async Task<long[]> LeasesAsync() => [.. (await client.Leases.ListAsync(null, Cancel)).Select(static lease => lease.Value).Order()];
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Settings_arrive_after_an_outage_while_the_clock_stands_still()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(Options, Cancel);
        await using EtcdClient client = etcd.CreateClient();
        await client.Kv.PutAsync("config/Color", "red", null, Cancel);
        await etcd.StopAsync();
        using var settings = new ConfigurationManager();
        settings.AddEtcd(source =>
        {
            (source.AddPrefix("config/").ClientOptions, source.TimeProvider) = (new() { Endpoints = { etcd.Url }, Retry = { MaxRetries = 0 } }, _clock);
            (source.Optional, source.ReloadOnChange) = (true, true);
        });

        await etcd.RestartAsync(Cancel);

        await UntilAsync(() => settings["Color"] == "red");
    }

    [Fact]
    public async Task A_lock_outlasts_its_TTL_and_the_leader()
    {
        await using EtcdTestCluster etcd = await EtcdTestCluster.StartAsync(Options, cancellationToken: Cancel);
        await using EtcdClient client = etcd.CreateClient();
        await using var locks = new EtcdLocks(client);
        await using EtcdLock held = await locks.AcquireAsync("x", Cancel);

        await etcd.StopLeaderAsync(Cancel);
        await _clock.AdvanceAsync(60 * Minute, Cancel);

        Assert.False(held.IsLost);
        Assert.True((await client.Kv.CommitAsync(new EtcdTxn().If(held.StillHeld), null, Cancel)).Succeeded);
    }

    [Fact]
    public async Task A_session_is_renewed_through_a_proxy_until_it_is_revoked()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(Options, Cancel);
        await using var proxy = FaultProxy.Start(etcd.Url);
        await using var client = new EtcdClient(new EtcdClientOptions { Endpoints = { proxy.Url }, TimeProvider = _clock });
        EtcdSession session = await client.Leases.CreateSessionAsync(Minute, Cancel);

        await _clock.AdvanceAsync(10 * Minute, Cancel);
        Assert.False(session.IsLost);
        await client.Leases.RevokeAsync(session.LeaseId, null, Cancel);
        await _clock.AdvanceAsync(Minute / 2, Cancel);

        Assert.True(session.IsLost);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Any_number_of_leases_expire_exactly_at_their_TTL()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(Options, Cancel);
        await using EtcdClient client = etcd.CreateClient();
        await Parallel.ForAsync(0, 600, Cancel, async (_, token) => await client.Leases.GrantAsync(Minute, null, token));

        await _clock.AdvanceAsync(Minute - TimeSpan.FromTicks(1), Cancel);
        Assert.Equal(600, (await client.Leases.ListAsync(null, Cancel)).Count);
        await _clock.AdvanceAsync(TimeSpan.FromTicks(1), Cancel);

        Assert.Empty(await client.Leases.ListAsync(null, Cancel));
    }

    [Fact]
    public async Task Timers_fire_in_order_and_one_without_a_delay_needs_no_advance()
    {
        var fired = new List<string>();
        var atOnce = new TaskCompletionSource();
        void Note(object? name) => fired.Add($"{name}{_clock.GetUtcNow().Minute}");
        using ITimer periodic = _clock.CreateTimer(Note, "p", 2 * Minute, 2 * Minute), once = _clock.CreateTimer(Note, "o", Minute, TimeSpan.Zero);
        await _clock.CreateTimer(Note, "disposed", Minute, Minute).DisposeAsync();
        once.Change(3 * Minute, Timeout.InfiniteTimeSpan);

        await _clock.AdvanceAsync(6 * Minute, Cancel);
        using ITimer now = _clock.CreateTimer(_ => atOnce.SetResult(), null, TimeSpan.Zero, Timeout.InfiniteTimeSpan);

        Assert.Equal(["p2", "o3", "p4", "p6"], fired);
        await atOnce.Task.WaitAsync(Patience, Cancel);
    }

    [Fact]
    public async Task Going_back_or_advancing_twice_at_once_is_refused_and_the_clock_stays_usable()
    {
        using ITimer nested = _clock.CreateTimer(_ => _clock.AdvanceAsync(Minute, Cancel), null, Minute, Timeout.InfiniteTimeSpan);

        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => _clock.AdvanceAsync(-Minute, Cancel));
        await Assert.ThrowsAsync<InvalidOperationException>(() => _clock.AdvanceAsync(5 * Minute, Cancel));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _clock.AdvanceAsync(Minute, new CancellationToken(canceled: true)));
        await _clock.AdvanceAsync(Minute, Cancel);

        Assert.Equal(2, _clock.GetUtcNow().Minute);
    }

    private async Task<IHost> StartAsync(string connectionString, Func<CancellationToken, Task> job)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<TimeProvider>(_clock).AddSingleton(job).AddEtcdClient(connectionString).AddEtcdSchedule<Job>("job", "*/10 * * * *");
        IHost host = builder.Build();
        await host.StartAsync(Cancel);
        return host;
    }

    private sealed class Ticker(TimeProvider clock, ConcurrentQueue<string> events) : ILeaderService, IPartitionService
    {
        public Task RunAsync(EtcdLeadership leadership, CancellationToken stoppingToken) => RunAsync(stoppingToken);

        public Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken) => RunAsync(stoppingToken);

        private async Task RunAsync(CancellationToken stopping)
        {
            events.Enqueue("start");
            stopping.WaitHandle.WaitOne(UnseenWork);
            while (true)
            {
                await Task.Delay(10 * Minute, clock, stopping);
                events.Enqueue($"{clock.GetUtcNow():mm:ss}");
            }
        }
    }

    private sealed class Job(Func<CancellationToken, Task> run) : IScheduledJob
    {
        public Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) => run(stoppingToken);
    }
}
