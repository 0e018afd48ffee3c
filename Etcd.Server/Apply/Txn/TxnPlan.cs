using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Lease;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Apply.Txn;

/// <summary>
/// The first phase of a transaction: evaluates all conditions, including nested ones, on the state before any of its writes, and
/// runs all checks on the chosen branches there as well. So a refused transaction changes nothing, on any member
/// (etcd issue 18667).
/// The decisions are stored in the order in which a walk down the chosen branches meets the transactions.
/// </summary>
/// <param name="memory">Reserves the reads, which may then throw; null for a committed transaction.</param>
internal sealed class TxnPlan(Reservation? memory = null)
{
    // A compared range may be larger than the memory, and a committed transaction cannot be refused.
    private const int ChunkBytes = 256 * 1024;

    private readonly List<bool> _decisions = [];
    private readonly RangeResult _found = new() { BytesMax = ChunkBytes, Memory = memory };
    private int _next;

    /// <summary>Evaluates the conditions and checks the operations.</summary>
    /// <typeparam name="TReads">The type of state to read.</typeparam>
    /// <param name="reads">The state before the transaction.</param>
    /// <param name="leases">The leases; null if the transaction only reads.</param>
    /// <param name="txn">The transaction.</param>
    /// <returns>Why the transaction is refused; null if it is not.</returns>
    public EtcdError? Make<TReads>(scoped in TReads reads, ILeaseAttachments? leases, TxnRequestTree txn)
        where TReads : IStoreReads, allows ref struct
    {
        _decisions.Clear();
        Decide(reads, txn);
        Rewind();
        EtcdError? error = Check(reads, leases, txn);
        Rewind();
        _found.Clear();
        return error;
    }

    /// <summary>The decision for the next transaction of the walk.</summary>
    public bool NextDecision() => _decisions[_next++];

    private void Rewind() => _next = 0;

    private void Decide<TReads>(scoped in TReads reads, TxnRequestTree txn)
        where TReads : IStoreReads, allows ref struct
    {
        bool holds = Holds(reads, txn.Compares);
        _decisions.Add(holds);
        foreach (TxnOp op in holds ? txn.Success : txn.Failure)
        {
            if (op.Nested is { } nested)
                Decide(reads, nested);
        }
    }

    private bool Holds<TReads>(scoped in TReads reads, TxnCompares compares)
        where TReads : IStoreReads, allows ref struct
    {
        foreach (CompareCondition compare in compares)
        {
            ReadStatus status = reads.Range(new RangeQuery { Key = compare.Key.Span, RangeEnd = compare.RangeEnd.Span }, _found);
            Invariant.Check(status == ReadStatus.Ok, "the current revision can always be read");
            if (!(_found.Pinned is { } records ? HoldsInChunks(compare, records) : compare.Holds(_found)))
                return false;
        }

        return true;
    }

    private bool HoldsInChunks(CompareCondition compare, PinnedRecords records)
    {
        _found.Reserve(Math.Max(ChunkBytes, records.LargestBytes));
        for (var piece = new RangeResult(); records.ReadNext(piece, ChunkBytes); piece.Clear())
        {
            if (!compare.Holds(piece))
                return false;
        }

        return true;
    }

    private EtcdError? Check<TReads>(scoped in TReads reads, ILeaseAttachments? leases, TxnRequestTree txn)
        where TReads : IStoreReads, allows ref struct
    {
        foreach (TxnOp op in NextDecision() ? txn.Success : txn.Failure)
        {
            EtcdError? error = op.Kind switch
            {
                TxnOpKind.Range => CheckRange(reads, RangeRequestReader.Read(op.Payload.Span).Revision),
                TxnOpKind.Put => CheckPut(reads, leases, new PutRequestView(op.Payload.Span)),
                TxnOpKind.Txn => Check(reads, leases, op.Nested!.Value),
                _ => null,
            };
            if (error is not null)
                return error;
        }

        return null;
    }

    // Zero means the current revision. Unlike in a plain range, a negative one is compared as it is.
    private static EtcdError? CheckRange<TReads>(scoped in TReads reads, long revision)
        where TReads : IStoreReads, allows ref struct
    {
        if (revision == 0)
            return null;

        if (revision > reads.BaseRevision)
            return EtcdErrors.FutureRevision;

        return revision < reads.CompactRevision ? EtcdErrors.Compacted : null;
    }

    private EtcdError? CheckPut<TReads>(scoped in TReads reads, ILeaseAttachments? leases, in PutRequestView put)
        where TReads : IStoreReads, allows ref struct
    {
        if (!put.Lease.IsNone && !leases!.Exists(put.Lease))
            return EtcdErrors.LeaseNotFound;

        if (!put.RequiresPrevious)
            return null;

        reads.Range(new RangeQuery { Key = put.Key, CountOnly = true }, _found);
        return _found.Count == 0 ? EtcdErrors.KeyNotFound : null;
    }
}
