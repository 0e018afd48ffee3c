using System.Globalization;
using System.Text.Json;
using Aspire.Hosting.Testing;
using Etcd.AppHost.Tests.AppHost;
using Etcd.Client;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.AppHost.Tests.Soak;

/// <summary>
/// The samples under load while members are killed at random, also several at once. No acknowledged order is lost or doubled, and what the dashboard
/// shows follows what the members say. ETCD_SOAK_MINUTES sets how long.
/// </summary>
[Trait("Category", "Slow")]
[Trait("Category", "Random")]
public sealed class SoakTests
{
    private const int MinutesDefault = 10;

    // The shop's load ends by itself after a while.
    private static readonly TimeSpan s_loadInterval = TimeSpan.FromMinutes(1);

    // A limit for what never becomes right. How soon it does is in the output.
    private static readonly TimeSpan s_wrongMax = TimeSpan.FromSeconds(30);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Members_die_at_random_and_no_order_is_lost_and_the_dashboard_is_right()
    {
        double minutes = double.Parse(Environment.GetEnvironmentVariable("ETCD_SOAK_MINUTES") ?? $"{MinutesDefault}", CultureInfo.InvariantCulture);
        string cluster = $"soak-{Guid.NewGuid():N}";
        int port = FreePorts.TakeRow(6);
        await using (IDistributedApplicationTestingBuilder builder =
            await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>(["--cluster", cluster, "--port-base", $"{port}"], Cancel))
        await using (DistributedApplication application = await builder.WithoutConsoleCommands().BuildAsync(Cancel))
        {
            await application.StartAsync(Cancel);
            await AllHealthyAsync(application);

            var customers = new SoakCustomers(application);
            var dashboard = new DashboardCheck(application, [.. builder.Resources.OfType<EtcdClusterResource>().Single().Members]);
            int kills = 0;
            using (var time = CancellationTokenSource.CreateLinkedTokenSource(Cancel))
            {
                time.CancelAfter(TimeSpan.FromMinutes(minutes));
                await Task.WhenAll(customers.RunAsync(time.Token), dashboard.RunAsync(time.Token), LoadAsync(application, time.Token), KillAsync(time.Token));
            }

            Cancel.ThrowIfCancellationRequested();
            await AllHealthyAsync(application);
            await using var client = new EtcdClient(string.Join(',', Enumerable.Range(0, 3).Select(i => $"http://localhost:{port + (2 * i)}")));
            // First the shop's figures, since it goes on: etcd has all that they count, and perhaps more.
            JsonElement shop = await ShopAsync(application);
            int orders = await customers.CheckAsync(client);
            ITestOutputHelper output = TestContext.Current.TestOutputHelper!;
            output.WriteLine($"Members killed: {kills} in {minutes} minutes");
            output.WriteLine($"Orders acknowledged: {customers.Acknowledged} of the test, {shop.GetProperty("placed")} of the shop; in etcd: {orders}");
            output.WriteLine($"Requests that failed and were sent again: {customers.Failures}; the longest order: {customers.Longest.TotalSeconds:0.0} s");
            foreach ((string what, TimeSpan wrong) in dashboard.Longest.OrderByDescending(w => w.Value))
                output.WriteLine($"Wrong in the dashboard for at most {wrong.TotalSeconds:0.0} s: {what}");

            foreach ((string member, TimeSpan silent) in dashboard.Silent)
                output.WriteLine($"Too busy to answer for at most {silent.TotalSeconds:0.0} s: {member}");

            Assert.InRange(orders, customers.Acknowledged + shop.GetProperty("placed").GetInt32(), int.MaxValue);
            Assert.Equal((0, 0), (shop.GetProperty("lost").GetInt32(), shop.GetProperty("doubled").GetInt32()));
            Assert.All(dashboard.Longest, shown => Assert.InRange(shown.Value, TimeSpan.Zero, s_wrongMax));
            await application.StopAsync(Cancel);

            async Task KillAsync(CancellationToken cancellationToken)
            {
                Random random = Seeded.NewRandom();
                while (await DelayAsync(TimeSpan.FromSeconds(random.Next(1, 8)), cancellationToken))
                {
                    // One that is down already cannot be killed.
                    if ((await application.ResourceCommands.ExecuteCommandAsync($"etcd-{random.Next(3)}", "kill", Cancel)).Success)
                        kills++;

                    // One time in three, the next one dies while this one starts. Otherwise the cluster recovers, however slow the machine is.
                    if (random.Next(3) > 0)
                        await AllHealthyAsync(application);
                }
            }
        }

        Directory.Delete(Path.Combine(Projects.AppHost.ProjectPath, ".data", cluster), recursive: true);
    }

    /// <summary>Waits, and returns false when the time is over.</summary>
    internal static async Task<bool> DelayAsync(TimeSpan delay, CancellationToken cancellationToken)
    {
        await Task.Delay(delay, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !cancellationToken.IsCancellationRequested;
    }

    private static async Task AllHealthyAsync(DistributedApplication application)
    {
        foreach (string name in new[] { "etcd", "etcd-0", "etcd-1", "etcd-2", "shop", "orders-0", "orders-1", "orders-2" })
            await application.ResourceNotifications.WaitForResourceHealthyAsync(name, WaitBehavior.WaitOnResourceUnavailable, Cancel);
    }

    private static async Task LoadAsync(DistributedApplication application, CancellationToken cancellationToken)
    {
        using HttpClient shop = application.CreateHttpClient("shop", "http");
        do
            (await shop.PutAsync("/load", null, Cancel)).Dispose();
        while (await DelayAsync(s_loadInterval, cancellationToken));

        (await shop.DeleteAsync("/load", Cancel)).Dispose();
    }

    /// <summary>The shop's own figures of its orders.</summary>
    private static async Task<JsonElement> ShopAsync(DistributedApplication application)
    {
        const string Data = "data: ";
        using HttpClient shop = application.CreateHttpClient("shop", "http");
        using var states = new StreamReader(await shop.GetStreamAsync("/live", Cancel));
        return JsonSerializer.Deserialize<JsonElement>((await states.ReadLineAsync(Cancel))![Data.Length..]).GetProperty("orders");
    }
}
