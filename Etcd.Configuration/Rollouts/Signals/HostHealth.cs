using Etcd.Configuration.Formats;
using Etcd.Protocol.Hosting;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// Collects the signals by which a rollout judges a host: its health checks, its requests, its log, the application's own
/// signals and its background work.
/// </summary>
internal sealed class HostHealth : IDisposable
{
    private readonly IServiceProvider _services;
    private readonly IHostApplicationLifetime? _lifetime;
    private readonly RequestSignals _requests;
    private readonly HostEndpoints _endpoints;
    private readonly IObservableLoggerFactory? _logging;
    private readonly TimeProvider _time;
    private readonly Dictionary<string, Task<HealthStatus>> _running = [];
    private BackgroundService[]? _workers;

    public HostHealth(IServiceProvider services, EtcdRolloutSignals signals)
    {
        (_services, Signals, _lifetime) = (services, signals, services.GetService<IHostApplicationLifetime>());
        Work = services.GetService<IWorkObserver>() as WorkSignals ?? new();
        Errors = new(services.DeadlineClock);
        _endpoints = new(services);
        _logging = services.GetService<ILoggerFactory>() as IObservableLoggerFactory;
        _logging?.Observe(Errors);
        _time = signals.Time = Details.Time = services.DeadlineClock;
        _requests = new RequestSignals(services, signals, Details, _time);
    }

    public EtcdRolloutSignals Signals { get; }

    /// <summary>See <see cref="RolloutReport.Details"/>.</summary>
    public EtcdRolloutSignals Details => Work.Results;

    public WorkSignals Work { get; }

    public LoggedErrors Errors { get; }

    public RouteSignals Routes => _requests.Routes;

    public bool SeesErrors => _logging is not null;

    /// <summary>What the host serves; null until it has started. Once it stops, its services may be disposed of, so this stays as it was.</summary>
    public HostEndpoints.Listing? Endpoints => HasStarted && !IsStopping ? field = _endpoints.Read() : field;

    /// <summary>See <see cref="RolloutReport.Unseen"/>.</summary>
    public IReadOnlyList<string> Unseen => HasStarted && !IsStopping ? field = [.. FindUnseen()] : field ?? [];

    public bool HasStarted => _lifetime?.ApplicationStarted.IsCancellationRequested != false;

    public bool IsStopping => _lifetime?.ApplicationStopping.IsCancellationRequested == true;

    /// <summary>The background services that have thrown. By default that stops the host, just as a scale-in does.</summary>
    public string[] FailedWorkers
    {
        get
        {
            // Resolving the hosted services before the host has started would create them.
            if (_lifetime?.ApplicationStarted.IsCancellationRequested == true && !IsStopping)
                FindWorkers();
            return [.. (_workers ?? []).Where(static worker => worker.ExecuteTask?.IsFaulted == true).Select(static worker => worker.GetType().Name)];
        }
    }

    public static void AddSignalsTo(IServiceCollection registrations)
    {
        registrations.TryAddSingleton<IWorkObserver, WorkSignals>();
        registrations.TryAddSingleton<IOptions<HealthCheckServiceOptions>, HealthProbeDetector>();
    }

    public static bool HasSignals(IServiceCollection registrations) => registrations.Any(static r => r.ImplementationType == typeof(WorkSignals));

    /// <summary>Call it only once the host has created its hosted services.</summary>
    public void FindWorkers() => _workers ??= [.. _services.GetServices<IHostedService>().OfType<BackgroundService>()];

    /// <summary>Counts the requests that have become slow.</summary>
    public void Flush() => _requests.Slow.Flush();

    /// <summary>Runs the health checks, and returns those that are not healthy. One that hangs or throws is unhealthy, and hides no other.</summary>
    public async Task<Dictionary<string, HealthStatus>> CheckAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        IEnumerable<string> names =
            _services.GetService<IOptions<HealthCheckServiceOptions>>()?.Value.Registrations.Select(static r => r.Name).Distinct() ?? [];
        (string Name, HealthStatus Status)[] results = await Task.WhenAll(names.Select(async name =>
        {
            Task<HealthStatus> check = Start(name, timeout);
            await ((Task)check).WaitAsync(timeout, _time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return (name, check.IsCompleted ? await check.ConfigureAwait(false) : HealthStatus.Unhealthy);
        })).ConfigureAwait(false);
        return results.Where(static r => r.Status != HealthStatus.Healthy).ToDictionary(static r => r.Name, static r => r.Status);
    }

    /// <summary>From now on, counts only requests that begin later.</summary>
    public void IgnoreOpenRequests() => _requests.Slow.Restart();

    /// <summary>
    /// Call this around the change listeners. It resets the baseline for the next rollout. Otherwise the failures of a value that
    /// was just withdrawn would make the same value look normal next time.
    /// </summary>
    public IDisposable BeginChange(bool isCandidate)
    {
        Signals.ForgetRecent();
        Details.ForgetRecent();
        return Errors.BeginChange(isCandidate);
    }

    public void Dispose() => _requests.Dispose();

    private IEnumerable<string> FindUnseen()
    {
        if (_logging is null)
            yield return "logged errors, because its ILoggerFactory cannot be observed";
        foreach (string library in _logging?.FindLibraries(_services) ?? [])
            yield return $"errors that are logged directly through {library}'s own API";
        if (Endpoints is { ServesCalls: true } && !_requests.CountsRequests)
            yield return "requests, because ASP.NET Core's metrics are not available";
        if (Endpoints is { Routes: null })
            yield return "routes without calls, because its endpoints cannot be listed";
    }

    // A check that ignores its token is not started again, or each sample would block another thread.
    private Task<HealthStatus> Start(string name, TimeSpan timeout)
    {
        lock (_running)
        {
            return _running.GetValueOrDefault(name) is { IsCompleted: false } check
                ? check
                : _running[name] = Task.Run(() => RunAsync(name, timeout));
        }
    }

    private async Task<HealthStatus> RunAsync(string name, TimeSpan timeout)
    {
        RequestSignals.BeginOwnProbe();
        using var limit = new CancellationTokenSource(timeout, _time);
        try
        {
            return _services.GetService<HealthCheckService>() is not { } checks ? HealthStatus.Healthy
                : (await checks.CheckHealthAsync(check => check.Name == name, limit.Token).ConfigureAwait(false)).Status;
        }
        catch (Exception)
        {
            return HealthStatus.Unhealthy;
        }
    }
}
