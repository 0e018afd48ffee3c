using Etcd.Client.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Client.Tests.Suites;

/// <summary>One instance of an application with schedules or partitions, whose user code the test supplies.</summary>
public sealed class WorkInstance : IAsyncDisposable
{
    private readonly ServiceProvider _services;
    private readonly IHostedService[] _hosted;
    private readonly TimeProvider _clock;

    public WorkInstance(string name, EtcdClient client, TimeProvider clock, Action<IServiceCollection> add)
    {
        (Name, Client, _clock) = (name, client, clock);
        IServiceCollection services = new ServiceCollection()
            .AddSingleton(this).AddSingleton<IEtcdClient>(client).AddSingleton(clock)
            .AddLogging(logging => logging.AddProvider(new FakeLoggerProvider(Logged)));
        add(services);
        _services = services.BuildServiceProvider(validateScopes: true);
        _hosted = [.. _services.GetServices<IHostedService>()];
    }

    public string Name { get; }

    public EtcdClient Client { get; }

    public FakeTimeProvider Clock => (FakeTimeProvider)_clock;

    public FakeLogCollector Logged { get; } = new();

    public Func<EtcdPartition, CancellationToken, Task> Serve { get; set; } = static (_, stopping) => Task.Delay(Timeout.Infinite, stopping);

    public Func<EtcdOccurrence, CancellationToken, Task> Run { get; set; } = static (_, _) => Task.CompletedTask;

    public IReadOnlyList<EtcdPartition> Owned => Get<IEtcdPartitions>().Owned;

    public T Get<T>()
        where T : notnull => _services.GetRequiredService<T>();

    public int CountLogged(int id) => Logged.GetSnapshot().Count(record => record.Id.Id == id && record.Category == "Etcd.Client.Hosting");

    /// <summary>What its only health check reports; null if it is healthy.</summary>
    public async ValueTask<string?> ComplaintAsync()
    {
        HealthReportEntry entry = Assert.Single((await Get<HealthCheckService>().CheckHealthAsync()).Entries).Value;
        Assert.NotEqual(HealthStatus.Unhealthy, entry.Status);
        return entry.Status == HealthStatus.Healthy ? null : entry.Description;
    }

    public Task StartAsync() => Task.WhenAll(_hosted.Select(static service => service.StartAsync(CancellationToken.None)));

    public Task StopAsync() => Task.WhenAll(_hosted.Select(static service => service.StopAsync(CancellationToken.None)));

    /// <summary>Ends it as a crash would: its leases and keys stay.</summary>
    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        await _services.DisposeAsync();
    }

    public sealed class Service(WorkInstance instance) : IPartitionService
    {
        public Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken) => instance.Serve(partition, stoppingToken);
    }

    public sealed class Job(WorkInstance instance) : IScheduledJob
    {
        public Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) => instance.Run(occurrence, stoppingToken);
    }
}
