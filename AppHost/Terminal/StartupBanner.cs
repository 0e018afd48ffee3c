using AppHost.Samples;
using Aspire.Hosting.Run;
using Microsoft.Extensions.Hosting;

namespace AppHost.Terminal;

/// <summary>Prints what the start is waiting for, each address once it works, and a first command to try.</summary>
internal sealed class StartupBanner(DistributedApplicationModel model, ResourceNotificationService states, StatusLines status) : BackgroundService
{
    private const string Dashboard = "aspire-dashboard";

    // config/common/Shop/Color and darkorange in base64, as the JSON gateway requires.
    private const string Key = "Y29uZmlnL2NvbW1vbi9TaG9wL0NvbG9y";
    private const string Value = "ZGFya29yYW5nZQ==";

    private static readonly TimeSpan s_lateMemberMax = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_linePause = TimeSpan.FromSeconds(2);

    /// <summary>
    /// cmd and Windows PowerShell need different escapes for JSON's quotes, and the AppHost cannot tell which one runs. So the command for
    /// Windows has no inner double quotes, and nothing that either shell expands.
    /// </summary>
    public static string PutCommand(string url, bool isWindows) => isWindows
        ? $$"""powershell -NoProfile -Command "irm {{url}}/v3/kv/put -Method Post -Body (ConvertTo-Json @{key='{{Key}}';value='{{Value}}'})" """.TrimEnd()
        : $$"""curl {{url}}/v3/kv/put -d '{"key":"{{Key}}","value":"{{Value}}"}'""";

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await GreetAsync(stoppingToken);
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // If the application ends while it starts, the host would report this as a failure.
        }
    }

    private async Task GreetAsync(CancellationToken stoppingToken)
    {
        // Tests may run without the dashboard.
        if (model.Resources.FirstOrDefault(r => r.Name == Dashboard) is { } dashboard)
        {
            await WaitForAsync(dashboard, stoppingToken);
            // "dotnet watch" and editors look for this text.
            Console.WriteLine($"Login to the dashboard at {status.UrlOf(dashboard)}");
        }

        EtcdClusterResource cluster = model.Resources.OfType<EtcdClusterResource>().Single();
        await ShowWaitAsync(WaitForMembersAsync(cluster, stoppingToken), () => cluster.Members);
        await status.PrintMembersAsync(stoppingToken);

        if (model.Resources.OfType<EtcdBrowserResource>().FirstOrDefault() is { } browser)
        {
            await WaitForAsync(browser, stoppingToken);
            Console.WriteLine($"Key browser: {status.UrlOf(browser)}");
        }

        if (model.Resources.FirstOrDefault(r => r.Name == SampleExtensions.ShopName) is { } shop)
        {
            await WaitForAsync(shop, stoppingToken);
            Console.WriteLine($"Sample shop: {status.UrlOf(shop)}");
        }

        Console.WriteLine($"To put a key: {PutCommand(cluster.Members[0].Client.Url, OperatingSystem.IsWindows())}");
        Console.WriteLine("'help' lists the commands; Ctrl+C stops the cluster.");
    }

    private async Task WaitForMembersAsync(EtcdClusterResource cluster, CancellationToken cancellationToken)
    {
        await HealthyAsync(cluster, cancellationToken);
        // If one member fails to start, still report the others.
        await Task.WhenAny(Task.WhenAll(cluster.Members.Select(m => HealthyAsync(m, cancellationToken))), Task.Delay(s_lateMemberMax, cancellationToken));
    }

    private Task<ResourceEvent> HealthyAsync(IResource resource, CancellationToken cancellationToken) =>
        states.WaitForResourceHealthyAsync(resource.Name, WaitBehavior.WaitOnResourceUnavailable, cancellationToken);

    private Task WaitForAsync(IResource resource, CancellationToken cancellationToken) => ShowWaitAsync(HealthyAsync(resource, cancellationToken), () => [resource]);

    private async Task ShowWaitAsync(Task wait, Func<IEnumerable<IResource>> resources)
    {
        string? shown = null;
        while (await Task.WhenAny(wait, Task.Delay(shown is null ? PendingResources.Interval : s_linePause)) != wait)
        {
            if (PendingResources.Describe(states, resources()) is { } pending && pending != shown)
                Console.WriteLine($"Waiting for {shown = pending}");
        }

        await wait;
    }
}
