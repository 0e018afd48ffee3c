using Etcd.Server.Primitives;

namespace Etcd.Server.Node;

/// <summary>Settings of the node, mostly from flags.</summary>
internal sealed record NodeOptions
{
    public const int RememberedWriteBytes = 86;

    /// <summary>Largest log entry in bytes (--max-request-bytes). Beyond that: "request is too large".</summary>
    public int RequestBytesMax { get; init; } = Limits.RequestBytesMax;

    /// <summary>How long a request waits to be applied: 5 s for a disk that stalls plus two elections (etcd: ReqTimeout).</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromMilliseconds(5000 + (2 * Limits.ElectionTimeoutMilliseconds));

    /// <summary>
    /// The election timeout. A new leader adds it to all leases. If a request began up to twice this time before an election,
    /// its timeout is blamed on the previous leader.
    /// </summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(Limits.ElectionTimeoutMilliseconds);

    /// <summary>The unit of time, in ticks, for detecting stalls: an election timeout, but at least a second.</summary>
    public int StallTicks { get; init; } = Limits.ElectionTimeoutMilliseconds / Limits.HeartbeatMilliseconds;

    /// <summary>Ticks between checks for timed-out requests.</summary>
    public uint SweepTicks { get; init; } = 5;

    /// <summary>Ticks after which an unanswered read index request is sent again (etcd: 500 ms).</summary>
    public int ReadRetryTicks { get; init; } = 5;

    /// <summary>An entry is slow if applying it takes longer (--warning-apply-duration).</summary>
    public TimeSpan SlowApply { get; init; } = TimeSpan.FromMilliseconds(Limits.SlowApplyMilliseconds);

    /// <summary>Pending requests that fit into the lock-free ring; a power of two.</summary>
    public int PendingRequestSlots { get; init; } = 1 << 16;

    /// <summary>How many retryable writes a member remembers, at about <see cref="RememberedWriteBytes"/> each.</summary>
    public int RememberedWrites { get; init; } = Limits.RememberedWritesMax;

    /// <summary>The memory for the responses of remembered writes.</summary>
    public long RememberedResponseBytes { get; init; } = Limits.RememberedResponsesBytesMax;

    /// <summary>How long a member remembers retryable writes.</summary>
    public TimeSpan RememberWritesFor { get; init; } = TimeSpan.FromMinutes(1);

    internal long RequestTimeoutTimestamps(TimeProvider clock) => Timestamps(RequestTimeout, clock);

    internal static long Timestamps(TimeSpan duration, TimeProvider clock) => (long)(duration.TotalSeconds * clock.TimestampFrequency);
}
