using Etcd.Client;
using Etcd.Client.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.Testing.Tests;

/// <summary>The samples, word for word, so that they compile; <see cref="ReadmeTests"/> compares and runs them.</summary>
internal static class Examples
{
    public static async Task<string?> GreetAsync()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync();
        await using EtcdClient client = etcd.CreateClient();
        await client.Kv.PutAsync("greeting", "hello");
        return (await client.Kv.GetAsync("greeting"))?.Value.ToString();
    }

    public static async Task PassADayAsync()
    {
        var clock = new EtcdTestClock();
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new() { TimeProvider = clock });

        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<TimeProvider>(clock);
        builder.Services.AddEtcdClient(etcd.ConnectionString);
        builder.Services.AddEtcdSchedule<NightlyReport>("[service]/report", "0 3 * * *");
        using IHost host = builder.Build();
        await host.StartAsync();

        await using EtcdClient client = etcd.CreateClient();
        EtcdLeaseGrant lease = await client.Leases.GrantAsync(TimeSpan.FromHours(12));

        await clock.AdvanceAsync(TimeSpan.FromDays(1));

        Assert.Null(await client.Leases.TimeToLiveAsync(lease.Id));
        Assert.Equal(EtcdRunResult.Succeeded, (await client.GetScheduleAsync($"{builder.Environment.ApplicationName}/report"))?.LastRun?.Result);
        await host.StopAsync();
    }

    public static async Task<string?> LoseTheLeaderAsync()
    {
        await using EtcdTestCluster etcd = await EtcdTestCluster.StartAsync();
        await using EtcdClient client = etcd.CreateClient();

        EtcdTestServer stopped = await etcd.StopLeaderAsync();
        EtcdTestServer next = await etcd.GetLeaderAsync();
        await client.Kv.PutAsync("greeting", "hello");
        await stopped.RestartAsync();

        Assert.NotSame(stopped, next);
        await using EtcdClient own = stopped.CreateClient();
        return (await own.Kv.GetAsync("greeting"))?.Value.ToString();
    }

    public static async Task PauseTheLeaderAsync(EtcdTestCluster etcd, EtcdClient client)
    {
        EtcdTestServer leader = await etcd.GetLeaderAsync();
        leader.Pause();
        await client.Kv.PutAsync("greeting", "hello");
        leader.Resume();
    }

    public static async Task<string?> SignInAsync()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new() { UseTls = true, RootPassword = "secret" });
        string connectionString = await etcd.AddUserAsync("orders", "secret too", EtcdRange.Prefix("orders/"));

        await using var orders = new EtcdClient(connectionString);
        await orders.Kv.PutAsync("orders/1", "new");

        return (await orders.Kv.GetAsync("orders/1"))?.Value.ToString();
    }

    public static object[] Mock()
    {
        // For IEtcdLocks.AcquireAsync. Cancel the source to lose the lock.
        using var lost = new CancellationTokenSource();
        EtcdLock fake = EtcdModelFactory.Lock("locks/report", fencingRevision: 7, lostToken: lost.Token);

        // For IEtcdKv.CommitAsync.
        EtcdTxnResult committed = EtcdModelFactory.TxnResult(succeeded: true);
        EtcdException timeout = EtcdModelFactory.TimeoutException(outcomeUnknown: true);
        return [fake, committed, timeout];
    }

    public sealed class EtcdFixture : IAsyncLifetime
    {
        public EtcdTestServer Server { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Server = await EtcdTestServer.StartAsync();

        public ValueTask DisposeAsync() => Server.DisposeAsync();
    }

    private sealed class NightlyReport : IScheduledJob
    {
        public Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) => Task.CompletedTask;
    }
}
