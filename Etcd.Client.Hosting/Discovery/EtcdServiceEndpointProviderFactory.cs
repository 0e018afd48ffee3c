using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;

namespace Etcd.Client.Hosting;

/// <summary>Creates a provider for each service that is resolved.</summary>
internal sealed class EtcdServiceEndpointProviderFactory(
    IEtcdClient client, IOptions<EtcdServiceDiscoveryOptions> options, IOptions<ServiceDiscoveryOptions> discovery, ILoggerFactory loggers)
    : IServiceEndpointProviderFactory
{
    private readonly ILogger _log = loggers.CreateLogger("Etcd.Client.Hosting");

    public bool TryCreateProvider(ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        EtcdServiceDiscoveryOptions how = options.Value;
        provider = query.ServiceName.Length != 0 && how.Handles(query.ServiceName)
            ? new EtcdServiceEndpointProvider(
                new EtcdEndpointManager(client, how.Prefix + query.ServiceName), new EndpointSelector(query, discovery.Value), how.Timeout, _log)
            : null;
        return provider is not null;
    }
}
