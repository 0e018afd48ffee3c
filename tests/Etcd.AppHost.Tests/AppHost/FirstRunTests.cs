using System.Net;
using System.Text.Json;
using Aspire.Hosting.Testing;
using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.AppHost.Tests.AppHost;

/// <summary>
/// Goal: the AppHost works with only the .NET SDK. Method: its own Program runs three members and one sample on the real orchestrator.
/// <see cref="RunningAppHostTests"/> starts the rest too.
/// </summary>
public sealed class FirstRunTests : IDisposable
{
    private const string Service = "orders-0";

    private readonly string _cluster = $"first-{Guid.NewGuid():N}";
    private readonly CancellationTokenSource _limit = new(2 * Patience);

    private CancellationToken Cancel => _limit.Token;

    [Fact]
    public async Task The_AppHost_serves_a_live_setting_a_lock_and_an_election()
    {
        await using IDistributedApplicationTestingBuilder builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>(
            ["--cluster", _cluster, "--port-base", $"{FreePorts.TakeRow(6)}"], Cancel);
        foreach (IResource unused in builder.Resources.Where(static r => r is EtcdBrowserResource or ProjectResource { Name: not Service }).ToArray())
            builder.Resources.Remove(unused);

        await using DistributedApplication app = await builder.WithoutConsoleCommands().BuildAsync(Cancel);
        await app.StartAsync(Cancel);
        await app.ResourceNotifications.WaitForResourceHealthyAsync(Service, Cancel);
        using HttpClient orders = app.CreateHttpClient(Service, "http");
        await using var client = new EtcdClient($"Endpoints={await app.GetConnectionStringAsync("etcd", Cancel)};Timeout={Patience}");
        await using EtcdSession first = await client.Leases.CreateSessionAsync(Patience, Cancel);
        await using EtcdSession second = await client.Leases.CreateSessionAsync(Patience, Cancel);

        await ChangeSettingAsync(client, orders);
        await HandOverLockAsync(client, new(first, "lock"), new(second, "lock"));
        await HandOverLeadershipAsync(client, new(first, "election"), new(second, "election"));
    }

    public void Dispose()
    {
        _limit.Dispose();
        string data = Path.Combine(Projects.AppHost.ProjectPath, ".data", _cluster);
        if (Directory.Exists(data))
            Directory.Delete(data, recursive: true);
    }

    private async Task ChangeSettingAsync(EtcdClient client, HttpClient orders)
    {
        decimal? seeded = null;
        await UntilAsync(async () => (seeded = await PriceAsync(orders)) is not null);
        Assert.Equal(25, seeded);

        await client.Kv.PutAsync("config/common/Shop/Price", "40", null, Cancel);

        await UntilAsync(async () => await PriceAsync(orders) == 40);
    }

    private async Task HandOverLockAsync(EtcdClient client, EtcdMutex first, EtcdMutex second)
    {
        EtcdLock held = await first.LockAsync(Cancel);
        Task<EtcdLock> waiting = second.LockAsync(Cancel).AsTask();
        await UntilQueuedAsync(client, "lock/");
        Assert.False(waiting.IsCompleted);

        await held.DisposeAsync();

        await using EtcdLock next = await waiting;
        Assert.False((await client.Kv.CommitAsync(new EtcdTxn().If(held.StillHeld), null, Cancel)).Succeeded);
        Assert.True((await client.Kv.CommitAsync(new EtcdTxn().If(next.StillHeld), null, Cancel)).Succeeded);
    }

    private async Task HandOverLeadershipAsync(EtcdClient client, EtcdElection first, EtcdElection second)
    {
        EtcdLeadership leader = await first.CampaignAsync("first", Cancel);
        Task<EtcdLeadership> waiting = second.CampaignAsync("second", Cancel).AsTask();
        await UntilQueuedAsync(client, "election/");
        Assert.Equal("first", (await second.GetLeaderAsync(Cancel))?.Value.ToString());
        Assert.False(waiting.IsCompleted);

        await leader.DisposeAsync();

        await using EtcdLeadership next = await waiting;
        Assert.Equal("second", (await first.GetLeaderAsync(Cancel))?.Value.ToString());
    }

    private Task UntilQueuedAsync(EtcdClient client, string prefix) =>
        UntilAsync(async () => await client.Kv.CountAsync(EtcdRange.Prefix(prefix), null, Cancel) == 2, $"two keys in {prefix}");

    /// <summary>The price of a new order. Null if the service asks to try again, as it may while the members elect a leader.</summary>
    private async Task<decimal?> PriceAsync(HttpClient orders)
    {
        using HttpResponseMessage response = await orders.PutAsync($"/orders/ada/{Guid.NewGuid():N}", null, Cancel);
        return response.StatusCode == HttpStatusCode.ServiceUnavailable
            ? null
            : (await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>(Cancel)).GetProperty("price").GetDecimal();
    }
}
