using Etcd.Client;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds etcd clients to an application's services.</summary>
public static class EtcdClientServiceCollectionExtensions
{
    /// <summary>
    /// Adds a shared <see cref="IEtcdClient"/> that logs to the application's logging. Options are validated when the application starts; the client
    /// connects on the first call. A library and the application may both add it for the same cluster. For several clusters, use
    /// <see cref="AddKeyedEtcdClient(IServiceCollection, string, string)"/>.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="connectionString">See <see cref="EtcdClientOptions.Parse"/>.</param>
    /// <example>
    /// <code>
    /// services.AddEtcdClient("http://localhost:2379");
    /// </code>
    /// </example>
    public static IServiceCollection AddEtcdClient(this IServiceCollection services, string connectionString)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(connectionString);
        return services.AddEtcdClient(options => options.ApplyConnectionString(connectionString));
    }

    /// <inheritdoc cref="AddEtcdClient(IServiceCollection, string)" path="/*[not(self::param)]"/>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">Sets the options.</param>
    public static IServiceCollection AddEtcdClient(this IServiceCollection services, Action<EtcdClientOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return services.AddEtcdClient((_, options) => configure(options));
    }

    /// <inheritdoc cref="AddEtcdClient(IServiceCollection, string)" path="/*[not(self::param)]"/>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">Sets the options, with access to other services.</param>
    public static IServiceCollection AddEtcdClient(this IServiceCollection services, Action<IServiceProvider, EtcdClientOptions> configure)
    {
        Configure(services, null, configure);
        services.TryAddSingleton<IEtcdClient>(provider => Create(provider, Options.Options.DefaultName));
        services.TryAddSingleton<IEtcdLocks>(provider => CreateLocks(provider, Options.Options.DefaultName));
        return services;
    }

    /// <summary>Adds a keyed <see cref="IEtcdClient"/>, for applications that use several clusters.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The service key, and the name of the options.</param>
    /// <param name="connectionString">See <see cref="EtcdClientOptions.Parse"/>.</param>
    public static IServiceCollection AddKeyedEtcdClient(this IServiceCollection services, string name, string connectionString)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(connectionString);
        return services.AddKeyedEtcdClient(name, options => options.ApplyConnectionString(connectionString));
    }

    /// <inheritdoc cref="AddKeyedEtcdClient(IServiceCollection, string, string)" path="/*[not(self::param)]"/>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The service key, and the name of the options.</param>
    /// <param name="configure">Sets the options.</param>
    public static IServiceCollection AddKeyedEtcdClient(this IServiceCollection services, string name, Action<EtcdClientOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return services.AddKeyedEtcdClient(name, (_, options) => configure(options));
    }

    /// <inheritdoc cref="AddKeyedEtcdClient(IServiceCollection, string, string)" path="/*[not(self::param)]"/>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The service key, and the name of the options.</param>
    /// <param name="configure">Sets the options, with access to other services.</param>
    public static IServiceCollection AddKeyedEtcdClient(
        this IServiceCollection services, string name, Action<IServiceProvider, EtcdClientOptions> configure)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        Configure(services, name, configure);
        services.TryAddKeyedSingleton<IEtcdClient>(name, (provider, _) => Create(provider, name));
        services.TryAddKeyedSingleton<IEtcdLocks>(name, (provider, _) => CreateLocks(provider, name));
        return services;
    }

    private static void Configure(IServiceCollection services, string? key, Action<IServiceProvider, EtcdClientOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<EtcdClientOptions>, EtcdClientOptionsValidator>());
        bool isFirst = !services.Any(service => service.ServiceType == typeof(IEtcdClient) && Equals(service.ServiceKey, key));
        services.AddOptions<EtcdClientOptions>(key ?? Options.Options.DefaultName)
            .Configure<IServiceProvider>((options, provider) =>
            {
                // Adopt only a test clock that also controls the server. With any other fake clock, the client would stop renewing real leases.
                if (options.TimeProvider == TimeProvider.System && SharedClock(services, provider) is { Control: not null } clock)
                    options.TimeProvider = clock;
                if (isFirst)
                    configure(provider, options);
                else
                    SharedClient.Configure(options, key, own => configure(provider, own));
            });

        // Creating the client validates its options. If a test has replaced the client, the options are never read.
        services.AddOptions<StartupCheck>(key).Configure<IServiceProvider>((_, provider) => CreateAtStartup(services, provider, key)).ValidateOnStart();
    }

    private static void CreateAtStartup(IServiceCollection services, IServiceProvider provider, string? key)
    {
        if (services.LastOrDefault(service => service.ServiceType == typeof(IEtcdClient) && Equals(service.ServiceKey, key)) is { Lifetime: ServiceLifetime.Singleton })
            _ = key is null ? provider.GetService<IEtcdClient>() : provider.GetKeyedService<IEtcdClient>(key);
    }

    // A scoped clock cannot be resolved here.
    private static TimeProvider? SharedClock(IServiceCollection services, IServiceProvider provider) =>
        services.LastOrDefault(static service => service.ServiceType == typeof(TimeProvider) && !service.IsKeyedService) is { Lifetime: ServiceLifetime.Singleton }
            ? provider.GetService<TimeProvider>()
            : null;

    private static EtcdClient Create(IServiceProvider provider, string name) => new(
        provider.GetRequiredService<IOptionsMonitor<EtcdClientOptions>>().Get(name), provider.GetService<ILoggerFactory>());

    private static EtcdLocks CreateLocks(IServiceProvider provider, string name) => new(
        name == Options.Options.DefaultName ? provider.GetRequiredService<IEtcdClient>() : provider.GetRequiredKeyedService<IEtcdClient>(name),
        provider.GetRequiredService<IOptionsMonitor<EtcdLocksOptions>>().Get(name));

    private sealed class StartupCheck;
}
