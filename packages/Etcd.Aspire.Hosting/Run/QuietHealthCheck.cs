using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Aspire.Hosting.Run;

/// <summary>
/// Holds back a failed check during shutdown, until Aspire cancels it. Aspire stops the members before it stops checking them,
/// so a clean shutdown would log errors.
/// </summary>
internal sealed class ShutdownAwareHealthCheck(IHealthCheck inner, IHostApplicationLifetime lifetime) : IHealthCheck
{
    // The host's default shutdown timeout. A caller that never cancels gets the result after it.
    private static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(30);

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
            result = await inner.CheckHealthAsync(context, cancellationToken);
            return result.Value;
        }
        finally
        {
            // An exception would be logged too. The cancellation replaces it.
            if (result?.Status != HealthStatus.Healthy && lifetime.ApplicationStopping.IsCancellationRequested)
                await Task.Delay(DelayMax, cancellationToken);
        }
    }

    private static Func<IServiceProvider, IHealthCheck> Wrap(Func<IServiceProvider, IHealthCheck> create) =>
        services => new ShutdownAwareHealthCheck(create(services), services.GetRequiredService<IHostApplicationLifetime>());
}
