using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.Discovery;

/// <summary>Finds the initial members of a cluster if the flags name a source for them instead of the members.</summary>
internal static class InitialMemberDiscovery
{
    /// <summary>Asks DNS or the discovery service, as the flags say.</summary>
    /// <param name="options">The flags of a member without data.</param>
    /// <param name="log">The log.</param>
    /// <param name="cancellation">Cancels the requests.</param>
    /// <returns>The flags with --initial-cluster and --initial-cluster-token set.</returns>
    /// <exception cref="ClusterStartException">The source does not know the members, or this member is not one of them.</exception>
    public static async Task<ServerOptions> FindAsync(ServerOptions options, ILogger log, CancellationToken cancellation)
    {
        if (options.V2Discovery.Length > 0)
        {
            throw new ClusterStartException(
                $"--discovery={options.V2Discovery}: v2 discovery is not supported (etcd 3.7 removed it); use --discovery-endpoints and --discovery-token, or --initial-cluster");
        }

        if (options.DiscoverySrv.Length > 0)
        {
            SrvResolver dns = NameServers.SrvResolverOfSystem()
                ?? throw new ClusterStartException("--discovery-srv needs DNS, and no name server is configured on this machine");
            return options with { InitialCluster = await new SrvDiscovery(dns, log).FindAsync(options, cancellation) };
        }

        if (options.Discovery.Endpoints.Count == 0 || options.InitialClusterState == InitialClusterState.Existing)
            return options;

        // Compute the ids from the same URLs as the other members do.
        options = options with { InitialCluster = "", InitialClusterToken = options.Discovery.Token };
        var service = new DiscoveryService(options.Discovery, TimeProvider.System, log);
        string cluster = await service.JoinAsync(
            ClusterBootstrap.New(options).Self.Id.ToString(), InitialCluster.Of(options).ToString(), cancellation);
        return options with { InitialCluster = cluster };
    }
}
