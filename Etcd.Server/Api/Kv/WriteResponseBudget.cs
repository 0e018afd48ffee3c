using Etcd.Protocol.Errors;
using Etcd.Server.Api.Calls;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Grpc.Core;

namespace Etcd.Server.Api.Kv;

/// <summary>
/// Reserves memory for responses of writes: previous key-values, and reads within transactions. Such a response is built in memory when the write
/// is applied. It is too late to refuse it then: all members must apply the same write, whatever memory they have. So the memory is reserved
/// before the write is proposed, based on the current size of the response.
/// </summary>
internal sealed class WriteResponseBudget(ApiContext api)
{
    /// <summary>Whether the response to a transaction may contain keys, so that reserving memory for it reads the store.</summary>
    public static bool Reads(TxnRequestTree txn) => txn.Success.Any(Reads) || txn.Failure.Any(Reads);

    /// <summary>Reserves memory for the response to a put, until the call ends.</summary>
    /// <exception cref="RpcException">There is not enough memory.</exception>
    public void Reserve(in PutRequestView put, ServerCallContext call) => Take(BytesOf(put), call);

    /// <summary>Reserves memory for the response to a delete.</summary>
    /// <inheritdoc cref="Reserve(in PutRequestView, ServerCallContext)"/>
    public void Reserve(in DeleteRangeRequestView delete, ServerCallContext call) => Take(BytesOf(delete), call);

    /// <summary>Reserves memory for the response to a transaction.</summary>
    /// <inheritdoc cref="Reserve(in PutRequestView, ServerCallContext)"/>
    public void Reserve(TxnRequestTree txn, ServerCallContext call) => Take(BytesOf(txn), call);

    private static bool Reads(TxnOp op) => op.Kind switch
    {
        TxnOpKind.Put => new PutRequestView(op.Payload.Span).PrevKv,
        TxnOpKind.DeleteRange => new DeleteRangeRequestView(op.Payload.Span).PrevKv,
        TxnOpKind.Txn => Reads(op.Nested!),
        _ => true,
    };

    private void Take(long bytes, ServerCallContext call)
    {
        if (bytes <= MemoryBudget.UncountedMessageBytes)
            return;

        if (bytes > api.Reads.Store.WholeResponseBytesMax)
            throw EtcdErrors.RequestTooLarge.ToException();

        api.Answers.TakeAhead(bytes, call.GetHttpContext());
    }

    private long BytesOf(in PutRequestView put) => put.PrevKv ? BytesOf(new RangeQuery { Key = put.Key }) : 0;

    private long BytesOf(in DeleteRangeRequestView delete) =>
        delete.PrevKv ? BytesOf(new RangeQuery { Key = delete.Key, RangeEnd = delete.RangeEnd }) : 0;

    // The branch is only known when the transaction is applied.
    private long BytesOf(TxnRequestTree txn) => Math.Max(BytesOf(txn.Success), BytesOf(txn.Failure));

    private long BytesOf(IReadOnlyList<TxnOp> ops)
    {
        long bytes = 0;
        foreach (TxnOp op in ops)
        {
            bytes += op.Kind switch
            {
                TxnOpKind.Range => BytesOf(RangeRequestReader.Read(op.Payload.Span)),
                TxnOpKind.Put => BytesOf(new PutRequestView(op.Payload.Span)),
                TxnOpKind.DeleteRange => BytesOf(new DeleteRangeRequestView(op.Payload.Span)),
                TxnOpKind.Txn => BytesOf(op.Nested!),
                _ => 0,
            };
        }

        return bytes;
    }

    private long BytesOf(RangeQuery query)
    {
        if (query.CountOnly)
            return 0;

        if (query.SortTarget == RangeSortTarget.Value)
        {
            // Sorting by value reads all keys, even with a limit.
            (query.SortTarget, query.SortOrder, query.Limit, query.KeysOnly) = (RangeSortTarget.Key, RangeSortOrder.None, 0, false);
        }

        try
        {
            // Most transactions only have single-key reads, and that lookup allocates nothing.
            return query.RangeEnd.IsEmpty && query.Revision <= 0 ? api.Reads.Store.SizeOf(query.Key) : BytesOfRange(query);
        }
        catch (StoreException)
        {
            // Damaged data: the write will hit it too and report it.
            return 0;
        }
    }

    private long BytesOfRange(in RangeQuery query)
    {
        // Longer results are only measured, not read.
        var found = new RangeResult { BytesMax = ResponseBudget.SmallBytes, WorkingBytesMax = api.Reads.Store.WorkingBytesMax };
        try
        {
            api.Reads.Store.Range(query, found);
            return found.Pinned?.EncodedBytes ?? found.KvBytes;
        }
        finally
        {
            found.Clear();
        }
    }
}
