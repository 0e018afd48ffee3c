using Etcd.Server.Lease;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node;

/// <summary>
/// Renews leases and reads their remaining TTL. The leader tracks lease expiry, and other members forward to it. Thread-safe.
/// </summary>
internal interface ILeaseRenewals
{
    /// <summary>Restarts the TTLs of leases, with one confirmation of the leader for all.</summary>
    /// <param name="ids">The leases; at most <see cref="Limits.LeaseRenewalsPerBatchMax"/>.</param>
    /// <param name="recheck">Throws if the caller may not renew them. It runs if this member had to apply more entries first.</param>
    /// <param name="cancellation">Stops the wait.</param>
    /// <returns>
    /// For one or more of the first leases, the TTL in seconds or <see cref="RenewalResult.Gone"/>. The others must be sent again.
    /// Fails with NoLeader or a timeout.
    /// </returns>
    Task<long[]> RenewAsync(LeaseId[] ids, Action? recheck, CancellationToken cancellation);

    /// <summary>The remaining time of a lease.</summary>
    /// <returns>The result: Ok or NotFound. Fails with NoLeader or a timeout.</returns>
    Task<LeaseTimeToLive> TimeToLiveAsync(LeaseId lease, bool withKeys, CancellationToken cancellation);
}
