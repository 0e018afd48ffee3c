using Etcd.Server.Admission;
using Etcd.Server.Primitives;

namespace Etcd.Server.Watch;

/// <summary>Counts all streams' unsent events against the clients' memory. An event counts once, however many streams hold it. Thread-safe.</summary>
internal sealed class WatchBacklog(AdmissionControl admission)
{
    // One buffer of Kestrel's pool.
    private const int UnflushedBytesMin = 4096;

    // An entry of a stream's queue, which grows by doubling.
    private const int EntryBytes = 80;

    private int _streams;

    public long Bytes => admission.SharedBytes;

    /// <summary>Events may take half of the clients' memory, and an eighth whatever the calls hold.</summary>
    public long BytesMax => Math.Clamp(Bytes + admission.FreeBytes - (admission.LimitBytes / 8), admission.LimitBytes / 8, admission.LimitBytes / 2);

    public bool IsFull => Bytes > admission.LimitBytes / 8 && Bytes > BytesMax;

    /// <summary>The events of one revision, or their previous values. They are counted only once they are queued.</summary>
    public long RevisionBytesMax => Math.Clamp(admission.FreeBytes, admission.Budget.CallBytesMin, admission.Budget.UsableBytes / 4);

    /// <summary>How much a stream may write before it waits for its client. Those bytes are a copy that no other stream shares.</summary>
    public int UnflushedBytesMax { get; private set; } = Limits.WatchUnflushedBytesMax;

    public void CountStreams(int change) => UnflushedBytesMax = (int)Math.Clamp(
        admission.LimitBytes / 8 / Math.Max(1, Interlocked.Add(ref _streams, change)), UnflushedBytesMin, Limits.WatchUnflushedBytesMax);

    /// <summary>A stream begins (+1) or ceases (-1) to hold events.</summary>
    public void Count(EventRun? run, int change)
    {
        if (run is not null)
            admission.AddShared(change * (EntryBytes + run.CountHolder(change)));
    }

    /// <summary>Changes a reference count by one.</summary>
    /// <returns>Whether this was the first holder to come, or the last to go.</returns>
    internal static bool IsOnlyHolder(ref int holders, int change) => Interlocked.Add(ref holders, change) == Math.Max(change, 0);
}
