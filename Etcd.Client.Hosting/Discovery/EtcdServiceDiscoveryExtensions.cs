using Etcd.Client;
using Etcd.Client.Hosting;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds etcd to .NET's service discovery.</summary>
public static class EtcdServiceDiscoveryExtensions
{
    private const string UnexpandedPrefix = "Prefix does not expand [service]. Write the service's name, or [[service]] for the literal text.";

    /// <summary>
    /// Resolves services from their endpoints in etcd, in the format of Go's naming/endpoints, with the application's
    /// <see cref="Etcd.Client.IEtcdClient"/>. Endpoints found by an earlier provider, such as the configuration's, take precedence.
    /// </summary>
    /// <param name="services">The application's services, with service discovery.</param>
    /// <param name="configure">Sets the options; null (the default) to keep the defaults.</param>
    /// <returns>The services.</returns>
    /// <example>
    /// <code>
    /// builder.AddEtcdClient("etcd");
    /// builder.Services.AddServiceDiscovery().AddEtcdServiceEndpointProvider();
    /// builder.Services.AddHttpClient("orders", http => http.BaseAddress = new Uri("http://orders")).AddServiceDiscovery();
    /// </code>
    /// </example>
    public static IServiceCollection AddEtcdServiceEndpointProvider(
        this IServiceCollection services, Action<EtcdServiceDiscoveryOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        OptionsBuilder<EtcdServiceDiscoveryOptions> options = services.AddOptions<EtcdServiceDiscoveryOptions>()
            .Validate(static o => o.Timeout > TimeSpan.Zero, "Timeout must be positive.")
            .Validate(static o => o.Prefix is not null && o.Handles is not null, "Prefix and Handles must not be null.")
            .Validate(static o => !WorkNames.HasPlaceholder(o.Prefix ?? ""), UnexpandedPrefix)
            .ValidateOnStart();
        if (configure is not null)
            options.Configure(configure);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IServiceEndpointProviderFactory, EtcdServiceEndpointProviderFactory>());
        return services;
    }

    /// <summary>
    /// Registers this instance for discovery while the application runs, with its <see cref="Etcd.Client.IEtcdClient"/>. The instance
    /// registers again after an outage, and deregisters before its web server stops.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The name that callers use: <c>orders</c> for <c>http://orders</c>. Like a URL's host, it is converted to lowercase.</param>
    /// <param name="configure">Sets the options; null (the default) to register the web server's addresses.</param>
    /// <returns>The services.</returns>
    /// <example>
    /// <code>
    /// builder.AddEtcdClient("etcd");
    /// builder.Services.AddEtcdServiceRegistration("orders");
    /// </code>
    /// </example>
    public static IServiceCollection AddEtcdServiceRegistration(
        this IServiceCollection services, string name, Action<EtcdServiceRegistrationOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        _ = WorkNames.Literal(name);
        if (configure is not null)
            services.Configure(name, configure);
        if (services.Any(service => service.ServiceType == typeof(ServiceRegistration) && Equals(service.ServiceKey, name)))
            return services;

        services.AddOptions<EtcdServiceRegistrationOptions>(name)
            .Validate(static o => o.TimeToLive >= TimeSpan.FromSeconds(1), "TimeToLive must be at least one second.")
            .Validate(static o => !WorkNames.HasPlaceholder(o.Prefix ?? ""), UnexpandedPrefix)
            .Validate(
                static o => o.Host is null || Uri.CheckHostName(o.Host) != UriHostNameType.Unknown, "Host must be a host name or an IP address.")
            .Validate(static o => o.HealthCheckInterval > TimeSpan.Zero, "HealthCheckInterval must be positive.")
            .Validate(
                static o => o.Addresses.Concat(o.NamedAddresses.Values).All(static a => a is not null && EndpointSelector.Parse(a) is not null),
                "Addresses must be URLs or host:port.");
        services.AddKeyedSingleton(name, (provider, _) => new ServiceRegistration(name, provider));
        return services.AddSingleton<IHostedService>(provider => provider.GetRequiredKeyedService<ServiceRegistration>(name));
    }
}
