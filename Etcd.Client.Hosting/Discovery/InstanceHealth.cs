using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using OpenTelemetry;

namespace Etcd.Client.Hosting;

/// <summary>Runs the health checks that decide whether an instance stays registered. Not safe for concurrent use.</summary>
internal sealed class InstanceHealth(EtcdServiceRegistrationOptions options, IServiceProvider services)
{
    private readonly TimeProvider _time = services.DeadlineClock;
    private readonly HealthCheckService _checks = services.GetService<HealthCheckService>()
        ?? throw new InvalidOperationException($"A service registration with {nameof(options.HealthChecks)} needs AddHealthChecks().");

    // Checks that ignore their token are not started again, or they would pile up.
    private Task<HealthReport>? _running;

    /// <summary>Returns once the instance is healthy.</summary>
    /// <param name="onUnhealthy">Gets the first reason why it is not.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public async Task UntilHealthyAsync(Action<string> onUnhealthy, CancellationToken cancellation)
    {
        for (bool isFirst = true; await CheckAsync(cancellation).ConfigureAwait(false) is { } reason; isFirst = false)
        {
            if (isFirst)
                onUnhealthy(reason);
            await Task.Delay(options.HealthCheckInterval.ForTimer(), _time, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the reason once the instance is unhealthy.</summary>
    public async Task<string> UntilUnhealthyAsync(CancellationToken cancellation)
    {
        while (true)
        {
            await Task.Delay(options.HealthCheckInterval.ForTimer(), _time, cancellation).ConfigureAwait(false);
            if (await CheckAsync(cancellation).ConfigureAwait(false) is { } reason)
                return reason;
        }
    }

    private async Task<string?> CheckAsync(CancellationToken cancellation)
    {
        if (_running is not { IsCompleted: false })
            _running = Task.Run(RunAsync, CancellationToken.None);
        try
        {
            HealthReport report = await _running.WaitAsync(options.TimeToLive, _time, cancellation).ConfigureAwait(false);
            return report.Status != HealthStatus.Unhealthy ? null
                : "Unhealthy: " + string.Join(", ", report.Entries.Where(static e => e.Value.Status == HealthStatus.Unhealthy).Select(static e => e.Key));
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            return e is TimeoutException or OperationCanceledException ? $"The health checks took longer than {options.TimeToLive}." : $"The health checks failed: {e.Message}";
        }
    }

    private async Task<HealthReport> RunAsync()
    {
        // Suppress tracing: spans every few seconds would bury the application's own spans.
        using IDisposable quiet = SuppressInstrumentationScope.Begin();
        using var limit = new CancellationTokenSource(options.TimeToLive, _time);
        return await _checks.CheckHealthAsync(options.HealthChecks, limit.Token).ConfigureAwait(false);
    }
}
