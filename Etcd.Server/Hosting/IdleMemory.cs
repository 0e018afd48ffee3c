namespace Etcd.Server.Hosting;

/// <summary>
/// Returns to the system the memory that a start or a burst has left. .NET does so only as it goes on allocating, so an idle member would keep it for
/// hours. The only collection that returns it at once stops all threads. So it is for idle members, and for heaps that take it some tens of milliseconds.
/// </summary>
/// <param name="read">Reads the state of the heap.</param>
/// <param name="collect">Collects, and returns the free memory.</param>
internal sealed class IdleMemory(Func<HeapSizes> read, Action collect)
{
    // Within an interval: enough for heartbeats, probes and metrics, and for a few requests a second.
    private const long IdleBytesMax = 2L << 20;
    private const long GrowthBytesMin = 32L << 20;
    private const long HeapBytesMax = 256L << 20;

    // The pause grows with the number of objects. Keys and records are in a few large ones.
    private const long SmallObjectBytesMax = 64L << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ElectionTimeoutMin = TimeSpan.FromSeconds(1);

    /// <summary>For the heap of this process.</summary>
    public static IdleMemory OfProcess { get; } =
        new(HeapSizes.Read, static () => GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true));

    /// <summary>Frees what the start has left, and then looks at the heap until the result is disposed.</summary>
    /// <param name="electionTimeout">If it is shorter than by default, a pause could cost the leadership: then only the start's memory is freed.</param>
    /// <param name="clock">The time.</param>
    public IDisposable? Start(TimeSpan electionTimeout, TimeProvider clock)
    {
        // Clients may be waiting already, so the limit is lower.
        if (read().Used < SmallObjectBytesMax)
            collect();

        HeapSizes last = read();
        long least = last.Committed;
        return electionTimeout < ElectionTimeoutMin ? null : clock.CreateTimer(_ => Check(), null, Interval, Interval);

        void Check()
        {
            HeapSizes now = read();
            bool isIdle = now.AllocatedEver - last.AllocatedEver <= IdleBytesMax;
            last = now;
            least = Math.Min(least, now.Committed);
            if (isIdle && now.Committed - least >= GrowthBytesMin && now is { Used: <= HeapBytesMax, SmallObjects: <= SmallObjectBytesMax })
            {
                collect();
                least = read().Committed;
            }
        }
    }
}

/// <summary>The sizes of a heap, in bytes. They include garbage that was not found yet.</summary>
/// <param name="AllocatedEver">All objects since the start.</param>
/// <param name="Used">The objects that there are now.</param>
/// <param name="SmallObjects">Those outside of the heaps for large and pinned ones, after the last collection.</param>
/// <param name="Committed">What the heap had taken from the system then.</param>
internal readonly record struct HeapSizes(long AllocatedEver, long Used, long SmallObjects, long Committed)
{
    public static HeapSizes Read()
    {
        GCMemoryInfo last = GC.GetGCMemoryInfo();
        long small = 0;
        foreach (GCGenerationInfo generation in last.GenerationInfo[..(GC.MaxGeneration + 1)])
            small += generation.SizeAfterBytes - generation.FragmentationAfterBytes;

        return new HeapSizes(GC.GetTotalAllocatedBytes(), GC.GetTotalMemory(forceFullCollection: false), small, last.TotalCommittedBytes);
    }
}
