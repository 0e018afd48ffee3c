using System.Diagnostics.Metrics;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Rollouts.Instance;

/// <summary>A host's health checks and signals. HTTP responses come from ASP.NET Core's own metric, so the application needs no middleware.</summary>
internal sealed class HostHealth : IDisposable
{
    public const string Http = "HTTP requests";

    /// <summary>The same requests again, failed if they are slow. Apart from the others, so that streams and long polls hide no 5xx.</summary>
    public const string SlowHttp = "Responses within 5 s";

    private const string ActiveRequests = "http.server.active_requests";

    // A client that gives up on a request that hangs leaves this status.
    private const int ClientClosedRequest = 499;

    // Probes are no traffic, and their 503 is the health checks' own verdict.
    private static readonly string[] Probes = ["/health", "/healthz", "/alive", "/livez", "/readyz", "/metrics"];

    private readonly IServiceProvider _services;
    private readonly EtcdRolloutSignals _signals;
    private readonly SlowRequests _slow;
    private readonly TimeProvider _time;

    // Measurements do not name their request, but they are made in its flow.
    private readonly AsyncLocal<SlowRequests.Request> _request = new();
    private readonly MeterListener _listener = new();
    private readonly Dictionary<string, Task<HealthStatus>> _running = [];

    public HostHealth(IServiceProvider services, EtcdRolloutSignals signals)
    {
        _services = services;
        _signals = signals;
        _time = signals.Time = services.DeadlineClock;
        _slow = new SlowRequests(calls => signals.Add(SlowHttp, calls), _time);
        // Several hosts may share a process.
        object? scope = services.GetService<IMeterFactory>();
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Name is "http.server.request.duration" or ActiveRequests or "kestrel.upgraded_connections" && instrument.Meter.Scope == scope)
                listener.EnableMeasurementEvents(instrument);
        };
        _listener.SetMeasurementEventCallback<double>(OnRequest);
        _listener.SetMeasurementEventCallback<long>(OnCount);
        _listener.Start();
    }

    /// <inheritdoc cref="EtcdRolloutSignals.Read"/>
    public Dictionary<string, (Calls All, Calls Recent)> ReadSignals()
    {
        _slow.Flush();
        return _signals.Read();
    }

    /// <summary>Runs the health checks, and returns those that are not healthy. One that hangs or throws is unhealthy, and hides no other.</summary>
    public async Task<Dictionary<string, HealthStatus>> CheckAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        IEnumerable<string> names = _services.GetService<IOptions<HealthCheckServiceOptions>>()?.Value.Registrations.Select(static r => r.Name).Distinct() ?? [];
        (string Name, HealthStatus Status)[] results = await Task.WhenAll(names.Select(async name =>
        {
            Task<HealthStatus> check = Start(name, timeout);
            await ((Task)check).WaitAsync(timeout, _time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return (name, check.IsCompleted ? await check.ConfigureAwait(false) : HealthStatus.Unhealthy);
        })).ConfigureAwait(false);
        return results.Where(static r => r.Status != HealthStatus.Healthy).ToDictionary(static r => r.Name, static r => r.Status);
    }

    /// <summary>From now on, counts only requests that begin later.</summary>
    public void IgnoreOpenRequests() => _slow.Restart();

    /// <summary>Starts the next rollout's baseline anew. Otherwise the failures of a value that was just taken back would excuse it the next time.</summary>
    /// <param name="endsCandidate">Whether a candidate was taken back. After other changes open requests still count, since a rollout may be comparing them.</param>
    public void OnSettingsChanged(bool endsCandidate)
    {
        if (endsCandidate)
            IgnoreOpenRequests();
        _signals.ForgetRecent();
    }

    public void Dispose() => _listener.Dispose();

    private static bool IsProbe(string route) =>
        Array.Exists(Probes, probe => route.StartsWith(probe, StringComparison.OrdinalIgnoreCase) && (route.Length == probe.Length || route[probe.Length] == '/'));

    // A check that ignores its token is not started again, or each sample would block another thread.
    private Task<HealthStatus> Start(string name, TimeSpan timeout)
    {
        lock (_running)
            return _running.GetValueOrDefault(name) is { IsCompleted: false } check ? check : _running[name] = Task.Run(() => RunAsync(name, timeout));
    }

    private async Task<HealthStatus> RunAsync(string name, TimeSpan timeout)
    {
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

    private void OnCount(Instrument instrument, long change, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
    {
        bool isRequest = instrument.Name == ActiveRequests;
        if (isRequest && change > 0)
            _request.Value = _slow.Start();

        // A WebSocket is meant to stay open. It is an upgraded connection in HTTP/1.1, and a CONNECT in HTTP/2.
        bool isSocket = !isRequest;
        foreach ((string name, object? value) in tags)
            isSocket |= name == "http.request.method" && value is "CONNECT";
        if ((isSocket || change < 0) && _request.Value is { } request)
            _slow.End(request, isTraffic: !isSocket);
    }

    private void OnRequest(Instrument instrument, double seconds, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
    {
        if (_request.Value is not { } request || !_slow.IsCurrent(request))
            return;

        bool hasFailed = false, isProbe = false;
        foreach ((string name, object? value) in tags)
        {
            isProbe |= name == "http.route" && value is string route && IsProbe(route);
            hasFailed |= name == "http.response.status_code" && value is int and >= ClientClosedRequest;
        }

        // Long polls would dilute the failure rate of all instances but a new canary, whose open requests are ignored.
        if (isProbe)
            _slow.End(request, isTraffic: false);
        else if (hasFailed || seconds <= SlowRequests.LimitSeconds)
            _signals.Record(Http, !hasFailed);
    }
}
