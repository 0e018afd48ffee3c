using Etcd.Server.Primitives;

namespace Etcd.Server.Lease;

internal enum LeaseStatus
{
    Ok,

    /// <summary>The lease does not exist: "requested lease not found".</summary>
    NotFound,

    /// <summary>The id is taken: "lease already exists".</summary>
    Exists,

    /// <summary>"too large lease TTL".</summary>
    TtlTooLarge,

    /// <summary>This member does not track lease expiry; ask the leader.</summary>
    NotPrimary,

    /// <summary>
    /// The lease has expired, but its revoke is not applied yet. As in etcd, the response waits for whichever comes
    /// first: the revoke (the lease is not found) or the loss of leadership (ask the new leader).
    /// </summary>
    ExpiredPending,
}

/// <summary>The result of a grant.</summary>
/// <param name="Status">Ok, NotFound (for id zero), Exists or TtlTooLarge.</param>
/// <param name="TtlSeconds">The granted TTL, which may exceed the requested one.</param>
internal readonly record struct LeaseGrant(LeaseStatus Status, long TtlSeconds);

/// <summary>The result of a renewal.</summary>
/// <param name="Status">Ok, NotFound, NotPrimary or ExpiredPending.</param>
/// <param name="TtlSeconds">The granted TTL, which starts again now; only if Ok.</param>
/// <param name="HasCheckpoint">
/// The log contains, or will contain, a checkpoint from before the renewal. Before answering, the caller must propose a zero
/// checkpoint after it, or the next leader would expire the lease too early.
/// </param>
/// <param name="PendingCheckpoint">The number of a checkpoint that may not be in the log yet; zero if there is none.</param>
internal readonly record struct LeaseRenewal(LeaseStatus Status, long TtlSeconds, bool HasCheckpoint = false, long PendingCheckpoint = 0);

/// <summary>The state of a lease.</summary>
/// <param name="Status">Ok, NotFound or NotPrimary.</param>
/// <param name="RemainingSeconds">
/// The remaining time in seconds, truncated towards zero; negative if the lease waits for its revoke. -1 if it is not found.
/// </param>
/// <param name="GrantedSeconds">The granted TTL; zero if the lease is not found.</param>
/// <param name="Keys">Its keys in ascending byte order; empty unless requested.</param>
internal sealed record LeaseTimeToLive(
    LeaseStatus Status, long RemainingSeconds, long GrantedSeconds, IReadOnlyList<ReadOnlyMemory<byte>> Keys);

/// <summary>The persistent state of a lease, the fields of leasepb.Lease.</summary>
/// <param name="Id">The lease.</param>
/// <param name="TtlSeconds">The granted TTL.</param>
/// <param name="RemainingSeconds">The last checkpoint; zero if there is none since the last renewal.</param>
internal readonly record struct LeaseRecord(LeaseId Id, long TtlSeconds, long RemainingSeconds);

/// <summary>Why a callback for the end of a lease is called.</summary>
internal enum LeaseEnd
{
    Revoked,

    /// <summary>This member is no longer the primary. The lease may still exist.</summary>
    Demoted,
}
