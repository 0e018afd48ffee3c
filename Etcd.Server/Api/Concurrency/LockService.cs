using Etcd.Protocol.Errors;
using Etcd.Protocol.V3Lockpb;
using Etcd.Server.Primitives;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Server.Api.Concurrency;

/// <summary>
/// v3lockpb.Lock: the first key in the lock's queue holds the lock. The lock is lost with the lease, which the client must keep
/// alive; a cancelled call leaves no key behind.
/// </summary>
internal sealed class LockService(ApiContext api) : Protocol.V3Lockpb.Lock.LockBase
{
    private readonly LocalKeys _keys = new(api);

    /// <inheritdoc/>
    public override Task<LockResponse> Lock(LockRequest request, ServerCallContext context) =>
        ConcurrencyErrors.Run(() => LockAsync(request, context));

    /// <inheritdoc/>
    public override Task<UnlockResponse> Unlock(UnlockRequest request, ServerCallContext context) =>
        ConcurrencyErrors.Run(async () => new UnlockResponse { Header = await _keys.DeleteAsync(request.Key, context) });

    private async Task<LockResponse> LockAsync(LockRequest request, ServerCallContext context)
    {
        LeaseId lease = await _keys.LeaseOrNewAsync(request.Lease, context);
        var waitQueueEntry = new WaitQueueEntry(_keys, new WaitQueue(request.Name.Span, context), lease, context, api.Logger);
        Protocol.Etcdserverpb.ResponseHeader header = await waitQueueEntry.EnterAsync(ByteString.Empty);
        // If an earlier call with the same lease created the key, cancelling this call must not give it up.
        if (!waitQueueEntry.IsFirst || (waitQueueEntry.IsNew && context.CancellationToken.IsCancellationRequested))
            header = await WaitAsync(waitQueueEntry, context.CancellationToken);

        return new LockResponse { Header = header, Key = waitQueueEntry.Key };
    }

    private async Task<Protocol.Etcdserverpb.ResponseHeader> WaitAsync(WaitQueueEntry waitQueueEntry, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, api.Stopping);
        try
        {
            FoundKey own = await waitQueueEntry.WhenFirstAsync(ended.Token);
            return own.Kv is null ? throw ConcurrencyErrors.SessionExpired() : own.Header;
        }
        catch (Exception e) when (e is OperationCanceledException or EtcdErrorException)
        {
            if (api.Stopping.IsCancellationRequested)
            {
                // Keep the key: the client will ask another member and find its place there.
                throw EtcdErrors.Stopped.ToException();
            }

            await waitQueueEntry.LeaveAsync();
            throw;
        }
    }
}
