using Etcd.Server.Primitives;

namespace Etcd.Server.Lease;

/// <summary>etcd's etcd_debugging_lease_* metrics. Thread-safe.</summary>
internal sealed class LeaseMetrics
{
    /// <summary>etcd_debugging_lease_granted_total.</summary>
    public AtomicCounter Granted { get; } = new();

    /// <summary>etcd_debugging_lease_revoked_total.</summary>
    public AtomicCounter Revoked { get; } = new();

    /// <summary>etcd_debugging_lease_renewed_total: renewals by this member as primary.</summary>
    public AtomicCounter Renewed { get; } = new();

    /// <summary>etcd_debugging_lease_ttl_total, in seconds.</summary>
    public DurationHistogram Ttls { get; } = new(1, 24);

    internal void CountGrant(long ttlSeconds)
    {
        Granted.Add();
        Ttls.Observe(ttlSeconds);
    }
}
