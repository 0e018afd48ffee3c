using Etcd.Server.Primitives;

namespace Etcd.Server.Lease;

/// <summary>Limits of a <see cref="LeaseManager"/>; the defaults are the server's.</summary>
internal sealed record LeaseOptions
{
    /// <summary>The clock of the leases alone, for tests that let them expire; null for the member's.</summary>
    public TimeProvider? Clock { get; init; }

    /// <summary>Shorter TTLs (in seconds) are raised to this: a lease must survive a leader election.</summary>
    public long TtlSecondsMin { get; init; } =
        MinimumTtl(Limits.ElectionTimeoutMilliseconds, Limits.HeartbeatMilliseconds);

    /// <summary>Longer TTLs (in seconds) are refused.</summary>
    public long TtlSecondsMax { get; init; } = Limits.LeaseTtlSecondsMax;

    /// <summary>How often to checkpoint the remaining time of a lease in the log, for the next leader.</summary>
    public TimeSpan CheckpointInterval { get; init; } = TimeSpan.FromSeconds(Limits.LeaseCheckpointSeconds);

    /// <summary>
    /// Whether to write checkpoints (feature gate LeaseCheckpoint); null: only if all members reset them on renewal, and etcd 3.5
    /// cannot join.
    /// </summary>
    public bool? Checkpoints { get; init; }

    /// <summary>
    /// A revoke that is not applied within this time is retried (etcd: its request timeout, 5 seconds
    /// plus two election timeouts).
    /// </summary>
    public TimeSpan RevokeRetry { get; init; } =
        TimeSpan.FromMilliseconds(5000 + (2 * Limits.ElectionTimeoutMilliseconds));

    /// <summary>
    /// The minimum TTL by etcd's formula: one and a half election timeouts in whole heartbeats, rounded up to seconds.
    /// </summary>
    /// <param name="electionMilliseconds">--election-timeout.</param>
    /// <param name="heartbeatMilliseconds">--heartbeat-interval.</param>
    public static long MinimumTtl(int electionMilliseconds, int heartbeatMilliseconds)
    {
        long electionTicks = electionMilliseconds / heartbeatMilliseconds;
        long milliseconds = 3 * electionTicks / 2 * heartbeatMilliseconds;
        return (milliseconds + 999) / 1000;
    }
}
