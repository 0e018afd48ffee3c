using Etcd.Server.Commands.Requests;
using Etcd.Server.Storage;

namespace Etcd.Server.Api.Kv;

/// <summary>Finds deletes whose tombstones do not fit beside the index. Once committed, such a delete would stop every member.</summary>
internal static class DeleteBudget
{
    /// <summary>Whether any delete could be too large. Checking one then visits its keys.</summary>
    public static bool IsTight(MvccStore store) => 2 * store.MemoryBytes > store.DeleteBytesMax;

    public static bool Fits(MvccStore store, in DeleteRangeRequestView delete) => BytesOf(store, delete) <= store.DeleteBytesMax;

    public static bool Fits(MvccStore store, TxnRequestTree txn) => BytesOf(store, txn) <= store.DeleteBytesMax;

    private static long BytesOf(MvccStore store, in DeleteRangeRequestView delete) =>
        delete.RangeEnd.IsEmpty ? 0 : store.MemoryOfDelete(delete.Key, delete.RangeEnd);

    private static long BytesOf(MvccStore store, TxnRequestTree txn) =>
        Math.Max(txn.Success.Sum(op => BytesOf(store, op)), txn.Failure.Sum(op => BytesOf(store, op)));

    private static long BytesOf(MvccStore store, TxnOp op) => op.Kind switch
    {
        TxnOpKind.DeleteRange => BytesOf(store, new DeleteRangeRequestView(op.Payload.Span)),
        TxnOpKind.Txn => BytesOf(store, op.Nested!),
        _ => 0,
    };
}
