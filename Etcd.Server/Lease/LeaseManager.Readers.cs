using Etcd.Server.Primitives;

namespace Etcd.Server.Lease;

/// <content>Client queries. Thread-safe.</content>
internal sealed partial class LeaseManager
{
    private static readonly LeaseTimeToLive UnknownLease = new(LeaseStatus.NotFound, -1, 0, []);

    /// <summary>The earliest expiry as a timestamp, which is past until that lease is revoked. It visits every lease, so it is for tests.</summary>
    public long FindNextExpiry() => _leases.Aggregate(LeaseEntry.Never, static (next, lease) => Math.Min(next, lease.Value.Expiry));

    /// <summary>The remaining TTL of a lease, and its keys.</summary>
    /// <returns>NotPrimary if this member does not track lease expiry (etcd then responds with "leader changed").</returns>
    public LeaseTimeToLive TimeToLive(LeaseId id, bool withKeys)
    {
        if (!_leases.TryGetValue(id, out LeaseEntry? lease))
            return UnknownLease;

        ReadOnlyMemory<byte>[] keys = withKeys ? lease.SortedKeys() : [];
        long expiry = lease.Expiry;
        if (expiry == LeaseEntry.Never)
        {
            // Revoked meanwhile, or never timed here.
            return _leases.ContainsKey(id) ? new LeaseTimeToLive(LeaseStatus.NotPrimary, 0, lease.TtlSeconds, keys) : UnknownLease;
        }

        long remaining = (expiry - _time.GetTimestamp()) / _time.TimestampFrequency;
        return new LeaseTimeToLive(LeaseStatus.Ok, remaining, lease.TtlSeconds, keys);
    }

    /// <summary>
    /// The ids of all leases, earliest expiry first, as in etcd; by id if this member is not primary.
    /// </summary>
    public IReadOnlyList<LeaseId> List()
    {
        (long Expiry, LeaseId Id)[] leases = [.. _leases.Values.Select(l => (l.Expiry, l.Id))];
        Array.Sort(leases, static (a, b) => a.Expiry != b.Expiry ? a.Expiry.CompareTo(b.Expiry) : a.Id.Value.CompareTo(b.Id.Value));
        return Array.ConvertAll(leases, static l => l.Id);
    }

    /// <summary>The memory of a response that lists the keys of a lease: a list, message objects and their encoding.</summary>
    public long BytesToListKeys(LeaseId id) => _leases.TryGetValue(id, out LeaseEntry? lease) ? 2 * lease.AttachedBytes : 0;

    /// <summary>
    /// Passes the keys of a lease to a callback, unordered and without copying, until it returns a result; null if there is none or no such
    /// lease. The callback must be quick: it blocks changes of these keys.
    /// </summary>
    public T? FirstOfKeys<T>(LeaseId id, Func<ReadOnlyMemory<byte>, T?> look)
        where T : class =>
        _leases.TryGetValue(id, out LeaseEntry? lease) ? lease.FirstOfKeys(look) : null;

    /// <summary>The keys of a lease in ascending byte order; empty if the lease does not exist.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Keys(LeaseId id) =>
        _leases.TryGetValue(id, out LeaseEntry? lease) ? lease.SortedKeys() : [];
}
