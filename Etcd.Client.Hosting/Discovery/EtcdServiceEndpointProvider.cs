using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;

namespace Etcd.Client.Hosting;

/// <summary>
/// The endpoints of one service, kept up to date by a watch. While etcd cannot be reached, the last known ones stay in use. Safe for concurrent use.
/// </summary>
internal sealed class EtcdServiceEndpointProvider : IServiceEndpointProvider
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(5);

    private readonly EtcdEndpointManager _service;
    private readonly EndpointSelector _selector;
    private readonly TimeSpan _timeout;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _ending = new();
    private readonly TaskCompletionSource _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _following;
    private CancellationTokenSource _changed = new();
    private ServiceEndpoint[] _endpoints = [];

    public EtcdServiceEndpointProvider(EtcdEndpointManager service, EndpointSelector selector, TimeSpan timeout, ILogger log)
    {
        _service = service;
        _selector = selector;
        _timeout = timeout;
        _log = log;
        _following = Task.Run(FollowAsync);
    }

    public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
    {
        // Endpoints of an earlier provider take precedence.
        if (endpoints.Endpoints.Count != 0)
            return;
        await Task.WhenAny(_first.Task, Task.Delay(_timeout, cancellationToken)).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        // Add the token before reading the endpoints, so that a change in between is not missed.
        endpoints.AddChangeToken(new CancellationChangeToken(Volatile.Read(ref _changed).Token));
        foreach (ServiceEndpoint endpoint in Volatile.Read(ref _endpoints))
            endpoints.Endpoints.Add(endpoint);
    }

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync().ConfigureAwait(false);
        await _following.ConfigureAwait(false);
        _ending.Dispose();
    }

    /// <summary>Describes this provider in service discovery's logs.</summary>
    public override string ToString() => $"etcd {_service.Target}";

    private async Task FollowAsync()
    {
        bool failed = false;
        while (!_ending.IsCancellationRequested)
        {
            try
            {
                await foreach (EtcdEndpointSet set in _service.FollowAsync(_ending.Token).ConfigureAwait(false))
                {
                    if (failed)
                        HostingLog.DiscoveryIsBack(_log, _service.Target);
                    failed = false;
                    await UseAsync(_selector.Select(set)).ConfigureAwait(false);
                }
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
            catch (EtcdException e)
            {
                if (failed)
                    HostingLog.DiscoveryFailedAgain(_log, _service.Target, e.Message);
                else
                    HostingLog.DiscoveryFailed(_log, _service.Target, e.Message);
                failed = true;
                await Task.Delay(PauseAfterFailure, _ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async ValueTask UseAsync(ServiceEndpoint[] endpoints)
    {
        Volatile.Write(ref _endpoints, endpoints);
        _first.TrySetResult();
        // Do not dispose of the old source: a concurrent reader may be about to take its token.
        await Interlocked.Exchange(ref _changed, new CancellationTokenSource()).CancelAsync().ConfigureAwait(false);
    }
}
