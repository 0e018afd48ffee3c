using Etcd.Server.Primitives;

namespace Etcd.Server.Watch;

/// <summary>Counts the memory of all streams' unsent events. An event counts once, however many streams hold it. Thread-safe.</summary>
/// <param name="bytesMax">The limit, which the hub enforces.</param>
internal sealed class WatchBacklog(long bytesMax)
{
    // One buffer of Kestrel's pool.
    private const int UnflushedBytesMin = 4096;

    // An entry of a stream's queue, which grows by doubling.
    private const int EntryBytes = 80;

    private long _bytes;
    private int _streams;

    public long Bytes => Volatile.Read(ref _bytes);

    public bool IsFull => Bytes > bytesMax;

    /// <summary>How much a stream may write before it waits for its client. Those bytes are a copy that no other stream shares.</summary>
    public int UnflushedBytesMax { get; private set; } = Limits.WatchUnflushedBytesMax;

    public void CountStreams(int change) => UnflushedBytesMax =
        (int)Math.Clamp(bytesMax / 2 / Math.Max(1, Interlocked.Add(ref _streams, change)), UnflushedBytesMin, Limits.WatchUnflushedBytesMax);

    /// <summary>A stream begins (+1) or ceases (-1) to hold events.</summary>
    public void Count(EventRun? run, int change)
    {
        if (run is not null)
            Interlocked.Add(ref _bytes, change * (EntryBytes + run.CountHolder(change)));
    }

    /// <summary>Changes a reference count by one.</summary>
    /// <returns>Whether this was the first holder to come, or the last to go.</returns>
    internal static bool IsOnlyHolder(ref int holders, int change) => Interlocked.Add(ref holders, change) == Math.Max(change, 0);
}
