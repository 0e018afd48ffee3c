using System.Globalization;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Primitives;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.Discovery;

/// <summary>
/// Lets the members of a new cluster find each other through keys of another etcd cluster (--discovery-endpoints, --discovery-token). Under
/// <c>/_etcd/registry/TOKEN/</c>, the operator stores the number of members in <c>_config/size</c>, and each member registers itself in
/// <c>members/ID</c>. The first members to register, up to that number, form the cluster.
/// </summary>
/// <param name="discovery">The endpoints, and the cluster's token.</param>
/// <param name="clock">The clock.</param>
/// <param name="log">The log.</param>
internal sealed class DiscoveryService(DiscoveryOptions discovery, TimeProvider clock, ILogger log)
{
    private const string Root = "/_etcd/registry/";

    // Retry after 2, 4, 8 s, and so on up to this exponent.
    private const int BackoffExponentMax = 8;

    private readonly string _sizeKey = $"{Root}{discovery.Token}/_config/size";
    private readonly string _membersPrefix = $"{Root}{discovery.Token}/members";
    private int _failures;

    /// <summary>Registers this member and waits until all members are registered.</summary>
    /// <param name="memberId">The member's id.</param>
    /// <param name="member">The member's name and peer URLs, in the format of --initial-cluster.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>All members, in the format of --initial-cluster.</returns>
    /// <exception cref="ClusterStartException">The service does not know the cluster, or the cluster is full.</exception>
    public async Task<string> JoinAsync(string memberId, string member, CancellationToken cancellation)
    {
        DiscoveryLogMessages.Beginning(log, discovery.Token, discovery.Endpoints);
        using var connection = new DiscoveryConnection(discovery);
        string key = $"{_membersPrefix}/{memberId}";
        int size = await RetryUntilAnsweredAsync(() => SizeAsync(connection, cancellation), cancellation);
        (Registration[] members, _) = await RetryUntilAnsweredAsync(() => MembersAsync(connection, cancellation), cancellation);
        RefuseIfFull(members, size, key);
        await RetryUntilAnsweredAsync(() => connection.PutAsync(key, member, cancellation), cancellation);
        DiscoveryLogMessages.Registered(log, key, member);
        members = await RetryUntilAnsweredAsync(() => WaitAsync(connection, size, cancellation), cancellation);
        RefuseIfFull(members, size, key);
        string cluster = string.Join(',', members.Take(size).Select(m => m.Member));
        DiscoveryLogMessages.Joined(log, cluster);
        return cluster;
    }

    private static void RefuseIfFull(Registration[] members, int size, string key)
    {
        if (members.Length >= size && !members.Take(size).Any(m => m.Key == key))
            throw new ClusterStartException("discovery: cluster is full");
    }

    private async Task<int> SizeAsync(DiscoveryConnection connection, CancellationToken cancellation)
    {
        RangeResponse found = await connection.RangeAsync(
            new RangeRequest { Key = ByteString.CopyFromUtf8(_sizeKey) }, cancellation);
        if (found.Kvs.Count == 0)
            throw new ClusterStartException($"discovery: size key not found: put the number of members into {_sizeKey} first");

        string text = found.Kvs[0].Value.ToStringUtf8();
        return int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int size) && size > 0
            ? size
            : throw new ClusterStartException($"discovery: size key is bad: {_sizeKey} is \"{text}\"");
    }

    private async Task<(Registration[] Members, long Revision)> MembersAsync(DiscoveryConnection connection, CancellationToken cancellation)
    {
        RangeResponse found = await connection.RangeAsync(
            new RangeRequest { Key = ByteString.CopyFromUtf8(_membersPrefix), RangeEnd = DiscoveryConnection.EndOf(_membersPrefix) }, cancellation);
        Registration[] members =
        [
            .. found.Kvs.OrderBy(kv => kv.CreateRevision)
                .Select(kv => new Registration(kv.Key.ToStringUtf8().Trim(), kv.Value.ToStringUtf8().Trim()))
                .Where(m => m.Member.Contains('=', StringComparison.Ordinal)),
        ];
        return (members, found.Header.Revision);
    }

    private async Task<Registration[]> WaitAsync(DiscoveryConnection connection, int size, CancellationToken cancellation)
    {
        while (true)
        {
            (Registration[] members, long revision) = await MembersAsync(connection, cancellation);
            if (members.Length >= size)
                return members;

            DiscoveryLogMessages.Waiting(log, size, members.Length);
            await connection.WaitForChangeAsync(_membersPrefix, revision + 1, cancellation);
        }
    }

    /// <summary>Retries until the service answers: it may start later than its users.</summary>
    private async Task<T> RetryUntilAnsweredAsync<T>(Func<Task<T>> call, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                T answer = await call();
                _failures = 0;
                return answer;
            }
            catch (RpcException e) when (e.StatusCode is StatusCode.Unauthenticated or StatusCode.PermissionDenied or StatusCode.InvalidArgument)
            {
                throw new ClusterStartException($"discovery failed: {e.Status.Detail}");
            }
            catch (RpcException e) when (!cancellation.IsCancellationRequested)
            {
                _failures = Math.Min(_failures + 1, BackoffExponentMax);
                var pause = TimeSpan.FromSeconds(1 << _failures);
                DiscoveryLogMessages.Retrying(log, e.Status.Detail, GoDuration.ToText(pause));
                await Task.Delay(pause, clock, cancellation);
            }
        }
    }

    private sealed record Registration(string Key, string Member);
}
