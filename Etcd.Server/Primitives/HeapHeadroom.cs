namespace Etcd.Server.Primitives;

/// <summary>
/// Keeps a small heap away from its limit. .NET 10 lets garbage and free regions reach the limit before it compacts. If several threads allocate
/// large arrays just then, one may get an <see cref="OutOfMemoryException"/> although half of the heap is free. Thread-safe.
/// </summary>
internal static class HeapHeadroom
{
    private const long MiB = 1 << 20;
    private const long HeadroomBytes = 12 * MiB;

    // Compacting a larger heap pauses the member for too long.
    private const long HeapBytesMax = 384 * MiB;

    private static readonly Lock Gate = new();

    // In terms of the bytes that the process has allocated.
    private static long s_nextCheck;

    private static bool IsCheckDue => GC.GetTotalAllocatedBytes() >= Volatile.Read(ref s_nextCheck);

    /// <summary>Compacts the heap if it is nearly used up. Call it on paths that allocate large arrays.</summary>
    public static void Keep()
    {
        if (MemoryBudget.HeapBytes > HeapBytesMax || !IsCheckDue)
            return;

        lock (Gate)
        {
            if (!IsCheckDue)
                return;

            // The committed size is known only as of the last collection.
            GCMemoryInfo last = GC.GetGCMemoryInfo();
            long growth = GC.GetTotalMemory(forceFullCollection: false) - (last.HeapSizeBytes - last.FragmentedBytes);
            bool isTight = last.TotalCommittedBytes + Math.Max(growth, 0) > MemoryBudget.HeapBytes - HeadroomBytes;
            if (isTight)
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);

            // A heap that is really full must not be collected all the time.
            Volatile.Write(ref s_nextCheck, GC.GetTotalAllocatedBytes() + (isTight ? MemoryBudget.HeapBytes / 16 : MiB));
        }
    }
}
