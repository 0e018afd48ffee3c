using AppHost.Samples;
using Microsoft.Extensions.Hosting;

namespace AppHost.Terminal;

/// <summary>Prints the dashboard's address, the members' state once they are up, and a first command to try.</summary>
internal sealed class Greeting(DistributedApplicationModel model, ResourceNotificationService states, StatusLines status) : BackgroundService
{
    private const string Dashboard = "aspire-dashboard";

    // config/common/Shop/Color and darkorange in base64, as the JSON gateway requires.
    private const string Color = """{"key":"Y29uZmlnL2NvbW1vbi9TaG9wL0NvbG9y","value":"ZGFya29yYW5nZQ=="}""";

    private static readonly TimeSpan s_lateMemberMax = TimeSpan.FromSeconds(30);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // Tests may run without the dashboard.
        if (model.Resources.FirstOrDefault(r => r.Name == Dashboard) is { } dashboard)
        {
            await states.WaitForResourceHealthyAsync(Dashboard, WaitBehavior.WaitOnResourceUnavailable, stoppingToken);
            // "dotnet watch" and editors look for this text.
            Console.WriteLine($"Login to the dashboard at {status.UrlOf(dashboard)}");
        }

        EtcdClusterResource cluster = model.Resources.OfType<EtcdClusterResource>().Single();
        await states.WaitForResourceHealthyAsync(cluster.Name, WaitBehavior.WaitOnResourceUnavailable, stoppingToken);
        // If one member fails to start, still report the others.
        await Task.WhenAny(
            Task.WhenAll(cluster.Members.Select(m => states.WaitForResourceHealthyAsync(m.Name, WaitBehavior.WaitOnResourceUnavailable, stoppingToken))),
            Task.Delay(s_lateMemberMax, stoppingToken));
        await status.PrintMembersAsync(stoppingToken);

        if (model.Resources.OfType<EtcdBrowserResource>().FirstOrDefault() is { } browser)
        {
            await states.WaitForResourceHealthyAsync(browser.Name, WaitBehavior.WaitOnResourceUnavailable, stoppingToken);
            Console.WriteLine($"Key browser: {status.UrlOf(browser)}");
        }

        if (model.Resources.FirstOrDefault(r => r.Name == SampleExtensions.ShopName) is { } shop)
        {
            await states.WaitForResourceHealthyAsync(shop.Name, WaitBehavior.WaitOnResourceUnavailable, stoppingToken);
            Console.WriteLine($"Sample shop: {status.UrlOf(shop)}");
        }

        Console.WriteLine($"To put a key: curl {cluster.Members[0].Client.Url}/v3/kv/put -d '{Color}'");
        Console.WriteLine("'help' lists the commands; Ctrl+C stops the cluster.");
    }
}
