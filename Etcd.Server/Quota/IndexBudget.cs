using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Quota;

/// <summary>
/// Keeps room for deleting every key. Deletes grow the index until they are compacted, they arrive through all members at once, and a
/// lease's expiry cannot be refused. Growth therefore stops while all tombstones still fit. Any thread; approximate while the store is written.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="leaseBytes">The memory of the leases and their keys.</param>
/// <param name="attachedBytes">The keys' part of that.</param>
internal readonly struct IndexBudget(MvccStore store, long leaseBytes, long attachedBytes)
{
    /// <summary>Whether deletes could run out of memory. They never add more than twice what is held.</summary>
    public bool IsTight => 3 * HeldBytes > MemoryBudget.IndexWithTombstonesBytes;

    /// <summary>What counts against <see cref="MemoryBudget.IndexBytes"/>: the index, and future tombstones that have no room beside that share.</summary>
    public long CountedBytes => UsedBytes
        + (IsTight ? Math.Max(0, ReserveBytes() - (MemoryBudget.IndexWithTombstonesBytes - MemoryBudget.IndexBytes)) : 0);

    /// <summary>
    /// The limit of <see cref="MvccStore.MemoryOfDelete"/>. It holds even if all other keys are deleted first, and apply waits for a checkpoint
    /// between large deletes, so concurrent ones need no reservation. It does not wait while the disk is full.
    /// </summary>
    public long DeleteBytesMax => MemoryBudget.DeleteBytes(HeldBytes + (store.CountKeys() * IndexMemory.TombstoneBytes));

    private long UsedBytes => store.MemoryBytes + leaseBytes;

    private long HeldBytes => UsedBytes + store.FreeIndexBytes;

    /// <summary>
    /// An upper bound on what deleting every key takes beyond the memory in use. The index never returns free blocks, and tombstones can
    /// reuse only the larger ones. One revocation may have the records of all leased keys in memory.
    /// </summary>
    public long ReserveBytes()
    {
        long keys = store.CountKeys();
        return attachedBytes
            + Math.Max(store.SmallFreeIndexBytes + (keys * IndexMemory.TombstoneBytes), store.FreeIndexBytes + (keys * IndexMemory.RecordBytes));
    }
}
