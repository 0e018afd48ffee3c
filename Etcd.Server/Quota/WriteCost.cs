using Etcd.Server.Commands.Requests;

namespace Etcd.Server.Quota;

/// <summary>etcd's estimate of the bytes that a request adds to the store. Zero: it needs no space. Pure; thread-safe.</summary>
internal static class WriteCost
{
    public const long LeaseGrant = 64;

    private const long KeyOverhead = 256;

    public static long Put(in PutRequestView put) => KeyOverhead + put.Key.Length + put.Value.Length;

    /// <summary>The cost of a transaction: that of its more expensive branch. Deletes are not subtracted.</summary>
    public static long Txn(TxnRequestTree txn) => Math.Max(Ops(txn.Success), Ops(txn.Failure));

    /// <summary>An upper bound for any request of this size: far below the quota, the exact cost is not needed.</summary>
    public static long AtMost(int requestBytes) => (KeyOverhead + 1) * (requestBytes + 1L);

    private static long Ops(TxnOps ops)
    {
        long cost = 0;
        foreach (TxnOp op in ops)
        {
            cost += op.Kind switch
            {
                TxnOpKind.Put => Put(new PutRequestView(op.Payload.Span)),
                TxnOpKind.Txn => Txn(op.Nested!.Value),
                _ => 0,
            };
        }

        return cost;
    }
}
