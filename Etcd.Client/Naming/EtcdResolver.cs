using Etcd.Protocol.Threading;
using Grpc.Core;
using Grpc.Net.Client.Balancer;
using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// Resolves a service's addresses for one channel. While etcd cannot be reached, the channel keeps the last addresses: the watch waits, and a failure
/// is reported only if no address is known yet.
/// </summary>
internal sealed class EtcdResolver(EtcdEndpointManager service, int defaultPort, ILogger log) : Resolver
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _ending = new();

    public override void Start(Action<ResolverResult> listener) => _ = Background.Run(() => FollowAsync(listener, _ending.Token));

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _ending.Cancel();
        base.Dispose(disposing);
    }

    private async Task FollowAsync(Action<ResolverResult> listener, CancellationToken ending)
    {
        bool known = false;
        LogLevel level = LogLevel.Warning;
        while (!ending.IsCancellationRequested)
        {
            try
            {
                await foreach (EtcdEndpointSet set in service.FollowAsync(ending).ConfigureAwait(false))
                {
                    listener(ResolverResult.ForResult(Read(set)));
                    (known, level) = (true, LogLevel.Warning);
                }
            }
            catch (Exception e) when (e is ObjectDisposedException || ending.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                ClientLog.ResolverFailed(log, level, service.Target, e.Message);
                level = LogLevel.Debug;
                if (!known)
                    listener(ResolverResult.ForFailure(new Status(StatusCode.Unavailable, $"{service.Target} cannot be found in etcd: {e.Message}", e)));
                await Task.Delay(PauseAfterFailure, ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private List<BalancerAddress> Read(EtcdEndpointSet set) =>
    [
        .. from endpoint in set.Endpoints.Values
           let address = Parse(endpoint.Address)
           where address is not null
           select address,
    ];

    /// <summary>Parses host, host:port or a URI; returns null for anything else.</summary>
    private BalancerAddress? Parse(string address)
    {
        string text = address.Contains("://", StringComparison.Ordinal) ? address : "etcd://" + address;
        if (!Uri.TryCreate(text, UriKind.Absolute, out Uri? uri) || uri.Host.Length == 0)
            return null;
        return new BalancerAddress(uri.IdnHost, uri.Port > 0 ? uri.Port : defaultPort);
    }
}
