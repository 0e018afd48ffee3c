using System.Diagnostics;
using Etcd.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Aspire.Hosting.Run;

/// <summary>
/// Wraps a health check to suppress the failures of an ordinary startup or shutdown, which would be logged as errors. Aspire counts a
/// resource as unhealthy until its first result. Thread-safe.
/// </summary>
internal sealed class QuietHealthCheck(IHealthCheck inner, QuietHealthCheck.Startup startup, IHostApplicationLifetime lifetime) : IHealthCheck
{
    private static readonly TimeSpan StartMax = TimeSpan.FromSeconds(60);

    // Aspire itself would repeat a failed check only after one to five seconds, and keep dependent resources waiting.
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    // The host's default shutdown timeout. A caller that never cancels gets the result after it.
    private static readonly TimeSpan ShutdownMax = TimeSpan.FromSeconds(30);

    private static readonly Dictionary<string, object> Lasting = [];

    /// <summary>A failed result.</summary>
    /// <param name="problem">Its description.</param>
    /// <param name="isLasting">Whether waiting does not help, so that it is reported even during the start.</param>
    public static HealthCheckResult Fail(string problem, bool isLasting) => HealthCheckResult.Unhealthy(problem, data: isLasting ? Lasting : null);

    public static HealthCheckRegistration CreateRegistration(string name, Func<IServiceProvider, IHealthCheck> create) =>
        new(name, Wrap(create), null, null);

    /// <summary>Wraps a check that Aspire registers.</summary>
    public static void Wrap(IServiceCollection services, string name) => services.PostConfigure<HealthCheckServiceOptions>(options =>
    {
        foreach (HealthCheckRegistration registration in options.Registrations.Where(r => r.Name == name))
            registration.Factory = Wrap(registration.Factory);
    });

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        HealthCheckResult? result = null;
        try
        {
            result = await AwaitStartAsync(context, cancellationToken) ?? await inner.CheckHealthAsync(context, cancellationToken);
            return result.Value;
        }
        finally
        {
            // Aspire stops the members before it cancels their checks. The cancellation replaces a failure or an exception.
            if (result?.Status != HealthStatus.Healthy && lifetime.ApplicationStopping.IsCancellationRequested)
                await Task.Delay(ShutdownMax, cancellationToken);
        }
    }

    private static Func<IServiceProvider, IHealthCheck> Wrap(Func<IServiceProvider, IHealthCheck> create)
    {
        var startup = new Startup();
        return services => new QuietHealthCheck(create(services), startup, services.GetRequiredService<IHostApplicationLifetime>());
    }

    /// <summary>Repeats the check until its first result that counts. Null if the start is over.</summary>
    private async Task<HealthCheckResult?> AwaitStartAsync(HealthCheckContext context, CancellationToken cancellationToken)
    {
        // Aspire runs a cluster's check for each of its members too. One of them polls, and leaves the CPU to the members.
        await startup.Gate.WaitAsync(cancellationToken);
        try
        {
            for (startup.Clock.Start(); !startup.IsOver && startup.Clock.Elapsed < StartMax; await Task.Delay(Interval, cancellationToken))
            {
                try
                {
                    HealthCheckResult result = await inner.CheckHealthAsync(context, cancellationToken);
                    startup.IsOver = result.Status == HealthStatus.Healthy || ReferenceEquals(result.Data, Lasting);
                    if (startup.IsOver)
                        return result;
                }
                catch (EtcdException e) when (e.IsTransient)
                {
                    // An early election interrupted the cluster's setup.
                }
            }

            return null;
        }
        finally
        {
            startup.Gate.Release();
        }
    }

    /// <summary>The startup state that all runs of one check share.</summary>
    internal sealed class Startup
    {
        public SemaphoreSlim Gate { get; } = new(1);

        public Stopwatch Clock { get; } = new();

        public bool IsOver { get; set; }
    }
}
