namespace Etcd.Client;

/// <summary>Shows the elections that Etcd.Client.Hosting runs, from any client.</summary>
public static class EtcdElectionExtensions
{
    /// <summary>Gets an election's leader, and any clash between services; null if there is no candidate.</summary>
    /// <remarks>Pass the expanded name. A name that contains <c>[service]</c> throws, unless an election has that literal name.</remarks>
    public static async ValueTask<EtcdElectionStatus?> GetElectionAsync(
        this IEtcdClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(name);
        return await WorkNameLookup.FindAsync(name, stored => FindAsync(client, stored, cancellationToken)).ConfigureAwait(false);
    }

    private static async ValueTask<EtcdElectionStatus?> FindAsync(IEtcdClient client, string name, CancellationToken cancellationToken)
    {
        if (await EtcdElection.GetLeaderAsync(client, name, cancellationToken).ConfigureAwait(false) is not { } leader)
            return null;
        string? clash = null;
        try
        {
            var members = EtcdRange.Prefix(WorkMember.OfElection(name));
            clash = WorkMember.FindClash((await client.Kv.GetRangeAsync(members, null, cancellationToken).ConfigureAwait(false)).Items);
        }
        catch (EtcdAuthException)
        {
            // The user's role may cover only the election's own prefix, and not the member keys.
        }

        return new EtcdElectionStatus { Name = name, Leader = leader.Value.ToString(), Clash = clash };
    }
}
