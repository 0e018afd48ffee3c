using System.Collections.Immutable;
using Etcd.Server.Lease;
using Etcd.Server.Primitives;

namespace Etcd.Testing.Time;

/// <summary>The servers whose leases expire by one clock. Thread-safe.</summary>
internal sealed class ClockedServers
{
    private ImmutableArray<EtcdTestServer> _servers = [];

    /// <summary>Whether there are servers, and none has a quorum. Then their clients make no progress, however long the clock waits.</summary>
    public bool AreDown => !_servers.IsEmpty && !_servers.Any(static server => server.HasQuorum);

    public bool IsAnyDown => _servers.Any(static server => server.ReachableMember is null);

    public bool IsEmpty => _servers.IsEmpty;

    public bool AreElecting => _servers.Any(static server => server.HasQuorum && LeasesOf(server) is null);

    /// <summary>The timestamp at which the next lease expires. It lies in the past until an expired lease has been revoked.</summary>
    public long NextExpiry => _servers.Aggregate(long.MaxValue, static (next, server) => Math.Min(next, OwnLeases(server)?.FindNextExpiry() ?? next));

    public long SumOfRevisions => _servers.Aggregate(0L, static (sum, server) => sum + (server.ReachableMember?.Revision ?? 0));

    public void Add(EtcdTestServer server) => ImmutableInterlocked.Update(ref _servers, servers => servers.Add(server));

    public void Remove(EtcdTestServer server) => ImmutableInterlocked.Update(ref _servers, servers => servers.Remove(server));

    /// <returns>The TTL; null unless the server at this endpoint could renew the lease.</returns>
    public TimeSpan? TryRenew(Uri endpoint, long lease) =>
        _servers.FirstOrDefault(server => endpoint.IsLoopback && server.Port == endpoint.Port && server.HasQuorum) is { } reached
        && LeasesOf(reached)?.Renew(new LeaseId(lease)) is { Status: LeaseStatus.Ok } renewal ? TimeSpan.FromSeconds(renewal.TtlSeconds) : null;

    private static LeaseManager? OwnLeases(EtcdTestServer server) => server.ReachableMember?.Leases is { IsPrimary: true } leases && server.HasQuorum ? leases : null;

    // Requires exactly one leader, because a leader that has just resumed from a pause may not know of its successor yet.
    private static LeaseManager? LeasesOf(EtcdTestServer server) => server.Cluster.Select(OwnLeases).OfType<LeaseManager>().ToArray() is [var only] ? only : null;
}
