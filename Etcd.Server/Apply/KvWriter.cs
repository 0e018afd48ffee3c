using Etcd.Server.Commands.Requests;
using Etcd.Server.Lease;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Apply;

/// <summary>
/// Writes within a transaction and keeps the leases in sync: a key that moves to another lease is first detached from the old one
/// and then attached to the new one, as in etcd. Apply thread.
/// </summary>
internal sealed class KvWriter(ILeaseAttachments leases)
{
    private readonly Action<LeaseId, ReadOnlyMemory<byte>> _detach = leases.Detach;

    public StoreMetrics Metrics { get; } = new();

    /// <summary>Puts a key.</summary>
    /// <param name="txn">The transaction.</param>
    /// <param name="request">The validated request.</param>
    /// <param name="previous">
    /// The key's record if the request needs it; empty if the key does not exist. If an earlier delete in the same transaction
    /// removed the value or lease to keep, the put finds neither (etcd panics here).
    /// </param>
    /// <returns>The new revision.</returns>
    public long Put(WriteTxn txn, in PutRequestView request, ReadOnlyMemory<byte> previous)
    {
        ReadOnlySpan<byte> value = request.Value;
        LeaseId lease = request.Lease;
        if (request.RequiresPrevious)
        {
            var kept = KeyValueFields.Parse(previous.Span);
            value = request.IgnoreValue ? kept.Value : value;
            lease = request.IgnoreLease ? kept.Lease : lease;
        }

        Metrics.CountPut(request.Key.Length + value.Length);
        PutOutcome outcome = txn.Put(request.Key, value, lease);
        if (outcome.PreviousLease != lease)
            MoveLease(outcome.PreviousLease, lease, request.Key);

        return outcome.Revision;
    }

    /// <summary>Deletes a key or a range.</summary>
    /// <param name="txn">The transaction.</param>
    /// <param name="key">The key, or the first of the range.</param>
    /// <param name="rangeEnd">As in <see cref="RangeQuery.RangeEnd"/>.</param>
    /// <returns>The number of deleted keys.</returns>
    public long DeleteRange(WriteTxn txn, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd)
    {
        Metrics.CountDelete();
        return txn.DeleteRange(key, rangeEnd, _detach);
    }

    // The lease keeps the key for its whole life: store a copy, not a slice that pins the whole request.
    private void MoveLease(LeaseId from, LeaseId to, ReadOnlySpan<byte> key)
    {
        byte[] copy = key.ToArray();
        if (!from.IsNone)
            leases.Detach(from, copy);

        if (!to.IsNone)
            leases.Attach(to, copy);
    }
}
