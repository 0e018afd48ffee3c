using Aspire.Hosting.Testing;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>Stopping the application, on the real orchestrator.</summary>
[Trait("Category", "Slow")]
public sealed class ShutdownTests
{
    [Fact]
    public async Task Resources_that_stopped_with_the_application_fail_no_health_check()
    {
        using var limit = new CancellationTokenSource(2 * Patience);
        IDistributedApplicationTestingBuilder builder = RunningClusters.CreateBuilder();
        builder.AddEtcd("etcd", FreePorts.TakeRow(2)).WithBrowser();
        await using DistributedApplication application = await builder.BuildAsync(limit.Token);
        await application.StartAsync(limit.Token);
        await application.ResourceNotifications.WaitForResourceHealthyAsync("etcd", limit.Token);
        await application.ResourceNotifications.WaitForResourceHealthyAsync("etcd-browser", limit.Token);
        HealthCheckService checks = application.Services.GetRequiredService<HealthCheckService>();
        string[] names = [.. (await checks.CheckHealthAsync(limit.Token)).Entries.Keys];
        Assert.Contains(names, static name => name.StartsWith("etcd-browser", StringComparison.Ordinal));

        await application.StopAsync(limit.Token);

        // Aspire cancels its checks later in the shutdown. A result before that would be logged as an error. A status call may take 5 s.
        using var monitor = new CancellationTokenSource(TimeSpan.FromSeconds(10));
        await Task.WhenAll(names.Select(
            name => Assert.ThrowsAnyAsync<OperationCanceledException>(() => checks.CheckHealthAsync(c => c.Name == name, monitor.Token))));
    }
}
