using Etcd.Server.Lease;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node;

/// <summary>
/// Renews leases and reads their remaining TTL. The leader tracks lease expiry, and other members forward to it. Thread-safe.
/// </summary>
internal interface ILeaseRenewals
{
    /// <summary>Restarts a lease's TTL.</summary>
    /// <returns>The TTL in seconds; zero if the lease does not exist (any more). Fails with NoLeader or a timeout.</returns>
    Task<long> RenewAsync(LeaseId lease, CancellationToken cancellation) => RenewAsync(lease, null, cancellation);

    /// <summary>As <see cref="RenewAsync(LeaseId, CancellationToken)"/>, after a check of the caller.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="check">Throws if the lease must not be renewed; null for no check.</param>
    /// <param name="cancellation">Stops the wait.</param>
    Task<long> RenewAsync(LeaseId lease, Func<ValueTask>? check, CancellationToken cancellation);

    /// <summary>The remaining time of a lease.</summary>
    /// <returns>The result: Ok or NotFound. Fails with NoLeader or a timeout.</returns>
    Task<LeaseTimeToLive> TimeToLiveAsync(LeaseId lease, bool withKeys, CancellationToken cancellation);
}
