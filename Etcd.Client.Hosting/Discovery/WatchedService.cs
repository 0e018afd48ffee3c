using Etcd.Protocol.Threading;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;

namespace Etcd.Client.Hosting;

/// <summary>
/// The endpoints of one service, kept up to date by a watch. While etcd cannot be reached, the last known ones stay in use. Safe for concurrent use.
/// </summary>
internal sealed class WatchedService : IDisposable
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(5);

    private readonly EtcdEndpointManager _service;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _ending = new();
    private readonly TaskCompletionSource _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private CancellationTokenSource _changed = new();
    private EtcdServiceEndpoint[] _endpoints = [];

    public WatchedService(EtcdEndpointManager service, ILogger log)
    {
        _service = service;
        _log = log;
        _ = Background.Run(FollowAsync);
    }

    public EtcdKey Target => _service.Target;

    /// <summary>Completes when the endpoints have been read once.</summary>
    public Task FirstRead => _first.Task;

    /// <summary>Fires at the next change. Take it before <see cref="Endpoints"/>, so that a change in between is not missed.</summary>
    public IChangeToken Changed => new CancellationChangeToken(Volatile.Read(ref _changed).Token);

    public IReadOnlyList<EtcdServiceEndpoint> Endpoints => Volatile.Read(ref _endpoints);

    /// <summary>Ends the watch.</summary>
    public void Dispose() => _ending.Cancel();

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
                        HostingLog.DiscoveryIsBack(_log, Target);
                    failed = false;
                    Volatile.Write(ref _endpoints, [.. set.Endpoints.Values]);
                    _first.TrySetResult();
                    // Do not dispose of the old source: a concurrent reader may be about to take its token.
                    await Interlocked.Exchange(ref _changed, new CancellationTokenSource()).CancelAsync().ConfigureAwait(false);
                }
            }
            catch (Exception e) when (e is ObjectDisposedException || _ending.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                if (failed)
                    HostingLog.DiscoveryFailedAgain(_log, Target, e.Message);
                else
                    HostingLog.DiscoveryFailed(_log, Target, e.Message);
                failed = true;
                await Task.Delay(PauseAfterFailure, _ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}
