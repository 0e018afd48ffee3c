using Etcd.Protocol.Errors;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Storage;

namespace Etcd.Server.Api.Validation;

/// <summary>
/// Validates key-value requests before anything else happens, in etcd's order. Each method returns the error of the first
/// failed check, or null. Pure; thread-safe.
/// </summary>
internal static class RequestChecks
{
    public static EtcdError? Range(in RangeQuery query)
    {
        if (query.Key.IsEmpty)
            return EtcdErrors.EmptyKey;

        bool sortable = query.SortOrder is >= RangeSortOrder.None and <= RangeSortOrder.Descend
            && query.SortTarget is >= RangeSortTarget.Key and <= RangeSortTarget.Value;
        return sortable ? null : EtcdErrors.InvalidSortOption;
    }

    /// <summary>Checks a range that is streamed in chunks.</summary>
    public static EtcdError? RangeStream(in RangeQuery query)
    {
        EtcdError? error = Range(query);
        if (error is not null)
            return error;

        if (!query.IsDefaultOrdering)
            return EtcdErrors.RangeStreamSortOrder;

        return query.HasRevisionFilters ? EtcdErrors.RangeStreamRevisionFilters : null;
    }

    public static EtcdError? Put(in PutRequestView put)
    {
        if (put.Key.IsEmpty)
            return EtcdErrors.EmptyKey;

        if (put.IgnoreValue && !put.Value.IsEmpty)
            return EtcdErrors.ValueProvided;

        return put.IgnoreLease && !put.Lease.IsNone ? EtcdErrors.LeaseProvided : null;
    }

    public static EtcdError? DeleteRange(in DeleteRangeRequestView delete) => delete.Key.IsEmpty ? EtcdErrors.EmptyKey : null;

    /// <summary>Checks a transaction: its size, every operation in it, and that no key is written twice.</summary>
    /// <param name="txn">The transaction.</param>
    /// <param name="opsMax">The most operations (--max-txn-ops).</param>
    public static EtcdError? Txn(TxnRequestTree txn, int opsMax) =>
        Limited(txn, opsMax) ?? TxnOverlaps.Check(txn.Success) ?? TxnOverlaps.Check(txn.Failure);

    // A transaction counts as its longest list; nested transactions may use the rest of the limit.
    private static EtcdError? Limited(TxnRequestTree txn, int opsMax)
    {
        int ops = Math.Max(txn.Compares.Count, Math.Max(txn.Success.Count, txn.Failure.Count));
        if (ops > opsMax)
            return EtcdErrors.TooManyOps;

        foreach (CompareCondition compare in txn.Compares)
        {
            if (compare.Key.IsEmpty)
                return EtcdErrors.EmptyKey;
        }

        return Ops(txn.Success, opsMax - ops) ?? Ops(txn.Failure, opsMax - ops);
    }

    private static EtcdError? Ops(TxnOps ops, int nestedMax)
    {
        foreach (TxnOp op in ops)
        {
            EtcdError? error = Op(op, nestedMax);
            if (error is not null)
                return error;
        }

        return null;
    }

    private static EtcdError? Op(in TxnOp op, int nestedMax) => op.Kind switch
    {
        TxnOpKind.Range => Range(RangeRequestReader.Read(op.Payload.Span)),
        TxnOpKind.Put => Put(new PutRequestView(op.Payload.Span)),
        TxnOpKind.DeleteRange => DeleteRange(new DeleteRangeRequestView(op.Payload.Span)),
        TxnOpKind.Txn => Limited(op.Nested!.Value, nestedMax),
        _ => EtcdErrors.KeyNotFound,
    };
}
