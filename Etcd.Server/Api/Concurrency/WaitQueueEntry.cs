using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Api.Concurrency;

/// <summary>
/// One client's entry in a <see cref="WaitQueue"/>: creates its key and waits until the key is first. The queue is ordered by create
/// revision, and each key waits only for the one before it, so releasing a lock wakes one client, not all. Clients that implement the
/// same scheme themselves (etcdctl lock, clientv3's concurrency) share the same queue.
/// </summary>
/// <param name="keys">Accesses the store.</param>
/// <param name="waitQueue">The queue.</param>
/// <param name="lease">The lease to which the key is attached.</param>
/// <param name="call">The client's call.</param>
/// <param name="logger">Logs a key that is left behind.</param>
internal sealed class WaitQueueEntry(LocalKeys keys, WaitQueue waitQueue, LeaseId lease, ServerCallContext call, ILogger logger)
{
    private static readonly TimeSpan OutagePause = TimeSpan.FromMilliseconds(250);

    public ByteString Key { get; } = ByteString.CopyFrom(waitQueue.KeyOf(lease));

    /// <summary>The key's create revision; set once it is in the queue.</summary>
    public long CreateRevision { get; private set; }

    /// <summary>The previous value, if the key was already in the queue; null if it is new.</summary>
    public ByteString? ValueBefore { get; private set; }

    /// <summary>False if an earlier call with the same lease created the key.</summary>
    public bool IsNew { get; private set; }

    /// <summary>Whether the key was first when it entered the queue.</summary>
    public bool IsFirst { get; private set; }

    /// <summary>Creates the key, or finds the existing one: each lease has one place in the queue.</summary>
    /// <param name="value">The value for a new key.</param>
    /// <returns>The header of the response.</returns>
    public async Task<Protocol.Etcdserverpb.ResponseHeader> EnterAsync(ByteString value)
    {
        var first = new RequestOp
        {
            RequestRange = new RangeRequest
            {
                Key = ByteString.CopyFrom(waitQueue.Prefix),
                RangeEnd = ByteString.CopyFrom(waitQueue.End),
                SortTarget = RangeRequest.Types.SortTarget.Create,
                SortOrder = RangeRequest.Types.SortOrder.Ascend,
                Limit = 1,
                KeysOnly = true,
            },
        };
        var request = new TxnRequest { Compare = { Compares.CreatedAt(Key, 0) } };
        request.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = Key, Value = value, Lease = lease.Value } });
        request.Success.Add(first);
        request.Failure.Add(new RequestOp { RequestRange = new RangeRequest { Key = Key } });
        request.Failure.Add(first);
        TxnResponse response = await keys.TxnAsync(request, call);
        CreateRevision = response.Header.Revision;
        IsNew = response.Succeeded;
        if (!response.Succeeded)
        {
            KeyValue own = response.Responses[0].ResponseRange.Kvs[0];
            CreateRevision = own.CreateRevision;
            ValueBefore = own.Value;
        }

        IsFirst = response.Responses[1].ResponseRange.Kvs is [var owner] && owner.CreateRevision == CreateRevision;
        return response.Header;
    }

    /// <summary>Waits until all earlier keys are gone.</summary>
    /// <returns>A read of this key at that point. It holds no key-value if the lease has expired meanwhile.</returns>
    public async Task<FoundKey> WhenFirstAsync(CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return await WaitInLineAsync(cancellation);
            }
            catch (EtcdErrorException e) when (Outage.IsRefusal(e.Error))
            {
                // The key exists, so the client must not be told that its call never ran.
                await Task.Delay(OutagePause, TimeProvider.System, cancellation);
            }
        }
    }

    private async Task<FoundKey> WaitInLineAsync(CancellationToken cancellation)
    {
        // Reads that complete synchronously do not check the token.
        cancellation.ThrowIfCancellationRequested();
        while (CreateRevision > 1)
        {
            FoundKey before = await keys.LastAsync(waitQueue, CreateRevision - 1, call, cancellation);
            if (before.Kv is null)
                break;

            await keys.WhenDeletedAsync(before, call, cancellation);
        }

        FoundKey own = await keys.GetAsync(Key.ToByteArray(), call, cancellation);
        // The same lease may have left and come back; its new key is behind others that came in between.
        return own.Kv?.CreateRevision == CreateRevision ? own : own with { Kv = null };
    }

    /// <summary>
    /// Deletes the key because its client has disconnected, so that it blocks no one. If that fails, the lease's expiry deletes it.
    /// Must not be cancelled by the client's token.
    /// </summary>
    public async Task LeaveAsync()
    {
        try
        {
            var request = new TxnRequest { Compare = { Compares.CreatedAt(Key, CreateRevision) } };
            request.Success.Add(new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = Key } });
            await keys.TxnAsync(request, call, isCleanup: true);
        }
        catch (EtcdErrorException e)
        {
            // No retry: by then the client may hold the lock with this key through another member.
            ConcurrencyLogMessages.WaiterStays(logger, lease.ToString(), e.Error.Text);
        }
    }
}
