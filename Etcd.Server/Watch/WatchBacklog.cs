using Etcd.Server.Admission;
using Etcd.Server.Primitives;

namespace Etcd.Server.Watch;

/// <summary>Counts all streams' unsent events against the clients' memory. An event counts once, however many streams hold it. Thread-safe.</summary>
internal sealed class WatchBacklog(AdmissionControl admission)
{
    // The size of one buffer of Kestrel's pool.
    private const int UnflushedBytesMin = 4096;

    // The size of an entry of a stream's queue, which grows by doubling.
    private const int EntryBytes = 80;

    private int _streams;

    public long Bytes => admission.SharedBytes;

    /// <summary>The limit depends on the free memory: at most half of the clients' memory, and at least an eighth.</summary>
    public long BytesMax => Math.Clamp(Bytes + admission.FreeBytes - (admission.LimitBytes / 8), admission.LimitBytes / 8, admission.LimitBytes / 2);

    public bool IsFull => Bytes > admission.LimitBytes / 8 && Bytes > BytesMax;

    /// <summary>The limit for the events of one revision, or for their previous values. They are loaded before they are counted.</summary>
    public long RevisionBytesMax => Math.Clamp(admission.FreeBytes, admission.Budget.CallBytesMin, admission.Budget.UsableBytes / 4);

    /// <summary>How much a stream may write before it waits for its client. Those bytes are a copy that no other stream shares.</summary>
    public int UnflushedBytesMax { get; private set; } = Limits.WatchUnflushedBytesMax;

    public void CountStreams(int change) => UnflushedBytesMax = (int)Math.Clamp(
        admission.LimitBytes / 8 / Math.Max(1, Interlocked.Add(ref _streams, change)), UnflushedBytesMin, Limits.WatchUnflushedBytesMax);

    /// <summary>Counts events that a stream queues (+1) or drops (-1).</summary>
    public void Count(EventRun? run, int change)
    {
        if (run is not null)
            admission.AddShared(change * (EntryBytes + run.CountHolder(change)));
    }

    /// <summary>Changes a reference count by one.</summary>
    /// <returns>Whether the count has just left or reached zero.</returns>
    internal static bool IsOnlyHolder(ref int holders, int change) => Interlocked.Add(ref holders, change) == Math.Max(change, 0);
}
