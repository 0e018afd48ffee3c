using Etcd.Configuration;
using Etcd.Configuration.Composition;
using Etcd.Configuration.Validation;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Connects the configuration's etcd providers to the application's services.</summary>
public static class EtcdConfigurationServicesExtensions
{
    /// <summary>The default name of the health check.</summary>
    public const string HealthCheckName = "Etcd.Configuration";

    /// <summary>Connects the providers to the host's lifetime and logging. <c>builder.AddEtcdConfiguration</c> includes it.</summary>
    public static IServiceCollection AddEtcdConfiguration(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IHostedService, HostLifetimeService>());
        services.TryAddSingleton<EtcdRolloutSignals>();
        return services;
    }

    /// <summary>
    /// Requires that all settings from etcd are validated. <c>builder.AddEtcdConfiguration</c> validates without this call, but with it, the
    /// host fails to build if it also has a plain provider from <c>Configuration.AddEtcd</c>.
    /// </summary>
    public static IServiceCollection ValidateEtcdConfiguration(this IServiceCollection services)
    {
        HostConnection.AddTo(services.AddEtcdConfiguration());
        services.TryAddSingleton<ValidationRequest>();
        return services;
    }

    /// <summary>
    /// As <see cref="ValidateEtcdConfiguration(IServiceCollection)"/>, and adds a validator for settings that a library reads directly from
    /// <c>IConfiguration</c>. If it rejects the settings at startup and there are no valid ones to fall back to, that is only logged.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">What it validates, for messages.</param>
    /// <param name="validate">Gets each revision before it becomes visible. An exception rejects the revision too.</param>
    public static IServiceCollection ValidateEtcdConfiguration(
        this IServiceCollection services, string name, Func<EtcdValidationContext, ValueTask> validate)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(validate);
        return services.ValidateEtcdConfiguration().AddSingleton(new ConfigurationValidator(name, validate));
    }

    /// <summary>Adds a health check that reports the settings' revision and age, and fails if they are not known to match etcd.</summary>
    /// <param name="builder">The health checks.</param>
    /// <param name="name">The check's name.</param>
    /// <param name="failureStatus">
    /// The status to report on failure. Degraded by default, since the application keeps working with old settings.
    /// </param>
    /// <param name="tags">Tags for filters.</param>
    public static IHealthChecksBuilder AddEtcdConfiguration(
        this IHealthChecksBuilder builder,
        string name = HealthCheckName,
        HealthStatus failureStatus = HealthStatus.Degraded,
        IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Add(new HealthCheckRegistration(
            name,
            static services => new EtcdConfigurationHealthCheck(services),
            failureStatus,
            tags));
    }
}
