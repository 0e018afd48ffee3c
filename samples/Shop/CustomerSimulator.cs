using System.Diagnostics;
using Etcd.Client;
using Polly;

namespace Shop;

/// <summary>Simulates twenty customers. They order occasionally or, for five minutes on request, ten times a second each.</summary>
internal sealed class CustomerSimulator(IHttpClientFactory http, IEtcdClient etcd, OrderAudit orderAudit, OrderStatistics figures) : BackgroundService
{
    /// <summary>The name of the HTTP client.</summary>
    public const string Orders = "orders";

    // At the normal pace, a customer orders once in this many intervals.
    private const int RestingTurns = 50;

    // Only one order in this many is traced. Tracing all would bury everything else in the dashboard.
    private const int TracedShare = 100;

    private static readonly string[] s_names =
    [
        "ada", "alan", "barbara", "dennis", "donald", "edsger", "frances", "grace", "hedy", "jean",
        "john", "katherine", "ken", "leslie", "margaret", "niklaus", "radia", "robin", "sophie", "tony",
    ];

    private static readonly TimeSpan s_turn = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_hurry = TimeSpan.FromMinutes(5);

    private long _hurriedAt;

    public bool AreHurried => _hurriedAt != 0 && Stopwatch.GetElapsedTime(_hurriedAt) < s_hurry;

    public void Hurry() => _hurriedAt = Stopwatch.GetTimestamp();

    public void Rest() => _hurriedAt = 0;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // The services start together, and an order would fail until an instance of the orders service has registered.
        await new EtcdEndpointManager(etcd, $"services/{Orders}").FollowAsync(stoppingToken).FirstAsync(set => set.Endpoints.Count > 0, stoppingToken);

        // The watch starts before the first order, so that it reports all of them.
        await using EtcdWatcher orders = await etcd.Watch.StartAsync(
            EtcdRange.Prefix("orders/"), new() { OnCompaction = EtcdCompactionPolicy.ListAgain, NoDeletes = true }, stoppingToken);
        Task[] shopping = s_names.Select((name, i) => ShopAsync(name, i, stoppingToken)).ToArray();
        await foreach (EtcdWatchBatch batch in orders.WithCancellation(stoppingToken))
            orderAudit.Read(batch);

        await Task.WhenAll(shopping);
    }

    private async Task ShopAsync(string customer, int turn, CancellationToken stoppingToken)
    {
        using HttpClient client = http.CreateClient(Orders);
        // Stagger the customers, so that they do not all order at the same moment.
        await Task.Delay(s_turn * turn / s_names.Length, stoppingToken);
        using var timer = new PeriodicTimer(s_turn);
        for (; await timer.WaitForNextTickAsync(stoppingToken); turn++)
        {
            if (AreHurried || turn % RestingTurns == 0)
                await OrderAsync(client, customer, turn, stoppingToken);
        }
    }

    private async Task OrderAsync(HttpClient client, string customer, int turn, CancellationToken stoppingToken)
    {
        using Activity trace = new Activity("order").SetIdFormat(ActivityIdFormat.W3C).Start();
        trace.ActivityTraceFlags = turn % TracedShare == 0 ? ActivityTraceFlags.Recorded : ActivityTraceFlags.None;
        string id = Guid.CreateVersion7().ToString("N");
        orderAudit.Ask(id);
        long startedAt = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                using HttpResponseMessage answer = await client.PutAsync($"/orders/{customer}/{id}", null, stoppingToken);
                answer.EnsureSuccessStatusCode();
                Receipt receipt = (await answer.Content.ReadFromJsonAsync<Receipt>(stoppingToken))!;
                orderAudit.Acknowledge(id, receipt.Revision);
                figures.AddOrder(Stopwatch.GetElapsedTime(startedAt), receipt.Price);
                return;
            }
            catch (Exception e) when (e is HttpRequestException or ExecutionRejectedException)
            {
                figures.AddError();
                await Task.Delay(s_patience, stoppingToken);
            }
        }
    }

    private sealed record Receipt(decimal Price, long Revision);
}
