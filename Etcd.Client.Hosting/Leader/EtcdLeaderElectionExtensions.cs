using Etcd.Client.Hosting;
using Etcd.Protocol.Hosting;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds leader elections to an application's services.</summary>
public static class EtcdLeaderElectionExtensions
{
    /// <summary>
    /// Makes this instance a candidate in an election while it runs, with the application's <see cref="Etcd.Client.IEtcdClient"/>. To observe the
    /// election, resolve <see cref="IEtcdLeaderElection"/> with the election's name as key; the first election is also available without a key.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The election's name, which is the folder of its keys in etcd.</param>
    /// <param name="configure">Sets the options; null (the default) to keep the defaults.</param>
    /// <returns>A builder for adding services that run on the leader.</returns>
    /// <example>
    /// <code>
    /// builder.AddEtcdClient("etcd");
    /// builder.Services.AddEtcdLeaderElection("elections/scheduler").AddHostedService&lt;Scheduler&gt;();
    /// </code>
    /// </example>
    public static EtcdLeaderElectionBuilder AddEtcdLeaderElection(
        this IServiceCollection services, string name, Action<EtcdLeaderElectionOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        services.TryAddEnumerable(
            ServiceDescriptor.Singleton<IValidateOptions<EtcdLeaderElectionOptions>, EtcdLeaderElectionOptionsValidator>());
        OptionsBuilder<EtcdLeaderElectionOptions> options = services.AddOptions<EtcdLeaderElectionOptions>(name).ValidateOnStart();
        if (configure is not null)
            options.Configure(configure);
        if (services.Any(service => service.ServiceType == typeof(LeaderElectionState) && Equals(service.ServiceKey, name)))
            return new EtcdLeaderElectionBuilder(services, name);

        services.AddKeyedSingleton(name, (provider, _) => new LeaderElectionState(name, provider));
        services.AddKeyedSingleton<IEtcdLeaderElection>(name, (provider, _) => provider.GetRequiredKeyedService<LeaderElectionState>(name));
        services.TryAddSingleton<IEtcdLeaderElection>(provider => provider.GetRequiredKeyedService<LeaderElectionState>(name));
        services.AddSingleton<IHostedService>(provider => new LeaderElectionService(
            provider.GetRequiredKeyedService<LeaderElectionState>(name),
            provider.GetRequiredService<IServiceScopeFactory>(),
            provider.GetKeyedServices<LeaderServiceFactory>(name),
            provider.GetService<TimeProvider>() ?? TimeProvider.System,
            provider.GetRequiredService<ILoggerFactory>().CreateLogger("Etcd.Client.Hosting"),
            provider.GetService<IWorkObserver>()));
        return new EtcdLeaderElectionBuilder(services, name);
    }
}
