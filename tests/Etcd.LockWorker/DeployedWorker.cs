using Etcd.Client;
using Etcd.Client.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Etcd.LockWorker;

/// <summary>
/// An instance for RollingDeploymentTests, which also compile this file against the last release. It prints when it starts and ends each piece of work, logs
/// errors to stderr, and shuts down when its input ends.
/// </summary>
internal sealed class DeployedWorker(IEtcdLocks locks) : BackgroundService, IScheduledJob, IPartitionService, ILeaderService
{
    public static async Task RunAsync(string name, string url)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.SetMinimumLevel(LogLevel.Error).AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.AddEtcdConfiguration(
            "etcd",
            settings => (settings.ConnectionString, settings.ServiceName, settings.UseLayers, settings.ReportStatus) = (url, "Orders", true, true),
            source => source.InstanceName = name);
        builder.Services.AddEtcdClient(url);
        builder.Services.AddEtcdSchedule<DeployedWorker>("billing", "* * * * * *", TimeZoneInfo.FindSystemTimeZoneById("Europe/Berlin"), options =>
            (options.Instance, options.Overlap, options.Interruption) = (name, EtcdOverlapPolicy.Wait, EtcdInterruptionPolicy.RunAgain));
        builder.Services.AddEtcdPartitions("outbox", 12, options => options.Instance = name).AddPartitionService<DeployedWorker>();
        builder.Services.AddEtcdLeaderElection("leader").AddLeaderService<DeployedWorker>();
        builder.Services.AddHostedService<DeployedWorker>();
        using IHost host = builder.Build();
        await host.StartAsync();
        await Task.Factory.StartNew(Console.In.ReadToEnd, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await host.StopAsync();
    }

    public Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) =>
        WorkAsync($"schedule {occurrence.FencingRevision} {occurrence.Time.ToUnixTimeSeconds()} {occurrence.IsRepeat}", 500, stoppingToken);

    public Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken) =>
        WorkAsync($"partition-{partition.Name} {partition.FencingRevision}", Timeout.Infinite, stoppingToken);

    public Task RunAsync(EtcdLeadership leadership, CancellationToken stoppingToken) =>
        WorkAsync($"leader {leadership.FencingRevision}", Timeout.Infinite, stoppingToken);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            await using EtcdLock held = await locks.AcquireAsync("account", stoppingToken);
            await WorkAsync($"lock {held.FencingRevision}", 100, stoppingToken);
        }
    }

    private static async Task WorkAsync(string claim, int milliseconds, CancellationToken stopping)
    {
        Console.WriteLine($"start {DateTime.UtcNow.Ticks} {claim}");
        await Task.Delay(milliseconds, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Console.WriteLine($"{(stopping.IsCancellationRequested ? "stop" : "done")} {DateTime.UtcNow.Ticks} {claim}");
    }
}
