using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting;

/// <summary>
/// Collects garbage shortly before the heap reaches its limit. The runtime would do so at the limit itself. But if several threads allocate large
/// arrays just then, one may get an <see cref="OutOfMemoryException"/> although half of the heap is free.
/// </summary>
/// <param name="heapBytes">The heap's limit.</param>
internal sealed class HeapGuard(long heapBytes) : LargeArrayAllocator
{
    private const long MiB = 1 << 20;

    // Compacting a larger heap pauses the member for too long.
    private const long CompactedBytesMax = 384 * MiB;

    [ThreadStatic]
    private static bool s_willRetry;

    private readonly long _tightBytes = heapBytes - Math.Clamp(heapBytes / 16, 12 * MiB, 32 * MiB);
    private readonly Lock _gate = new();

    // The process's total allocated bytes at which the next check is due.
    private long _nextCheck;

    /// <summary>Whether an <see cref="OutOfMemoryException"/> on this thread will be handled.</summary>
    public static bool WillRetry => s_willRetry;

    protected override byte[] Allocate(int length)
    {
        // Huge arrays are allocated one at a time, so that the thread that frees memory for its array also gets that memory.
        if (length < heapBytes / 32)
            return AllocateOrCollect(length);

        lock (_gate)
        {
            // The array may exceed the margin by itself, and its content is usually copied next.
            CollectIfNeeded(2L * length);
            return AllocateOrCollect(length);
        }
    }

    protected override void CollectIfNeeded() => CollectIfNeeded(0);

    private bool IsCheckDue(long comingBytes) => GC.GetTotalAllocatedBytes() + comingBytes >= Volatile.Read(ref _nextCheck);

    private void CollectIfNeeded(long comingBytes)
    {
        if (!IsCheckDue(comingBytes))
            return;

        lock (_gate)
        {
            if (!IsCheckDue(comingBytes))
                return;

            // The committed size is known only as of the last collection.
            GCMemoryInfo last = GC.GetGCMemoryInfo();
            long growth = GC.GetTotalMemory(forceFullCollection: false) - (last.HeapSizeBytes - last.FragmentedBytes);
            bool isTight = last.TotalCommittedBytes + Math.Max(growth, 0) + comingBytes > _tightBytes;
            if (isTight)
                Collect();

            // A heap that is really full must not be collected all the time. Only huge arrays always check.
            Volatile.Write(ref _nextCheck, GC.GetTotalAllocatedBytes() + (isTight ? heapBytes / 16 : MiB));
        }
    }

    private byte[] AllocateOrCollect(int length)
    {
        CollectIfNeeded();
        try
        {
            s_willRetry = true;
            return GC.AllocateUninitializedArray<byte>(length);
        }
        catch (OutOfMemoryException)
        {
            Collect();
        }
        finally
        {
            s_willRetry = false;
        }

        return GC.AllocateUninitializedArray<byte>(length);
    }

    private void Collect()
    {
        bool compacts = heapBytes <= CompactedBytesMax;
        GC.Collect(GC.MaxGeneration, compacts ? GCCollectionMode.Aggressive : GCCollectionMode.Forced, blocking: true, compacts);
    }
}
