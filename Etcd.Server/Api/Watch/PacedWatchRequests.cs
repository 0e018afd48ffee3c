using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Admission;
using Grpc.Core;

namespace Etcd.Server.Api.Watch;

/// <summary>
/// Throttles watch create requests that arrive faster than they are served. Isolated creates, cancels and progress requests need no
/// fair-share slot, and no request is refused.
/// </summary>
internal sealed class PacedWatchRequests(AdmissionControl admission, IAsyncStreamReader<WatchRequest> requests, Reservation call)
    : IAsyncStreamReader<WatchRequest>
{
    private int _left = AdmissionControl.BurstRequests;

    /// <inheritdoc/>
    public WatchRequest Current => requests.Current;

    /// <inheritdoc/>
    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        Task<bool> next = requests.MoveNext(cancellationToken);
        if (!next.IsCompleted)
            _left = Math.Max(_left, AdmissionControl.BurstRequests);
        if (!await next)
            return false;

        if (Current.CreateRequest is not null && --_left == 0)
            _left = await admission.PaceAsync(call, cancellationToken);

        return true;
    }
}
