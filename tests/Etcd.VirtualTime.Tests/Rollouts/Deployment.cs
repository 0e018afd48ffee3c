using Etcd.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Primitives;

namespace Etcd.VirtualTime.Tests.Rollouts;

/// <summary>
/// A service's instances under a platform that replaces one only when its successor is ready, with clients that call all of them.
/// An instance reads <c>Mode</c> only at startup, and that says how it fails.
/// </summary>
internal sealed class Deployment(World world, VirtualMember[] cluster, string prefix, string service) : IAsyncDisposable
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(200);

    private readonly CancellationTokenSource _end = new();
    private readonly List<WebApplication> _apps = [];
    private int _generation;
    private Task _rolling = Task.CompletedTask;
    private Task? _traffic;

    /// <summary>All instances that have ever started.</summary>
    public List<Pod> All { get; } = [];

    public Pod[] Running => [.. All.Where(static pod => pod.IsRunning)];

    /// <summary>The version of the instances that start from now on.</summary>
    public string Version { get; set; } = "v1";

    public int Restarts { get; private set; }

    /// <summary>The messages of the starts that have failed.</summary>
    public List<string> FailedStarts { get; } = [];

    public bool HasTraffic { get; set; } = true;

    public Action<WebApplicationBuilder> Configure { get; set; } = static _ => { };

    public Action<EtcdConfigurationSource> ConfigureSource { get; set; } = static _ => { };

    /// <summary>Completes when the latest restart has replaced all instances.</summary>
    public Task Rolled => _rolling;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async Task<Deployment> ScaleOutAsync(int count)
    {
        for (int i = 0; i < count; i++)
            await StartAsync(Version);
        return this;
    }

    /// <summary>Returns immediately, as <c>kubectl rollout restart</c> does.</summary>
    public Task RestartAsync(CancellationToken cancellation)
    {
        Restarts++;
        _rolling = RollAsync(++_generation, _rolling);
        return Task.CompletedTask;
    }

    /// <returns>Null if the start has failed.</returns>
    public async Task<Pod?> StartAsync(string version)
    {
        _traffic ??= CallAsync();
        await world.PassAsync(Step);

        // A load blocks, and another one may be in progress.
        await UntilAsync(static () => !SerialPool.IsBlocked);
        var pod = new Pod($"{service}-{All.Count + FailedStarts.Count}", version, _generation, Array.ConvertAll(cluster, world.NewPort));
        try
        {
            await LaunchAsync(pod);
            All.Add(pod);
            return pod;
        }
        catch (Exception e) when (e is EtcdConfigurationException or InvalidOperationException)
        {
            FailedStarts.Add(e.Message);
            await (pod.Mode == "killed" ? pod.CrashAsync() : pod.StopAsync());
            return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await Task.WhenAll(_rolling, _traffic ?? Task.CompletedTask);
        foreach (Pod pod in Running)
            await pod.StopAsync();

        // Until then, the process-wide list of meter listeners keeps each host alive, and with it the world.
        foreach (WebApplication app in _apps)
            await app.DisposeAsync();
    }

    private async Task LaunchAsync(Pod pod)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseTestServer();
        world.Clock.AddTo(builder.Services).AddRoutingCore();
        IConfiguration settings = builder.Configuration;
        builder.AddEtcdSource(source =>
        {
            (source.ConnectionString, source.ReloadOnChange, source.TimeProvider) = (string.Join(',', pod.Links.Select(static l => l.Url)), true, world.Clock);
            (source.AddPrefix(prefix).ReportAs, source.InstanceName, source.BuildId) = (service, pod.Name, service + pod.Version);
            ConfigureSource(source);
        });
        (pod.Provider, pod.Mode) = (builder.Configuration.GetEtcdProviders().Single(), settings["Mode"]);
        pod.Seen.Add(pod.Mode);
        if (pod.Mode == "killed")
            throw new InvalidOperationException("It was killed.");

        long startedAt = world.Clock.GetTimestamp();
        builder.Services.AddHealthChecks().AddEtcdConfiguration().AddCheck("db", () => (pod.Mode, world.Clock.GetElapsedTime(startedAt).TotalSeconds) switch
        {
            ("unready", _) or ("slow", < 90) => HealthCheckResult.Unhealthy(),
            ("degraded", _) or ("sickens", > 10) => HealthCheckResult.Degraded(),
            _ => HealthCheckResult.Healthy(),
        });
        if (pod.Mode == "no start")
            builder.Services.AddHostedService<FailingService>();
        if (pod.Mode == "no worker")
            builder.Services.AddHostedService<FailingWorker>();
        Configure(builder);
        WebApplication app = pod.App = builder.Build();
        _apps.Add(app);
        ChangeToken.OnChange(settings.GetReloadToken, () => pod.Seen.Add(pod.Provider.Components.Port.State.Visible.Values.AsReadOnly().GetValueOrDefault("Mode")));
        app.MapGet("/", () => Results.StatusCode(pod.Mode switch { "500" => 500, "401" => 401, _ => 200 }));
        await app.StartAsync(Token);
        pod.IsRunning = true;
        if (pod.Mode == "no worker")
        {
            await UntilAsync(() => app.Lifetime.ApplicationStopping.IsCancellationRequested);
            throw new InvalidOperationException("Its worker has stopped it.");
        }
    }

    private async Task RollAsync(int generation, Task earlier)
    {
        await earlier;
        while (IsWanted() && Array.Find(Running, pod => pod.Generation < generation) is { } old)
        {
            if (await StartAsync(Version) is not { } successor)
            {
                await world.PassAsync(TimeSpan.FromSeconds(10));
                continue;
            }

            while (IsWanted() && successor.IsRunning && await successor.HealthAsync() is { Status: HealthStatus.Unhealthy })
                await world.PassAsync(Step);

            // The instance that a later restart interrupts was a surge, and leaves no gap.
            await (IsWanted() ? old : successor).StopAsync();
            await world.PassAsync(TimeSpan.FromSeconds(2));
        }

        bool IsWanted() => generation == _generation && !_end.IsCancellationRequested;
    }

    private async Task CallAsync()
    {
        while (!_end.IsCancellationRequested)
        {
            await world.PassAsync(Step);
            foreach (Pod pod in HasTraffic ? Running : [])
            {
                if (await pod.HealthAsync() is not { Status: not HealthStatus.Unhealthy } || !pod.IsRunning)
                    continue;
                pod.Call = pod.CallAsync();
                await pod.Call;
            }
        }
    }

    private sealed class FailingWorker : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(1), WaitingClock, stoppingToken);
            throw new FormatException();
        }
    }

    private sealed class FailingService : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => throw new InvalidOperationException("The port is taken.");

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}

