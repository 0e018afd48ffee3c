using Etcd.Server.Primitives;

namespace Etcd.Server.Watch;

/// <summary>The bounds of a <see cref="WatchHub"/>; the defaults are the server's.</summary>
internal sealed record WatchHubOptions
{
    /// <summary>The shortest progress interval that etcd accepts; a smaller one is raised to it.</summary>
    public static readonly TimeSpan ProgressIntervalMin = TimeSpan.FromMilliseconds(100);

    /// <summary>Events kept in memory. Beyond that the oldest are dropped, and watchers that still need them read the store.</summary>
    public int RingEventsMax { get; init; } = Limits.WatchRingEvents;

    /// <summary>
    /// Bytes of keys and values that the ring may reference, so that a run of large values does not pin memory that the
    /// store could free. Beyond that, the oldest events are dropped.
    /// </summary>
    public long RingBytesMax { get; init; } = Limits.WatchRingBytes;

    /// <summary>Unsent bytes allowed on one stream. Beyond that its watchers fall back to catch-up.</summary>
    public int StreamPendingBytesMax { get; init; } = Limits.WatchStreamPendingBytesMax;

    /// <summary>Bytes that each stream may queue even while the backlog is full, so that locks and small settings do not wait.</summary>
    public int SmallResponseBytes { get; init; } = 4096;

    /// <summary>
    /// A response takes no further revisions beyond this size. A single larger revision still goes out whole (or in fragments);
    /// everything else fits gRPC's default client limit of 4 MiB.
    /// </summary>
    public int ResponseBytesSoftMax { get; init; } = 1024 * 1024;

    /// <summary>Responses of this size or more are split for watches that allow it (etcd: max request bytes plus overhead).</summary>
    public int FragmentBytesMax { get; init; } = Limits.RequestBytesMax + Limits.GrpcOverheadBytes;

    /// <summary>With this many equal watches on a stream, bursts of events are merged into fewer responses.</summary>
    public int BurstWatchersMin { get; init; } = 16;

    /// <summary>How long the events of such a burst wait for further ones.</summary>
    public TimeSpan BurstDelayMax { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>Bytes of events in a merged response, which must need no fragments. Beyond 16 KiB, the cost per response no longer matters.</summary>
    public int MergedBytesMax => Math.Min(16 * 1024, Math.Min(ResponseBytesSoftMax, FragmentBytesMax - WatchBatch.OverheadBytes - 1));

    /// <summary>Interval of progress notifications for idle watches (--watch-progress-notify-interval).</summary>
    public TimeSpan ProgressInterval { get; init; } = TimeSpan.FromMilliseconds(Limits.WatchProgressMilliseconds);

    /// <summary>Events read per catch-up step; new events and requests are served between steps.</summary>
    public int CatchUpEventsMax { get; init; } = 1000;

    /// <summary>
    /// Bytes of events read per catch-up step; at least one revision. Events that do not fit into a stream's window are read again for
    /// the next one, so reading more than a response holds wastes time and memory. The same limit applies to previous values.
    /// </summary>
    public long CatchUpBytesMax { get; init; } = 1024 * 1024;

    /// <summary>
    /// The catch-up window: how many bytes of history may be queued on a stream, but at least one response. New events may use the rest
    /// of the queue (<see cref="StreamPendingBytesMax"/>).
    /// </summary>
    public int CatchUpWindowBytes { get; init; } = 128 * 1024;

    /// <summary>
    /// The longest pause between two catch-up windows of a stream while there are writes. It is short compared with sending a window over a
    /// slow link, so it does not keep a client from catching up.
    /// </summary>
    public TimeSpan CatchUpPauseMax { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>Watchers served per catch-up step.</summary>
    public int CatchUpWatchersMax { get; init; } = 512;

    /// <summary>
    /// Streams are notified at the end of a step, or as soon as this many are waiting; otherwise the first of very many streams would
    /// wait for the last ones.
    /// </summary>
    public int NotifyBatchMax { get; init; } = 128;

    /// <summary>Up to this many streams are notified by the hub's thread; more go to <see cref="RunNotifications"/>.</summary>
    public int NotifyInlineMax { get; init; } = 32;

    /// <summary>
    /// Runs notifications of many streams on other threads, so that the hub can continue meanwhile. By default the thread that holds the
    /// hub's lock notifies them all.
    /// </summary>
    public Action<IThreadPoolWorkItem>? RunNotifications { get; init; }

    /// <summary>
    /// How often the OS preempted the calling thread; by default unknown, and zero. A duration measured across a preemption is
    /// meaningless.
    /// </summary>
    public Func<long> ThreadPreemptions { get; init; } = static () => 0;

    /// <summary>Seeds the jitter of progress intervals and the shape of the range index; nothing else is random.</summary>
    public int Seed { get; init; } = 1;
}
