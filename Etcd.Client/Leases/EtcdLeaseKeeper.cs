namespace Etcd.Client;

/// <summary>
/// Keeps a lease alive, and tracks by the local clock until when it is guaranteed to last. Disposal stops the renewals and lets
/// the lease expire. Safe for concurrent use.
/// </summary>
/// <remarks>
/// A renewal counts from when it was sent, and a tenth of the time to live (at most one second) is held back for clock drift.
/// So <see cref="LostToken"/> fires before any server can have expired the lease, unless a client revoked it. That holds even
/// with a starved thread pool. After a process was suspended, <see cref="IsLost"/> is accurate immediately and the token fires
/// a moment later; after the machine slept, the token may take up to a third of the time to live, unless <see cref="IsLost"/>
/// is read before.
/// </remarks>
/// <example>
/// <code>
/// EtcdLeaseGrant lease = await client.Leases.GrantAsync(TimeSpan.FromMinutes(1));
/// await using EtcdLeaseKeeper keeper = await client.Leases.KeepAliveAsync(lease.Id);
/// await WorkAsync(keeper.LostToken);
/// </code>
/// </example>
public sealed class EtcdLeaseKeeper : IAsyncDisposable
{
    private readonly IKeptLeases _hub;

    internal EtcdLeaseKeeper(IKeptLeases hub, KeptLease lease, LossSignal loss)
    {
        _hub = hub;
        Lease = lease;
        Loss = loss;
    }

    /// <summary>The lease.</summary>
    public EtcdLeaseId LeaseId => Lease.Id;

    /// <summary>The time to live that the server granted last.</summary>
    public TimeSpan TimeToLive => _hub.TimeToLiveOf(Lease);

    /// <summary>How long the lease is guaranteed to last by the local clock; zero once it is lost.</summary>
    public TimeSpan Remaining => _hub.RemainingOf(Lease) is var left && !Loss.IsSet ? left : TimeSpan.Zero;

    /// <summary>Whether the lease may have ended.</summary>
    public bool IsLost => Remaining == TimeSpan.Zero;

    /// <summary>Fires once, when the lease may have ended. Disposal does not trigger it.</summary>
    public CancellationToken LostToken => Loss.Token;

    internal LossSignal Loss { get; }

    internal KeptLease Lease { get; }

    /// <summary>Whether this keeper renews the lease. Owned by the hub.</summary>
    internal bool Renews { get; set; } = true;

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _hub.Remove(this);
        return ValueTask.CompletedTask;
    }
}
