using Etcd.Server.Commands.Requests;
using Etcd.Server.Quota;

namespace Etcd.Server.Api.Kv;

/// <summary>Finds deletes whose tombstones do not fit beside the index. Once committed, such a delete would stop every member.</summary>
internal sealed class DeleteBudget(ApiContext api)
{
    /// <summary>Whether any delete could be too large. Checking one then visits its keys.</summary>
    public bool IsTight => Index.IsTight;

    private IndexBudget Index => new(api.Reads.Store, api.Local.Leases.MemoryBytes, api.Local.Leases.AttachedBytes);

    public bool Fits(in DeleteRangeRequestView delete) => BytesOf(delete) <= Index.DeleteBytesMax;

    public bool Fits(TxnRequestTree txn) => BytesOf(txn) <= Index.DeleteBytesMax;

    private long BytesOf(in DeleteRangeRequestView delete) =>
        delete.RangeEnd.IsEmpty ? 0 : api.Reads.Store.MemoryOfDelete(delete.Key, delete.RangeEnd);

    private long BytesOf(TxnRequestTree txn) =>
        Math.Max(txn.Success.Sum(BytesOf), txn.Failure.Sum(BytesOf));

    private long BytesOf(TxnOp op) => op.Kind switch
    {
        TxnOpKind.DeleteRange => BytesOf(new DeleteRangeRequestView(op.Payload.Span)),
        TxnOpKind.Txn => BytesOf(op.Nested!),
        _ => 0,
    };
}