/// <summary>An instance of a <see cref="Deployment"/>.</summary>
internal sealed record Pod(string Name, string Version, int Generation, VirtualPort[] Links)
{
    /// <summary>The value that it started with.</summary>
    public string? Mode { get; set; }

    /// <summary>Every value that was visible in it.</summary>
    public List<string?> Seen { get; } = [];

    public WebApplication App { get; set; } = null!;

    public EtcdConfigurationProvider Provider { get; set; } = null!;

    public bool IsRunning { get; set; }

    public int FailedCalls { get; private set; }

    public Task Call { get; set; } = Task.CompletedTask;

    /// <returns>Null once it has stopped.</returns>
    public async Task<HealthReport?> HealthAsync() => IsRunning ? await App.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync() : null;

    public async Task CallAsync()
    {
        using HttpClient http = App.GetTestClient();
        using HttpResponseMessage response = await http.GetAsync(http.BaseAddress);
        FailedCalls += response.IsSuccessStatusCode ? 0 : 1;
    }

    public async Task StopAsync()
    {
        bool wasRunning = IsRunning;
        IsRunning = false;
        await Call;
        if (wasRunning)
            await App.StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Provider is not null)
            await Provider.DisposeAsync();
    }

    /// <summary>Its report outlives it.</summary>
    public Task CrashAsync()
    {
        Array.ForEach(Links, static link => link.Close());
        return StopAsync();
    }
}
