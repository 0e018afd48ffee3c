using Etcd.Client;
using Etcd.Client.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Yarp.ReverseProxy.Configuration;

namespace Etcd.Configuration.Tests;

/// <summary>The READMEs' code, to be compiled; see <see cref="ReadmeTests"/>.</summary>
internal static class Examples
{
    public static void Settings(WebApplicationBuilder builder)
    {
        builder.AddEtcdConfiguration("etcd", settings => settings.ConnectionString = "http://localhost:2379");
        builder.Services.Configure<PageOptions>(builder.Configuration.GetSection("Page"));
    }

    public static async Task LockAsync()
    {
        await using var client = new EtcdClient("http://localhost:2379");
        await using var locks = new EtcdLocks(client);
        await using EtcdLock held = await locks.AcquireAsync("Orders/report");
        await WriteReportAsync(held.LostToken);
    }

    public static void Lead(WebApplicationBuilder builder)
    {
        builder.Services.AddEtcdClient("http://localhost:2379");
        builder.Services.AddEtcdLeaderElection("elections/[service]/report").AddHostedService<ReportService>();
    }

    public static void Share(WebApplicationBuilder builder)
    {
        builder.Services.AddEtcdSchedule<NightlyReport>("[service]/report", "0 3 * * *");
        builder.Services.AddEtcdPartitions("[service]/outbox", 64).AddPartitionService<OutboxSender>();
    }

    public static void Connect(WebApplicationBuilder builder)
    {
        builder.Configuration.AddEtcd("http://localhost:2379", "config/Orders/", optional: true, reloadOnChange: true);
        builder.Services.Configure<PaintOptions>(builder.Configuration.GetSection("Paint"));
    }

    public static void Select(WebApplicationBuilder builder)
    {
        builder.Configuration.AddEtcd(source =>
        {
            source.ConnectionString = "Endpoints=http://a:2379,http://b:2379;Username=app;Password=secret";
            source.AddPrefix("config/common/");
            source.AddPrefix("config/Orders/", EtcdValueFormat.ByExtension);
            source.AddKey("orders/settings.json", EtcdValueFormat.Json);
            source.AddPrefix("orders/flags/", section: "Features");
            source.ReloadOnChange = true;
        });
    }

    public static void Validate(WebApplicationBuilder builder)
    {
        builder.AddEtcdConfiguration("etcd", settings => settings.UseLayers = true);
        builder.Services.AddOptions<PaintOptions>().BindConfiguration("Paint").ValidateDataAnnotations();
    }

    public static void Register(WebApplicationBuilder builder)
    {
        builder.AddEtcdConfiguration("etcd", settings =>
        {
            settings.UseLayers = true;
            settings.ReportStatus = true;
        });
        builder.Services.Configure<ShopOptions>(builder.Configuration.GetSection("Shop"));
        builder.Services.AddOptions<ShopOptions>().ValidateDataAnnotations();
    }

    public static void ResolveReferences(EtcdConfigurationSource source, IVault vault)
    {
        source.Selections.Add(EtcdKeySelection.Prefix("config/Orders/") with
        {
            AsyncParser = async (item, cancellation) => item.Value.ToString().Split(':', 2) is ["vault", string name]
                ? [new("", await vault.GetSecretAsync(name, cancellation))]
                : [new("", item.Value.ToString())],
        });
    }

    public static void ValidateProxy(WebApplicationBuilder builder)
    {
        builder.Services.AddReverseProxy().LoadFromConfig(builder.Configuration.GetSection("ReverseProxy"));
        builder.Services.ValidateEtcdConfiguration("YARP", async candidate =>
        {
            IConfigValidator yarp = candidate.Services.GetRequiredService<IConfigValidator>();
            List<Exception> errors = [];
            foreach (IConfigurationSection route in candidate.Configuration.GetSection("ReverseProxy:Routes").GetChildren())
            {
                errors.AddRange(await yarp.ValidateRouteAsync(route.Get<RouteConfig>()! with { RouteId = route.Key }));
                if (!candidate.Configuration.GetSection($"ReverseProxy:Clusters:{route["ClusterId"]}").Exists())
                    candidate.Reject($"The route '{route.Key}' names no existing cluster.");
            }

            foreach (IConfigurationSection cluster in candidate.Configuration.GetSection("ReverseProxy:Clusters").GetChildren())
                errors.AddRange(await yarp.ValidateClusterAsync(cluster.Get<ClusterConfig>()! with { ClusterId = cluster.Key }));
            errors.ForEach(error => candidate.Reject(error.Message));
        });
    }

    public static void Observe(WebApplicationBuilder builder)
    {
        builder.Services.AddEtcdConfiguration();
        builder.Services.AddHealthChecks().AddEtcdConfiguration();
        builder.Services.AddOpenTelemetry()
            .WithTracing(tracing => tracing.AddSource(EtcdConfigurationTelemetry.ActivitySourceName))
            .WithMetrics(metrics => metrics.AddMeter(EtcdConfigurationTelemetry.MeterName));
    }

    private static Task WriteReportAsync(CancellationToken lost) => Task.Delay(Timeout.Infinite, lost);

    public sealed class PageOptions
    {
        public string? Color { get; set; }
    }

    public sealed class NightlyReport : IScheduledJob
    {
        public Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) => Task.CompletedTask;
    }

    public sealed class OutboxSender : IPartitionService
    {
        public Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken) => Task.Delay(Timeout.Infinite, stoppingToken);
    }

    public sealed class ReportService : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.CompletedTask;
    }

    public sealed class PaintOptions
    {
        public string? Color { get; set; }
    }

    public sealed class ShopOptions
    {
        public int Limit { get; set; }
    }

    /// <summary>Stands in for the application's. SolutionTests runs the example against a real one.</summary>
    public sealed class Program;

    public interface IVault
    {
        Task<string> GetSecretAsync(string name, CancellationToken cancellation);
    }
}
