using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.VirtualTime.Tests.Hosting;

/// <summary>Whole hosts with elections, schedules and partitions, whose code records what it is given.</summary>
public abstract class HostSuite : WorkSuite
{
    protected override string Url => Member.Url;

    protected Task PassAsync(int seconds) => World.PassAsync(TimeSpan.FromSeconds(seconds));

    /// <summary>Adds an election, four partitions and a job every five seconds.</summary>
    protected static void AddAll(IServiceCollection services, string name)
    {
        services.AddEtcdLeaderElection($"elections/{name}").AddLeaderService<App>();
        services.AddEtcdPartitions(name, 4).AddPartitionService<App>();
        services.AddEtcdSchedule<App>(name, TimeSpan.FromSeconds(5));
    }

    protected App Build(string service, Action<IServiceCollection> add, IEtcdClient? client = null)
    {
        var app = new App();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = service });
        add(World.Clock.AddTo(builder.Services).AddSingleton(app).AddSingleton(client ?? NewClient()));
        builder.Logging.AddProvider(new FakeLoggerProvider(app.Logged));
        builder.Services.AddSingleton<IHostedService>(app);
        Keep((IAsyncDisposable)(app.Host = builder.Build()));
        return app;
    }

    protected async Task<App> StartAsync(string service, Action<IServiceCollection> add, IEtcdClient? client = null)
    {
        App app = Build(service, add, client);
        await app.Host.StartAsync(Token);
        return app;
    }

    /// <summary>Enables authentication, with a user whose role, "app", has these prefixes.</summary>
    protected async Task<(EtcdClient Root, EtcdClient User)> RestrictAsync(params string[] prefixes)
    {
        await Client.Auth.AddRoleAsync("app", cancellationToken: Token);
        foreach (string user in (string[])["root", "app"])
        {
            await Client.Auth.AddUserAsync(user, user, cancellationToken: Token);
            await Client.Auth.GrantRoleAsync(user, user, cancellationToken: Token);
        }

        foreach (string prefix in prefixes)
            await Client.Auth.GrantPermissionAsync("app", EtcdPermissionType.ReadWrite, EtcdRange.Prefix(prefix), cancellationToken: Token);
        await Client.Auth.EnableAsync(cancellationToken: Token);
        return (NewClient($"Endpoints={Url};Username=root;Password=root"), NewClient($"Endpoints={Url};Username=app;Password=app"));
    }

    protected sealed class App : ILeaderService, IPartitionService, IScheduledJob, IHostedService
    {
        public IHost Host { get; set; } = null!;

        public FakeLogCollector Logged { get; } = new();

        public Func<Task> Startup { get; set; } = static () => Task.CompletedTask;

        public Func<CancellationToken, Task> Job { get; set; } = static _ => Task.CompletedTask;

        public List<EtcdLeadership> Terms { get; } = [];

        public List<EtcdPartition> Partitions { get; } = [];

        public List<EtcdOccurrence> Runs { get; } = [];

        public T Get<T>()
            where T : notnull => Host.Services.GetRequiredService<T>();

        public int CountLogged(int id) => Logged.GetSnapshot().Count(record => record.Id.Id == id && record.Category == "Etcd.Client.Hosting");

        public async Task<string[]> ComplaintsAsync() =>
            [.. (await Get<HealthCheckService>().CheckHealthAsync()).Entries.Values.Where(static e => e.Status != HealthStatus.Healthy).Select(static e => e.Description!)];

        Task IHostedService.StartAsync(CancellationToken cancellationToken) => Startup();

        Task IHostedService.StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        Task ILeaderService.RunAsync(EtcdLeadership leadership, CancellationToken stoppingToken) => HoldAsync(Terms, leadership, stoppingToken);

        Task IPartitionService.RunAsync(EtcdPartition partition, CancellationToken stoppingToken) => HoldAsync(Partitions, partition, stoppingToken);

        Task IScheduledJob.RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken)
        {
            Runs.Add(occurrence);
            return Job(stoppingToken);
        }

        private static async Task HoldAsync<T>(List<T> held, T claim, CancellationToken stopping)
        {
            held.Add(claim);
            await Task.Delay(Timeout.Infinite, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            held.Remove(claim);
        }
    }
}
