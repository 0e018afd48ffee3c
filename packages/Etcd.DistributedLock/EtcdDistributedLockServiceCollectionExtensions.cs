using Etcd.Client;
using Etcd.DistributedLock;
using Medallion.Threading;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the providers of the DistributedLock library to an application's services.</summary>
public static class EtcdDistributedLockServiceCollectionExtensions
{
    /// <summary>
    /// Adds <see cref="IDistributedLockProvider"/>, <see cref="IDistributedReaderWriterLockProvider"/> and
    /// <see cref="IDistributedSemaphoreProvider"/> on the client that <c>AddEtcdClient</c> registers. With several clients, the first one's providers
    /// are the default, and those of a keyed client also have its key.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="clientKey">The service key of the client to use; null (the default) for the client without a key.</param>
    /// <param name="prefix">
    /// Precedes every name, such as <c>[service]/</c> for a service that may use only its own names. Instances with different prefixes do not exclude
    /// each other. With null (the default), there is none, unless another call sets one for this client.
    /// </param>
    /// <exception cref="InvalidOperationException">Another call has set a different prefix for this client.</exception>
    /// <example>
    /// <code>
    /// services.AddEtcdClient("http://localhost:2379");
    /// services.AddEtcdDistributedLock(prefix: "Orders/");
    /// </code>
    /// </example>
    public static IServiceCollection AddEtcdDistributedLock(this IServiceCollection services, string? clientKey = null, string? prefix = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (prefix is not null)
            AddPrefix(services, new PrefixOf(clientKey), prefix);
        var mark = new Added(clientKey);
        if (services.Any(service => mark.Equals(service.ServiceKey)))
            return services;
        services.AddKeyedSingleton(mark, (provider, _) => new EtcdDistributedSynchronizationProvider(
            clientKey is null ? provider.GetRequiredService<IEtcdLocks>() : provider.GetRequiredKeyedService<IEtcdLocks>(clientKey),
            provider.GetKeyedService<string>(new PrefixOf(clientKey))));
        bool isFirst = services.Count(static service => service.ServiceKey is Added) == 1;
        Add<EtcdDistributedSynchronizationProvider>(Own);
        // The application may have supplied the default provider itself.
        Func<IServiceProvider, EtcdDistributedSynchronizationProvider> find =
            isFirst ? static provider => provider.GetRequiredService<EtcdDistributedSynchronizationProvider>() : Own;
        Add<IDistributedLockProvider>(find);
        Add<IDistributedReaderWriterLockProvider>(find);
        Add<IDistributedSemaphoreProvider>(find);
        return services;

        EtcdDistributedSynchronizationProvider Own(IServiceProvider provider) => provider.GetRequiredKeyedService<EtcdDistributedSynchronizationProvider>(mark);

        void Add<T>(Func<IServiceProvider, T> get)
            where T : class
        {
            // A container resolves the last registration, which must be the one that was added first.
            int first = services.TakeWhile(static service => service.ServiceType != typeof(T)).Count();
            services.Insert(first, ServiceDescriptor.Singleton(get));
            if (clientKey is not null)
                services.Insert(first, ServiceDescriptor.KeyedSingleton(typeof(T), clientKey, (provider, _) => Own(provider)));
        }
    }

    private static void AddPrefix(IServiceCollection services, PrefixOf key, string prefix)
    {
        if (services.FirstOrDefault(service => key.Equals(service.ServiceKey))?.KeyedImplementationInstance is string earlier && earlier != prefix)
            throw new InvalidOperationException($"The provider was already added with the prefix '{earlier}', so it cannot have the prefix '{prefix}'.");
        services.AddKeyedSingleton<string>(key, prefix);
        if (WorkNames.HasPlaceholder(prefix))
        {
            services.AddOptions<EtcdLocksOptions>(key.ClientKey)
                .Validate(static locks => !string.IsNullOrEmpty(locks.ServiceName), WorkNames.ExplainMissingService(prefix))
                .ValidateOnStart();
        }
    }

    private sealed record Added(string? ClientKey);

    private sealed record PrefixOf(string? ClientKey);
}
