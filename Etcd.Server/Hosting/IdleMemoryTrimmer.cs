namespace Etcd.Server.Hosting;

/// <summary>
/// Returns the free memory left by startup or a burst to the operating system. .NET does so only while it keeps allocating, so an
/// idle member would hold that memory for hours. The only kind of collection that returns it immediately stops all threads. So it
/// runs only on an idle member, and only if the heap is small enough for a pause of some tens of milliseconds.
/// </summary>
/// <param name="read">Reads the state of the heap.</param>
/// <param name="collect">Collects garbage, and returns the free memory to the system.</param>
internal sealed class IdleMemoryTrimmer(Func<HeapSizes> read, Action collect)
{
    // The most that an idle member allocates per interval: enough for heartbeats, probes, metrics and a few requests a second.
    private const long IdleBytesMax = 2L << 20;
    private const long HeapBytesMax = 256L << 20;

    // Even an idle member accumulates 12 MiB of garbage (Gen0MaxBudget). A lower threshold would pause it every few minutes.
    private const long GrowthBytesMin = 16L << 20;

    // The pause grows with the number of objects. Keys and records are stored in a few large objects, so they do not count.
    private const long SmallObjectBytesMax = 64L << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ElectionTimeoutMin = TimeSpan.FromSeconds(1);

    /// <summary>For the heap of this process.</summary>
    public static IdleMemoryTrimmer OfProcess { get; } =
        new(HeapSizes.Read, static () => GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true));

    /// <summary>Frees the memory left by startup, and then monitors the heap until the result is disposed.</summary>
    /// <param name="electionTimeout">If it is below the default, a pause could cost the leadership, so only the startup memory is
    /// freed.</param>
    /// <param name="clock">The clock.</param>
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

/// <summary>The sizes of a heap, in bytes. They include garbage that has not been collected yet.</summary>
/// <param name="AllocatedEver">All allocations since the process started.</param>
/// <param name="Used">The objects that exist now.</param>
/// <param name="SmallObjects">The objects outside of the large and pinned object heaps, after the last collection.</param>
/// <param name="Committed">The memory that the heap had committed after the last collection.</param>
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
