using Etcd.Server.Lease;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;

namespace Etcd.Server.Admission.Estimates;

/// <summary>
/// The memory of the keys and leases, plus a reserve for deleting every key. Deletes grow the index until they are compacted, they
/// arrive through all members concurrently, and a lease's expiry cannot be refused. Growth therefore stops while all tombstones still
/// fit.
/// </summary>
/// <param name="UsedBytes">The index and the leases.</param>
/// <param name="FreeBytes">Free blocks of the index, which only the index can reuse.</param>
/// <param name="ReserveBytes">An upper bound on what deleting every key takes beyond <paramref name="UsedBytes"/>.</param>
/// <param name="PreparedBytes">A snapshot that is loaded for a restore.</param>
internal readonly record struct StateSize(long UsedBytes, long FreeBytes, long ReserveBytes, long PreparedBytes = 0)
{
    /// <summary>The heap memory that the state takes now.</summary>
    public long HeldBytes => UsedBytes + FreeBytes + PreparedBytes;

    /// <summary>The memory that the state would take if all keys were deleted. Deletes and lease expiries do not change it.</summary>
    public long PeakBytes => UsedBytes + Math.Max(ReserveBytes, PreparedBytes);

    /// <summary>Measures the state in use. Any thread; approximate while it is written.</summary>
    public static StateSize Of(MvccStore store, LeaseManager leases, long preparedBytes = 0)
    {
        // Tombstones can reuse only the larger free blocks. One revocation sorts all keys of its lease.
        long keys = store.CountKeys();
        long reserve = leases.AttachedBytes
            + Math.Max(store.SmallFreeIndexBytes + (keys * IndexMemory.TombstoneBytes), store.FreeIndexBytes + (keys * IndexMemory.RecordBytes));
        return new StateSize(store.MemoryBytes + leases.MemoryBytes, store.FreeIndexBytes, reserve, preparedBytes);
    }

    /// <summary>Predicts the size of a loaded state once it is in use.</summary>
    public static StateSize Of(PreparedState state) => new(
        state.Import.Store.MemoryBytes + ((long)state.Import.Leases.Count * LeaseManager.LeaseBytes) + state.AttachedBytes,
        FreeBytes: 0,
        state.AttachedBytes + (state.Keys * IndexMemory.TombstoneBytes));

    /// <summary>
    /// The bytes that count against <see cref="MemoryBudget.StateBytes"/>: the state, plus what does not fit outside that share.
    /// </summary>
    public long CountedBytes(MemoryBudget budget)
    {
        // Deletes never add more than twice what is held.
        long reserve = 3 * (UsedBytes + FreeBytes) > budget.StatePeakBytes ? ReserveBytes : 0;
        return UsedBytes + Math.Max(0, Math.Max(reserve, PreparedBytes) - (budget.StatePeakBytes - budget.StateBytes));
    }
}
