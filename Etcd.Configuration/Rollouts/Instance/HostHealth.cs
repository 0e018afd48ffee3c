using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.Configuration.Rollouts.Instance;

/// <summary>A host's health checks and signals. HTTP responses come from ASP.NET Core's own metric, so the application needs no middleware.</summary>
internal sealed class HostHealth : IDisposable
{
    public const string Http = "HTTP requests";

    // A client that gives up on a request that hangs leaves this status.
    private const int ClientClosedRequest = 499;

    // Probes are no traffic, and their 503 is the health checks' own verdict.
    private static readonly string[] Probes = ["/health", "/healthz", "/alive", "/livez", "/readyz", "/metrics"];

    private readonly IServiceProvider _services;
    private readonly MeterListener _listener = new();

    public HostHealth(IServiceProvider services, EtcdRolloutSignals signals)
    {
        _services = services;
        Signals = signals;
        // Several hosts may share a process.
        object? scope = services.GetService<IMeterFactory>();
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument is { Name: "http.server.request.duration", Meter.Name: "Microsoft.AspNetCore.Hosting" } && instrument.Meter.Scope == scope)
                listener.EnableMeasurementEvents(instrument);
        };
        _listener.SetMeasurementEventCallback<double>(OnRequest);
        _listener.Start();
    }

    public EtcdRolloutSignals Signals { get; }

    /// <summary>Runs the health checks, and returns those that are not healthy. Checks that hang or throw count as one unhealthy check.</summary>
    public async Task<Dictionary<string, HealthStatus>> CheckAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(timeout);
        CancellationToken token = limit.Token;
        try
        {
            HealthReport? report = _services.GetService<HealthCheckService>() is not { } checks ? null
                : await Task.Run(() => checks.CheckHealthAsync(token), token).WaitAsync(token).ConfigureAwait(false);
            return report?.Entries.Where(static e => e.Value.Status != HealthStatus.Healthy).ToDictionary(static e => e.Key, static e => e.Value.Status) ?? [];
        }
        catch (Exception) when (!cancellation.IsCancellationRequested)
        {
            return new() { [limit.IsCancellationRequested ? "(timeout)" : "(exception)"] = HealthStatus.Unhealthy };
        }
    }

    public void Dispose() => _listener.Dispose();

    private static bool IsProbe(string route) =>
        Array.Exists(Probes, probe => route.StartsWith(probe, StringComparison.OrdinalIgnoreCase) && (route.Length == probe.Length || route[probe.Length] == '/'));

    private void OnRequest(Instrument instrument, double seconds, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
    {
        bool hasFailed = false;
        foreach ((string name, object? value) in tags)
        {
            if (name == "http.route" && value is string route && IsProbe(route))
                return;
            hasFailed |= name == "http.response.status_code" && value is int and >= ClientClosedRequest;
        }

        Signals.Record(Http, !hasFailed);
    }
}
