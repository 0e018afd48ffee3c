using System.Text.Json.Serialization.Metadata;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Etcd.Client;
using Etcd.Configuration;
using Medallion.Threading;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Examples;

/// <summary>What the examples in the documentation take for granted. <see cref="Etcd.Testing.Tests.DocumentationTests"/> compiles them with it.</summary>
internal abstract class ExampleSurroundings
{
    protected static WebApplicationBuilder builder => throw new NotSupportedException();

    protected static WebApplication app => throw new NotSupportedException();

    protected static IServiceCollection services => throw new NotSupportedException();

    protected static IConfigurationRoot root => throw new NotSupportedException();

    protected static EtcdConfigurationSource source => throw new NotSupportedException();

    protected static IDistributedLockProvider provider => throw new NotSupportedException();

    protected static IEtcdClient client => throw new NotSupportedException();

    protected static IEtcdClient destination => throw new NotSupportedException();

    protected static EtcdSession session => throw new NotSupportedException();

    protected static EtcdElection election => throw new NotSupportedException();

    protected static EtcdLock held => throw new NotSupportedException();

    protected static EtcdCache cache => throw new NotSupportedException();

    protected static EtcdKeyValue seen => throw new NotSupportedException();

    protected static IResourceBuilder<EtcdClusterResource> etcd => throw new NotSupportedException();

    protected static string spec => throw new NotSupportedException();

    protected static CancellationToken stopping => throw new NotSupportedException();

    protected static Task MigrateAsync() => throw new NotSupportedException();

    protected static Task MeasureAsync() => throw new NotSupportedException();

    protected static Task LeadAsync(CancellationToken stopping) => throw new NotSupportedException();

    protected static Task<string> CountAsync(CancellationToken stopping) => throw new NotSupportedException();

    protected static Task WriteReportAsync(CancellationToken stopping = default) => throw new NotSupportedException();

    protected static Task UseSchemaAsync(CancellationToken stopping) => throw new NotSupportedException();

    protected static Task ChangeSchemaAsync(CancellationToken stopping) => throw new NotSupportedException();

    protected static Task DownloadAsync(CancellationToken stopping) => throw new NotSupportedException();

    protected static Task WorkAsync(CancellationToken stopping) => throw new NotSupportedException();

    protected static void Show(EtcdCacheView view) => throw new NotSupportedException();
}

/// <summary>What the examples for an AppHost take for granted.</summary>
internal abstract class AppHostSurroundings : ExampleSurroundings
{
    protected static new IDistributedApplicationBuilder builder => throw new NotSupportedException();
}

internal sealed record Settings(string Color);

/// <summary>In an application, the compiler generates it.</summary>
internal static class AppJson
{
    internal static class Default
    {
        public static JsonTypeInfo<Settings> Settings => throw new NotSupportedException();
    }
}

internal sealed class Scheduler : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => throw new NotSupportedException();
}

internal sealed class ReportService : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => throw new NotSupportedException();
}

internal sealed class PageOptions;

internal sealed class ShopOptions;

internal sealed class Cleaner : Etcd.Client.Hosting.ILeaderService
{
    public Task RunAsync(EtcdLeadership leadership, CancellationToken stoppingToken) => throw new NotSupportedException();
}

internal sealed class NightlyReport : Etcd.Client.Hosting.IScheduledJob
{
    public Task RunAsync(Etcd.Client.Hosting.EtcdOccurrence occurrence, CancellationToken stoppingToken) => throw new NotSupportedException();
}

internal sealed class OutboxSender : Etcd.Client.Hosting.IPartitionService
{
    public Task RunAsync(Etcd.Client.Hosting.EtcdPartition partition, CancellationToken stoppingToken) => throw new NotSupportedException();
}

/// <summary>In an AppHost, the build generates it.</summary>
internal static class Projects
{
    internal sealed class Orders : IProjectMetadata
    {
        public string ProjectPath => throw new NotSupportedException();
    }
}

internal sealed class Payments
{
    public Task<bool> ChargeAsync() => throw new NotSupportedException();
}
