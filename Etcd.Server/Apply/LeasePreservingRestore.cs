using Etcd.Protocol.Restorepb;
using Etcd.Server.Lease;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Google.Protobuf;

namespace Etcd.Server.Apply;

/// <summary>
/// Builds the state for a live restore that keeps leases, which is safe for locks: the snapshot's keys without a lease,
/// overlaid with the current keys that have one. A lease is live until its revoke is applied, so no clock is involved and all
/// members get the same result.
/// </summary>
internal static class LeasePreservingRestore
{
    /// <summary>Replaces the leased keys of a prepared state with the store's current leased keys. Apply thread.</summary>
    /// <exception cref="IOException">A record cannot be read.</exception>
    public static LeaseReport MergeInto(PreparedState state, MvccStore store, LeaseManager leases)
    {
        var kept = new HashSet<ReadOnlyMemory<byte>>(leases.AttachedKeys(), KeyContentComparer.Instance);
        ReadOnlyMemory<byte>[] omitted = [.. state.Leased.Select(static leased => leased.Key).Where(key => !kept.Contains(key))];
        var merge = new ImportMerge(store, state.Import.Store);
        foreach (ReadOnlyMemory<byte> key in omitted)
            merge.Erase(key.Span);

        merge.Carry(kept);
        return new LeaseReport
        {
            Kept = Describe(leases.Count, kept),
            Omitted = Describe(state.Import.Leases.Count(lease => !leases.Exists(lease.Id)), omitted),
        };
    }

    private static LeasedKeys Describe(int leases, IReadOnlyCollection<ReadOnlyMemory<byte>> keys)
    {
        var described = new LeasedKeys { Leases = leases, Keys = keys.Count };
        var order = Comparer<ReadOnlyMemory<byte>>.Create(static (a, b) => a.Span.SequenceCompareTo(b.Span));
        int bytes = 0;
        foreach (ReadOnlyMemory<byte> key in keys.Order(order).Take(Limits.RestoreReportKeysMax))
        {
            if ((bytes += key.Length) > Limits.RestoreReportBytesMax)
                break;

            described.FirstKeys.Add(ByteString.CopyFrom(key.Span));
        }

        return described;
    }
}
