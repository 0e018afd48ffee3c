using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Apply.Txn;

/// <summary>
/// Runs a read-only transaction (<see cref="TxnRequestTree.IsReadOnly"/>) on the published state, without the log, as etcd
/// does. All its reads see the same state. Thread-safe.
/// </summary>
internal static class ReadOnlyTxn
{
    /// <summary>Runs the transaction.</summary>
    /// <param name="store">The store.</param>
    /// <param name="txn">The transaction.</param>
    /// <param name="metrics">Counts its reads.</param>
    /// <param name="memory">Approves the memory for long responses; null for no limit.</param>
    /// <returns>The response, or the error.</returns>
    public static ApplyOutcome Run(MvccStore store, TxnRequestTree txn, StoreMetrics metrics, IResponseBudget? memory = null)
    {
        Invariant.Check(txn.IsReadOnly, "a transaction that writes goes through the log");
        var buffer = new ResponseBuffer(memory) { WorkingBytesMax = store.WorkingBytesMax };
        buffer.Clear((int)Math.Min(store.WholeResponseBytesMax, ResponseBuffer.LongestBytes));
        return store.Read((txn, metrics, buffer), static (snapshot, what) => Run(snapshot, what.txn, what.metrics, what.buffer));
    }

    private static ApplyOutcome Run(StoreSnapshot snapshot, TxnRequestTree txn, StoreMetrics metrics, ResponseBuffer buffer)
    {
        var plan = new TxnPlan { WorkingBytesMax = buffer.WorkingBytesMax };
        EtcdError? error = plan.Make(snapshot, leases: null, txn);
        if (error is not null)
            return new ApplyOutcome(error, snapshot.BaseRevision);

        try
        {
            new TxnExecution(plan, buffer, writer: null, metrics).Run(snapshot, write: null, txn);
            return buffer.IsTooLong
                ? new ApplyOutcome(EtcdErrors.RequestTooLarge, snapshot.BaseRevision)
                : new ApplyOutcome(snapshot.BaseRevision, buffer.Written);
        }
        finally
        {
            buffer.Release();
        }
    }
}
