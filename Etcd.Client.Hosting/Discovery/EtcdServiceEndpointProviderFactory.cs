using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;

namespace Etcd.Client.Hosting;

/// <summary>
/// Creates a provider for each query, and owns the watches. .NET disposes of idle providers within seconds and creates new ones
/// for each HTTP handler, so the watches must outlive them. A service that has endpoints is watched until the application ends,
/// so its endpoints are still known during an outage.
/// </summary>
internal sealed class EtcdServiceEndpointProviderFactory(
    IEtcdClient client, IOptions<EtcdServiceDiscoveryOptions> options, IOptions<ServiceDiscoveryOptions> discovery, ILoggerFactory loggers)
    : IServiceEndpointProviderFactory, IDisposable
{
    private readonly ILogger _log = loggers.CreateLogger("Etcd.Client.Hosting");
    private readonly Dictionary<string, (WatchedService Service, int Providers)> _followed = [];
    private readonly Lock _gate = new();

    public bool TryCreateProvider(ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        EtcdServiceDiscoveryOptions how = options.Value;
        string target = WorkNames.Unquote(how.Prefix) + query.ServiceName;
        provider = query.ServiceName.Length != 0 && how.Handles(query.ServiceName)
            ? new EtcdServiceEndpointProvider(Follow(target), new EndpointSelector(query, discovery.Value), how.Timeout, () => Release(target), _log)
            : null;
        return provider is not null;
    }

    public void Dispose()
    {
        lock (_gate)
        {
            foreach ((WatchedService service, _) in _followed.Values)
                service.Dispose();
        }
    }

    private WatchedService Follow(string target)
    {
        lock (_gate)
        {
            (WatchedService service, int providers) = _followed.TryGetValue(target, out (WatchedService, int) known)
                ? known
                : (new WatchedService(new EtcdEndpointManager(client, target), _log), 0);
            _followed[target] = (service, providers + 1);
            return service;
        }
    }

    // Callers can ask for any host name, so watches of services that have no endpoints in etcd must not accumulate.
    private void Release(string target)
    {
        lock (_gate)
        {
            (WatchedService service, int providers) = _followed[target];
            _followed[target] = (service, providers - 1);
            if (providers == 1 && service.Endpoints.Count == 0 && _followed.Remove(target))
                service.Dispose();
        }
    }
}
