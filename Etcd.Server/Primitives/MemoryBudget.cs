namespace Etcd.Server.Primitives;

/// <summary>
/// Divides the heap of this process among the index, the caches and the queues (docs/sizing.md). Members of one cluster may have different
/// budgets, so the effect of a committed entry must never depend on these numbers. The shares assume that not all queues are full at once;
/// <see cref="MemoryLoad"/> covers the rest.
/// </summary>
internal static class MemoryBudget
{
    /// <summary>The smallest memory limit that a flag may set.</summary>
    public const long LimitBytesMin = 128 * MiB;

    private const long MiB = 1 << 20;

    // An idle member, fixed buffers, and room for the garbage collector.
    private const long BaseBytes = 32 * MiB;

    private const int IndexPercent = 60;

    // A few requests of the maximum size, which does not shrink with the heap, with their copies and the buffers that pools keep of them.
    private const long MarginBytes = 40 * MiB;

    /// <summary>The heap's limit; without one, the machine's memory.</summary>
    public static long HeapBytes { get; private set; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>The key index and the leases. Beyond: the NOSPACE alarm.</summary>
    public static long IndexBytes => BeyondMargin / 100 * IndexPercent;

    /// <summary>The same if every key were deleted and not compacted yet. Beyond: the NOSPACE alarm.</summary>
    public static long IndexWithTombstonesBytes => Divisible - (Surplus / 4);

    /// <summary>The current index and one that is being imported. Beyond: the import fails.</summary>
    public static long AllIndexesBytes => Divisible;

    /// <summary>Cached pages of the store's files.</summary>
    public static long PageCacheBytes => Share(16, 56 * MiB);

    /// <summary>The newest records, which stay in memory after their checkpoint.</summary>
    public static long ResidentBytes => Share(64, 4 * MiB);

    /// <summary>Records, or entries, that trigger a checkpoint. A restart holds the entries after the last one.</summary>
    public static long CheckpointBytes => QueueShare(24, Limits.CheckpointBytes);

    /// <summary>Records that wait for a checkpoint. Beyond: apply waits for the disk.</summary>
    public static long UnwrittenBytes => QueueShare(10, 8 * Limits.CheckpointBytes);

    /// <summary>Writes of this member's clients that are not applied yet. Beyond: "too many requests".</summary>
    public static long PendingWriteBytes => QueueShare(24, Limits.ProposalQueueBytesMax);

    /// <summary>Applied entries that are retained for followers. Beyond: they get a snapshot.</summary>
    public static long RetainedLogBytes => Share(8);

    /// <summary>Entries in each of two stages: uncommitted and unapplied.</summary>
    public static long RaftStageBytes => QueueShare(8);

    /// <summary>Entries in a queue to or from peers. Beyond: dropped, as if lost.</summary>
    public static long PeerQueueBytes => QueueShare(12, Limits.PeerStreamBytesMax);

    /// <summary>The ids of retryable writes, and again their responses. Beyond: the oldest are forgotten.</summary>
    public static long RememberedBytes => Share(32);

    /// <summary>The newest events. Beyond: watchers read the store.</summary>
    public static long WatchRingBytes => Share(32, 32 * MiB);

    /// <summary>Unsent events of one watch stream. Beyond: its watchers catch up later.</summary>
    public static int WatchStreamBytes => (int)Share(512, Limits.WatchStreamPendingBytesMax);

    /// <summary>Unsent events of all watch streams. Beyond: watchers wait, and stalled streams are closed.</summary>
    public static long WatchBacklogBytes => Share(8);

    /// <summary>The events of one revision, or their previous values. Beyond: watchers are cancelled as if it were compacted.</summary>
    public static long WatchRevisionBytes => Share(4);

    /// <summary>Long requests while memory is scarce; otherwise four times as much.</summary>
    public static long RequestBytes => QueueShare(32);

    /// <summary>Responses that clients have not read yet.</summary>
    public static long ResponseBytes => Share(16);

    /// <summary>The largest request or response that is not counted. Counting costs an allocation.</summary>
    public static int UncountedMessageBytes => HeapBytes < 4096 * MiB ? 8 * 1024 : 64 * 1024;

    /// <summary>What each thread may use for a request without counting it. A small container on a large host has many threads.</summary>
    public static long ThreadBytes => Share(1024);

    /// <summary>Received bytes that one call has not looked at. Beyond: flow control slows the client.</summary>
    public static int ReceiveBytes => (int)Math.Max(64 * 1024, Share(1024, MiB));

    /// <summary>Read-ahead of one client connection. No budget has counted these bytes yet, and all connections may hold them at once.</summary>
    public static int ReadAheadBytes => (int)Math.Max(8 * 1024, Share(8 * 1024, MiB));

    /// <summary>One buffer of an import or of the archive.</summary>
    public static int BufferBytes => (int)Share(64, 8 * MiB);

    /// <summary>A state that is kept in memory only because that is faster.</summary>
    public static long SpareStateBytes => Share(16);

    /// <summary>Client connections, at about 32 KiB each, or 80 KiB when busy. Beyond: closed at once.</summary>
    public static int Connections => (int)Math.Min(BeyondMargin / (96 * 1024), int.MaxValue);

    /// <summary>Open calls of one gRPC method. Beyond: "too many requests".</summary>
    public static int CallsPerMethod => (int)Share(64 * 1024, int.MaxValue);

    /// <summary>Watchers, at less than 1 KiB each. Beyond: new ones are cancelled with "too many requests".</summary>
    public static int Watchers => (int)Share(4 * 1024, int.MaxValue);

    private static long Divisible => Math.Max(HeapBytes - BaseBytes, HeapBytes / 2);

    private static long BeyondMargin => Math.Max(Divisible - MarginBytes, Divisible / 4);

    // Compared with the smallest supported limit.
    private static long Surplus => Math.Max(0, HeapBytes - (LimitBytesMin / 4 * 3));

    /// <summary>What one range delete may use beside an index of so many bytes. Beyond: "request is too large".</summary>
    public static long DeleteBytes(long heldBytes) => Math.Max(Divisible - (Surplus / 5) - heldBytes, MiB + (Surplus / 20));

    /// <summary>What one request may take if it cannot be served in pieces. Beyond: "request is too large".</summary>
    public static long WorkingBytes(long indexBytes) => Math.Max(BeyondMargin - indexBytes, Divisible / 4);

    /// <summary>Limits the heap as .NET does in a container of this size, unless its limit is lower. Call before a member is built.</summary>
    public static void LimitProcess(long bytes)
    {
        long heap = bytes / 4 * 3;
        if (heap >= HeapBytes)
            return;

        AppContext.SetData("GCHeapHardLimit", (ulong)heap);
        GC.RefreshMemoryLimit();
        HeapBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
    }

    /// <summary>The memory limit that docs/sizing.md recommends for an index.</summary>
    public static long LimitFor(long indexBytes) => (4 * indexBytes) + ((MarginBytes + BaseBytes) / 3 * 4);

    /// <summary>The error for an index that cannot be built.</summary>
    public static InsufficientMemoryException IndexTooLarge(long indexBytes) => new(
        $"the key index needs about {indexBytes / MiB} MiB, which does not fit into the heap of {HeapBytes / MiB} MiB: "
        + $"raise the memory limit to {Math.Max(LimitFor(indexBytes), 2 * HeapBytes) / MiB} MiB");

    // Heavy writes fill all their queues at once, beside a full index. Longer queues add little throughput, so they grow slowly.
    private static long QueueShare(int divisor, long max = long.MaxValue) => Math.Min((Divisible - (Surplus / 4 * 3)) / divisor, max);

    private static long Share(int divisor, long max = long.MaxValue) => Math.Min(Divisible / divisor, max);
}
