namespace Aspire.Hosting.Start;

/// <summary>
/// Chooses and claims the ports of a cluster's members. Each member has a client port, and the next port as its peer port.
/// </summary>
internal static class MemberPorts
{
    // These port ranges end below Linux's ephemeral ports.
    private const int IsolatedRows = 200;

    // The ports of etcd's own example of a local cluster, extended to seven members.
    private static readonly int[] s_usual = [2379, 22379, 32379, 42379, 52379, 62379, 12379];

    /// <summary>Returns each member's client port.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="recorded">The ports that its data was created with; null if they are not recorded.</param>
    /// <param name="claims">Receives the claims on the ports.</param>
    /// <exception cref="DistributedApplicationException">A port that the cluster must have is in use.</exception>
    public static int[] Choose(EtcdClusterResource cluster, int[]? recorded, Dictionary<int, IDisposable> claims)
    {
        int count = cluster.Members.Count;
        if (cluster.PortBase is { } first)
        {
            int[] asked = [.. cluster.Members.Select(m => first + (2 * SlotOf(m)))];
            if (recorded is null)
                return Require(cluster, asked, claims);

            // Members that a command added have ports elsewhere. They keep them, even if the AppHost now declares that many members.
            bool isSameBase = asked.Zip(recorded).Any(static p => p.First == p.Second);
            return Require(cluster, [.. cluster.Members.Select((m, i) => isSameBase || IsAdded(m) ? recorded[i] : asked[i])], claims);
        }

        if (cluster.IsTemporary || (cluster.IsIsolated && recorded is null))
            return Find(cluster, count, claims);

        // Members find each other by their ports, so only a single member may change them.
        if (recorded is not null && count > 1)
            return Require(cluster, recorded, claims);

        int[] wanted = recorded ?? s_usual[..count];
        return TryTake(wanted, claims) ? wanted : Find(cluster, count, claims);
    }

    /// <summary>Claims the client port of a member that joins at this start: the one it would have in a new cluster, if that is free.</summary>
    public static int ChoosePending(EtcdMemberResource member, Dictionary<int, IDisposable> claims)
    {
        int wanted = member.Parent.PortBase is { } first ? first + (2 * SlotOf(member)) : s_usual[SlotOf(member)];
        return TryTake([wanted], claims) ? wanted : Find(member.Parent, 1, claims)[0];
    }

    /// <summary>
    /// Assigns ports to spare members that may be added later, without claiming them: other applications may need them first. They are
    /// not adjacent to the current members' ports, because another cluster may be configured to use those.
    /// </summary>
    public static void ChooseLater(IEnumerable<EtcdMemberResource> members, Action<EtcdMemberResource, int> set)
    {
        // These claims last only until all spare members have their ports.
        var claims = new Dictionary<int, IDisposable>();
        foreach (EtcdMemberResource member in members)
            set(member, Find(member.Parent, 1, claims)[0]);

        foreach (IDisposable claim in claims.Values)
            claim.Dispose();
    }

    /// <summary>Claims the ports of a member that is about to be added. Returns false if one is in use.</summary>
    public static bool TryTake(EtcdMemberResource member, Dictionary<int, IDisposable> claims)
    {
        int port = member.Endpoint(EtcdMemberResource.ClientEndpointName).Port ?? 0;
        // The resource of a removed member still holds its claims.
        return claims.ContainsKey(port) ? !PortClaim.IsListenedTo(port) && !PortClaim.IsListenedTo(port + 1) : TryTake([port], claims);
    }

    private static int SlotOf(EtcdMemberResource member) => member.Parent.MemberSlots.IndexOf(member);

    /// <summary>Whether a command added the member, beyond those that the AppHost declares.</summary>
    private static bool IsAdded(EtcdMemberResource member) => SlotOf(member) >= member.Parent.DeclaredMembers;

    private static int[] Require(EtcdClusterResource cluster, int[] ports, Dictionary<int, IDisposable> claims)
    {
        var taken = new List<string>();
        foreach ((EtcdMemberResource member, int port) in cluster.Members.Zip(ports))
        {
            Take(member, "clients", port);
            Take(member, "peers", port + 1);
        }

        return taken.Count == 0
            ? ports
            : throw new DistributedApplicationException($"{string.Join(Environment.NewLine, taken)}{Environment.NewLine}"
                + "Stop the program that uses it, or start the cluster on other ports or with other data.");

        void Take(EtcdMemberResource member, string use, int port)
        {
            if (PortClaim.TryTake(port) is { } claim)
                claims.Add(port, claim);
            else
                taken.Add($"Port {port}, which {member.Name} needs for {use}, is in use.");
        }
    }

    /// <summary>The first free set of ports that resembles etcd's usual ones.</summary>
    private static int[] Find(EtcdClusterResource cluster, int count, Dictionary<int, IDisposable> claims)
    {
        const int step = 100;
        const int last = 60000;
        // A stopped cluster with data needs its ports back, so temporary clusters use the ranges in between.
        int first = cluster.IsTemporary ? 12379 + (step / 2) : 12379;
        // Members with data keep their ports. So isolated clusters should differ even if their first runs do not overlap.
        if (cluster.IsIsolated)
            first += step * Random.Shared.Next(1, IsolatedRows);

        for (int port = first; port < last; port += step)
        {
            int[] row = [.. Enumerable.Range(0, count).Select(i => port + (2 * i))];
            if (TryTake(row, claims))
                return row;
        }

        throw new DistributedApplicationException($"No {2 * count} consecutive ports are free for etcd.");
    }

    /// <summary>Claims these ports and the port above each, either all or nothing.</summary>
    private static bool TryTake(int[] ports, Dictionary<int, IDisposable> claims)
    {
        int[] all = [.. ports.SelectMany(static p => new[] { p, p + 1 })];
        IDisposable[] taken = [.. all.Select(PortClaim.TryTake).TakeWhile(static claim => claim is not null).OfType<IDisposable>()];
        if (taken.Length < all.Length)
        {
            Array.ForEach(taken, static claim => claim.Dispose());
            return false;
        }

        foreach ((int port, IDisposable claim) in all.Zip(taken))
            claims.Add(port, claim);

        return true;
    }
}
