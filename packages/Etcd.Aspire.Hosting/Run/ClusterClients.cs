using System.Collections.Concurrent;
using System.Diagnostics;
using Etcd.Client;
using Etcd.Protocol.Errors;

namespace Aspire.Hosting.Run;

/// <summary>One client per cluster, for the AppHost's own status requests and commands.</summary>
internal sealed class ClusterClients : IAsyncDisposable
{
    private static readonly EtcdCallOptions StatusOptions = new() { Timeout = TimeSpan.FromSeconds(5) };

    private readonly ConcurrentDictionary<EtcdClusterResource, EtcdClient> _clients = new();
    private readonly ConcurrentDictionary<EtcdMemberResource, MemberReport> _displaced = new();
    private readonly MemberIdentity _identity = new();

    /// <summary>The client of a cluster. Waits until its addresses are known.</summary>
    public async ValueTask<EtcdClient> GetAsync(EtcdClusterResource cluster, CancellationToken cancellationToken)
    {
        if (_clients.TryGetValue(cluster, out EtcdClient? known))
            return known;

        if (await cluster.FindPasswordFaultAsync(cancellationToken) is { } fault)
            throw new DistributedApplicationException(fault);

        string connection = await cluster.OwnConnectionString.GetValueAsync(cancellationToken) ?? "";
        var options = EtcdClientOptions.Parse(connection);
        // Notice a member that hangs while there is time left to ask another one. etcd allows no pings at shorter intervals.
        options.KeepAliveInterval = TimeSpan.FromSeconds(5);
        options.KeepAliveTimeout = TimeSpan.FromSeconds(1);
        // Enough to try each member once. More would only delay the answer that one of them is down.
        options.Retry.MaxRetries = cluster.Members.Count;
        var client = new EtcdClient(options);
        if (_clients.TryAdd(cluster, client))
            return client;

        await client.DisposeAsync();
        return _clients[cluster];
    }

    /// <summary>Asks all members.</summary>
    public async Task<ClusterReport> GetReportAsync(EtcdClusterResource cluster, CancellationToken cancellationToken) => new(
        await Task.WhenAll(cluster.Members.Select(m => GetReportAsync(m, cancellationToken))));

    /// <summary>Asks one member.</summary>
    public async Task<MemberReport> GetReportAsync(EtcdMemberResource member, CancellationToken cancellationToken)
    {
        // Not sampled, so that the dashboard does not list a trace for each status request.
        using Activity unseen = new Activity("etcd status").SetIdFormat(ActivityIdFormat.W3C).Start();
        unseen.ActivityTraceFlags = ActivityTraceFlags.None;
        MemberReport report = await GetStatusAsync(member, cancellationToken);
        if (report.Responds && (await _identity.IsPortTakenAsync(member, cancellationToken) ?? _displaced.ContainsKey(member)))
            return _displaced[member] = new(member, null) { IsPortTaken = true };

        _displaced.TryRemove(member, out _);
        return report;
    }

    /// <summary>The client for a command, which must not act on another cluster.</summary>
    /// <exception cref="DistributedApplicationException">The last report found another server on a member's port.</exception>
    public ValueTask<EtcdClient> GetForCommandAsync(EtcdClusterResource cluster, CancellationToken cancellationToken) =>
        _displaced.Values.FirstOrDefault(report => cluster.Members.Contains(report.Member)) is { } displaced
            ? throw new DistributedApplicationException(new ClusterReport([displaced]).Failure!)
            : GetAsync(cluster, cancellationToken);

    private async Task<MemberReport> GetStatusAsync(EtcdMemberResource member, CancellationToken cancellationToken)
    {
        try
        {
            EtcdClient client = await GetAsync(member.Parent, cancellationToken);
            return new(member, await client.Maintenance.GetStatusAsync(member.Client.Url, StatusOptions, cancellationToken));
        }
        catch (EtcdException e) when (e.ErrorId is EtcdErrorId.AuthFailed or EtcdErrorId.UserEmpty)
        {
            return new(member, null) { RejectsCredentials = true };
        }
        catch (Exception e) when (e is EtcdException or DistributedApplicationException)
        {
            // The password may have no value.
            return new(member, null);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _identity.Dispose();
        foreach (EtcdClient client in _clients.Values)
            await client.DisposeAsync();
    }
}
