using Etcd.Protocol.Restorepb;

namespace Etcd.Client;

/// <summary>A summary of the leases and leased keys that a restore has kept or omitted.</summary>
public sealed class EtcdLeasedKeys
{
    internal EtcdLeasedKeys(LeasedKeys summary)
    {
        LeaseCount = summary.Leases;
        KeyCount = summary.Keys;
        FirstKeys = [.. summary.FirstKeys.Select(static key => (EtcdKey)key.ToByteArray())];
    }

    internal EtcdLeasedKeys(long leaseCount, long keyCount, EtcdKey[] firstKeys) =>
        (LeaseCount, KeyCount, FirstKeys) = (leaseCount, keyCount, firstKeys);

    /// <summary>The number of leases, with or without keys.</summary>
    public long LeaseCount { get; }

    /// <summary>The number of keys.</summary>
    public long KeyCount { get; }

    /// <summary>Up to 100 of the keys, in key order. The client's namespace does not apply.</summary>
    public IReadOnlyList<EtcdKey> FirstKeys { get; }

    internal static EtcdLeasedKeys None { get; } = new(new LeasedKeys());
}
