using Etcd.Protocol.Threading;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.ServiceDiscovery;

namespace Etcd.Client.Hosting;

/// <summary>Resolves one service discovery query from the watched endpoints of a service. Safe for concurrent use.</summary>
/// <param name="service">The service.</param>
/// <param name="selector">Selects its endpoints for the query.</param>
/// <param name="timeout">How long to wait for its first endpoints.</param>
/// <param name="release">Called once, on disposal.</param>
/// <param name="log">The log.</param>
internal sealed class EtcdServiceEndpointProvider(WatchedService service, EndpointSelector selector, TimeSpan timeout, Action release, ILogger log)
    : IServiceEndpointProvider
{
    private bool _isDisposed;

    public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
    {
        // Endpoints of an earlier provider take precedence.
        if (endpoints.Endpoints.Count != 0)
            return;
        await service.FirstRead.WaitAsync(timeout.ForTimer(), cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        endpoints.AddChangeToken(service.Changed);
        IReadOnlyList<EtcdServiceEndpoint> all = service.Endpoints;
        foreach (ServiceEndpoint endpoint in selector.Select(all))
            endpoints.Endpoints.Add(endpoint);
        if (!service.FirstRead.IsCompleted)
            HostingLog.DiscoveryTimedOut(log, service.Target, timeout);
        else if (all.Count != 0 && endpoints.Endpoints.Count == 0)
            HostingLog.NoSuitableEndpoint(log, service.Target, selector.ToString());
    }

    public ValueTask DisposeAsync()
    {
        if (!Interlocked.Exchange(ref _isDisposed, true))
            release();
        return default;
    }

    /// <summary>Describes this provider in service discovery's logs.</summary>
    public override string ToString() => $"etcd {service.Target}";
}
