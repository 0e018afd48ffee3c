using Etcd.Client;

namespace Etcd.Testing.Tests;

/// <summary>The README's code, word for word, so that it compiles; <see cref="ReadmeTests"/> compares them and runs it.</summary>
internal static class Examples
{
    public static async Task<string?> GreetAsync()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync();
        await using EtcdClient client = etcd.CreateClient();
        await client.Kv.PutAsync("greeting", "hello");
        return (await client.Kv.GetAsync("greeting"))?.Value.ToString();
    }

    public static async Task<bool> ExpireAsync()
    {
        var clock = new FakeTimeProvider();
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new() { TimeProvider = clock });
        await using EtcdClient client = etcd.CreateClient();
        EtcdLeaseGrant lease = await client.Leases.GrantAsync(TimeSpan.FromMinutes(10));
        await client.Kv.PutAsync("workers/1", "here", new EtcdPutOptions { Lease = lease.Id });

        clock.Advance(TimeSpan.FromMinutes(10));
        while (await client.Kv.GetAsync("workers/1") is not null)
            await Task.Delay(10);

        return await client.Leases.TimeToLiveAsync(lease.Id) is null;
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

    public sealed class EtcdFixture : IAsyncLifetime
    {
        public EtcdTestServer Server { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Server = await EtcdTestServer.StartAsync();

        public ValueTask DisposeAsync() => Server.DisposeAsync();
    }
}
