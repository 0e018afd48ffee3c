namespace Etcd.Server.Admission;

/// <summary>
/// Divides a member's heap among the state, the log, the cache and the clients (docs/sizing.md). The cache and the clients get what the state
/// leaves. Members of one cluster may have different budgets, so the effect of a committed entry must never depend on one.
/// </summary>
/// <param name="HeapBytes">The heap's limit.</param>
internal sealed record MemoryBudget(long HeapBytes)
{
    /// <summary>The smallest memory limit that a flag may set.</summary>
    public const long LimitBytesMin = 128 * MiB;

    private const long KiB = 1 << 10;
    private const long MiB = 1 << 20;

    // An idle member, fixed buffers, and headroom for the garbage collector.
    private const long BaseBytes = 32 * MiB;

    // Requests of the maximum size do not shrink with the heap, so the state may not take this part.
    private const long MarginBytes = 40 * MiB;

    /// <summary>For a store without a member. Only the fixed limits apply.</summary>
    public static MemoryBudget Unlimited { get; } = new(1L << 44);

    /// <summary>The memory that is divided into shares. The state in use and a state being loaded must fit into it together.</summary>
    public long UsableBytes => Math.Max(HeapBytes - BaseBytes, HeapBytes / 2);

    /// <summary>The limit for the key index and the leases. Exceeding it raises the NOSPACE alarm.</summary>
    public long StateBytes => BeyondMargin / 100 * 60;

    /// <summary>
    /// The limit for the state including a tombstone for every key, or including a snapshot prepared for a restore. The rest of the heap also
    /// covers what a delete holds until it is published: its copies of the tree's leaves, and its list of retired blocks.
    /// </summary>
    public long StatePeakBytes => UsableBytes - (Math.Max(0, HeapBytes - HeapOf(LimitBytesMin)) / 4);

    /// <summary>The limit for applied entries retained for followers. A follower that is further behind gets a snapshot.</summary>
    public long RetainedLogBytes => UsableBytes / 8;

    /// <summary>The limit for the ids of retryable writes. When it is exceeded, the oldest ids are forgotten.</summary>
    public long RememberedBytes => UsableBytes / 32;

    /// <summary>
    /// The limit for each stage of a write: waiting at the leader, uncommitted, unapplied, and not yet in a checkpoint. Longer queues add
    /// little throughput, so this grows slowly with the heap. Smaller buffers are fractions of it.
    /// </summary>
    public long QueueBytes => Math.Min(UsableBytes / 15, (3 * MiB) + (UsableBytes / 48));

    /// <summary>One buffer of an import or of the archive.</summary>
    public int ChunkBytes => (int)Math.Min(QueueBytes / 4, 8 * MiB);

    /// <summary>The flow control window of one call.</summary>
    public int WindowBytes => (int)Math.Clamp(UsableBytes / 1024, 64 * KiB, MiB);

    /// <summary>One buffer of a connection. No reservation covers it, and all connections may fill theirs at once.</summary>
    public int BufferBytes => (int)Math.Clamp(UsableBytes / (8 * 1024), 8 * KiB, MiB);

    /// <summary>Client connections.</summary>
    public int Connections => Count(BeyondMargin / (96 * KiB));

    /// <summary>Open calls of one method.</summary>
    public int CallsPerMethod => Count(UsableBytes / (64 * KiB));

    /// <summary>Watchers of all streams.</summary>
    public int Watchers => Count(UsableBytes / (4 * KiB));

    /// <summary>The memory that one call can always get: enough for a request of the maximum size with its copies, even as JSON.</summary>
    public long CallBytesMin => Math.Min(UsableBytes / 4, 16 * MiB);

    private long BeyondMargin => Math.Max(UsableBytes - MarginBytes, UsableBytes / 4);

    /// <summary>The heap that .NET allows in a container of this size.</summary>
    public static long HeapOf(long limitBytes) => limitBytes / 4 * 3;

    /// <summary>The memory limit that docs/sizing.md recommends for a state.</summary>
    public static long LimitFor(long stateBytes) => (4 * stateBytes) + ((MarginBytes + BaseBytes) / 3 * 4);

    /// <summary>Cached pages of the store's files.</summary>
    public long CacheBytes(long stateBytes) => Math.Min(LeftBytes(stateBytes) / 8, 56 * MiB);

    /// <summary>All reservations: connections, calls, watchers and their unsent events.</summary>
    public long ClientBytes(long stateBytes) => LeftBytes(stateBytes) - CacheBytes(stateBytes);

    /// <summary>A memory limit with which a member that has run out of memory can restart. Its log may hold further writes.</summary>
    public long LimitToRestart(long stateBytes) => Math.Max(LimitFor(stateBytes), HeapBytes / 3 * 8);

    /// <summary>The error for a state that does not fit.</summary>
    public InsufficientMemoryException StateTooLarge(long stateBytes) => new(
        $"the key index needs about {stateBytes / MiB} MiB, which does not fit into its share of the heap of {HeapBytes / MiB} MiB: "
        + $"raise the memory limit to {(LimitToRestart(stateBytes) + MiB - 1) / MiB} MiB");

    private static int Count(long count) => (int)Math.Clamp(count, 1, 1 << 28);

    // Four stages, and half a queue each for recent events and remembered responses. The floor overlaps the queues: a state that large
    // has raised NOSPACE, so they are empty.
    private long LeftBytes(long stateBytes) =>
        Math.Max(UsableBytes - stateBytes - RetainedLogBytes - RememberedBytes - (5 * QueueBytes), UsableBytes / 8);
}
