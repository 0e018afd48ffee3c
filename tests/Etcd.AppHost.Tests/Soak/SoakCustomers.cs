using System.Diagnostics;
using System.Text.Json;
using Aspire.Hosting.Testing;
using Etcd.Client;

namespace Etcd.AppHost.Tests.Soak;

/// <summary>Customers who remember each order that was acknowledged to them, and look in the end whether etcd has it.</summary>
internal sealed class SoakCustomers(DistributedApplication application)
{
    private const int Count = 5;

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, int> _numbers = [];

    public int Acknowledged => _numbers.Count;

    public int Failures { get; private set; }

    public TimeSpan Longest { get; private set; }

    /// <summary>Places orders until the time is over, and then ends those that have begun.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => Task.WhenAll(Enumerable.Range(0, Count).Select(i => RunAsync($"soak-{i}", cancellationToken)));

    /// <summary>Compares all orders in etcd with what was acknowledged, and returns how many there are.</summary>
    public async Task<int> CheckAsync(EtcdClient client)
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        var stored = new List<(string Key, string Customer, int Number, long Fence)>();
        await foreach (EtcdKeyValue order in client.Kv.ListAsync(EtcdRange.Prefix("orders/"), cancellationToken: cancel))
        {
            JsonElement value = JsonSerializer.Deserialize<JsonElement>(order.Value.Span);
            // It was written once.
            Assert.Equal(1, order.Version);
            stored.Add((order.Key.ToString(), order.Key.ToString().Split('/')[1], value.GetProperty("Number").GetInt32(), value.GetProperty("Fence").GetInt64()));
        }

        var numbers = stored.ToDictionary(o => o.Key, o => o.Number);
        Assert.All(_numbers, order => Assert.Equal(order.Value, numbers.GetValueOrDefault(order.Key)));
        foreach (IGrouping<string, (string Key, string Customer, int Number, long Fence)> customer in stored.GroupBy(o => o.Customer))
        {
            // One after the other: no number is missing or there twice, and each holder of the lock had a higher fence than the one before.
            (string, string, int Number, long Fence)[] orders = [.. customer.OrderBy(o => o.Number)];
            Assert.Equal(Enumerable.Range(1, orders.Length), orders.Select(o => o.Number));
            Assert.All(orders.Zip(orders.Skip(1)), pair => Assert.True(pair.First.Fence < pair.Second.Fence));
        }

        return stored.Count;
    }

    private async Task RunAsync(string customer, CancellationToken cancellationToken)
    {
        using HttpClient first = application.CreateHttpClient("orders-0", "http");
        using HttpClient second = application.CreateHttpClient("orders-1", "http");
        for (int i = 0; await SoakTests.DelayAsync(s_pause, cancellationToken); i++)
        {
            string order = $"orders/{customer}/{i}";
            long startedAt = Stopwatch.GetTimestamp();
            for (int attempt = 0; !await TryPlaceAsync((i + attempt) % 2 == 0 ? first : second, order); attempt++)
                await Task.Delay(s_pause, TestContext.Current.CancellationToken);

            lock (_lock)
                Longest = TimeSpan.FromTicks(Math.Max(Longest.Ticks, Stopwatch.GetElapsedTime(startedAt).Ticks));
        }
    }

    private async Task<bool> TryPlaceAsync(HttpClient instance, string order)
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        try
        {
            using HttpResponseMessage answer = await instance.PutAsync(order, null, cancel);
            int number = (await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>(cancel)).GetProperty("number").GetInt32();
            lock (_lock)
                _numbers.Add(order, number);

            return true;
        }
        catch (Exception e) when (!cancel.IsCancellationRequested && e is HttpRequestException or OperationCanceledException)
        {
            lock (_lock)
                Failures++;

            return false;
        }
    }
}
