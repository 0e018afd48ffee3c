using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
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
    /// <param name="memory">Reserves the response and the reads; null for no limit.</param>
    /// <returns>The response, or the error.</returns>
    public static ApplyOutcome Run(MvccStore store, TxnRequestTree txn, StoreMetrics metrics, Reservation? memory = null)
    {
        Invariant.Check(txn.IsReadOnly, "a transaction that writes goes through the log");
        return store.Read((txn, metrics, memory), static (snapshot, what) => Run(snapshot, what.txn, what.metrics, what.memory));
    }

    private static ApplyOutcome Run(StoreSnapshot snapshot, TxnRequestTree txn, StoreMetrics metrics, Reservation? memory)
    {
        var plan = new TxnPlan(memory);
        EtcdError? error = plan.Make(snapshot, leases: null, txn);
        if (error is not null)
            return new ApplyOutcome(error, snapshot.BaseRevision);

        var buffer = new ResponseBuffer();
        buffer.Clear(memory);
        new TxnExecution(plan, buffer, writer: null, metrics).Run(snapshot, write: null, txn);
        return buffer.Refusal is { } refusal ? new ApplyOutcome(refusal, snapshot.BaseRevision) : new ApplyOutcome(snapshot.BaseRevision, buffer.Take());
    }
}
