using Etcd.Client.Hosting;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds leader elections to an application's services.</summary>
public static class EtcdLeaderElectionExtensions
{
    /// <summary>
    /// Makes this instance a candidate in an election while it runs, with the application's <see cref="Etcd.Client.IEtcdClient"/>. To observe the
    /// election, resolve <see cref="IEtcdLeaderElection"/> with the election's name as key; the first election is also available without a key.
    /// Also adds the health check <c>Etcd.Election_NAME</c>.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The election's name, which is the folder of its keys in etcd. <c>[service]</c> in it stands for the service's name.</param>
    /// <param name="configure">Sets the options; null (the default) to keep the defaults.</param>
    /// <returns>A builder for adding services that run on the leader.</returns>
    /// <example>
    /// <code>
    /// builder.AddEtcdClient("etcd");
    /// builder.Services.AddEtcdLeaderElection("elections/[service]/scheduler").AddHostedService&lt;Scheduler&gt;();
    /// </code>
    /// </example>
    public static EtcdLeaderElectionBuilder AddEtcdLeaderElection(
        this IServiceCollection services, string name, Action<EtcdLeaderElectionOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        WorkRegistration.AddService<IEtcdLeaderElection, LeaderElectionService>(services, name, "an election", "Etcd.Election", provider =>
            new LeaderElectionService(name, provider.GetRequiredService<IOptionsMonitor<EtcdLeaderElectionOptions>>().Get(name), provider));
        WorkRegistration.AddOptions(services, name, configure);
        return new EtcdLeaderElectionBuilder(services, name);
    }
}
