using Etcd.Server.Commands;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.History;

/// <summary>
/// Keeps a copy of a member's data from dialing the original's cluster under its ID. Other peer URLs than those in the data are no proof by
/// themselves: etcd ignores the flag after the first start, and a member may have moved.
/// </summary>
/// <param name="options">The flags.</param>
/// <param name="identity">The member according to its data.</param>
/// <param name="recorded">The peer URLs of all members according to its data.</param>
/// <param name="calls">Asks the other members.</param>
/// <param name="clock">The clock.</param>
/// <param name="log">The log.</param>
internal sealed class CopyCheck(
    ServerOptions options, PeerIdentity identity, IReadOnlyDictionary<MemberId, IReadOnlyList<string>> recorded, IPeerCalls calls, TimeProvider clock, ILogger log)
{
    public const string Advice = "If this data directory is a copy, make it a cluster of its own: stop the other copies, give it its own archive "
        + "and peer credentials, start it once with --force-new-cluster, and add the others with empty data directories. Without --auto-bootstrap, "
        + "correct its peer URLs with etcdctl member update before you add them. If the member has moved, stop its old process, and run "
        + "etcdctl member update";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>The peer URLs of all members at the end of a log.</summary>
    /// <param name="members">The members before its first entry.</param>
    /// <param name="entries">The entries.</param>
    public static Dictionary<MemberId, IReadOnlyList<string>> UrlsAfter(IEnumerable<Member> members, IEnumerable<Entry> entries)
    {
        var urls = members.ToDictionary(static m => m.Id, static m => m.PeerUrls);
        foreach (ConfChangeCommand change in entries.Where(static e => e.Type == EntryType.ConfChange).Select(static e => ConfChangeCommand.Decode(e.Data.Span)))
        {
            if (change.Kind == ConfChangeKind.Remove)
                urls.Remove(change.Id);
            else if (change is { IsPromotion: false, Member: { } member } && (change.AddsMember || urls.ContainsKey(change.Id)))
                urls[change.Id] = member.PeerUrls;
        }

        return urls;
    }

    /// <summary>Call it before the member serves its peers: whatever answers at the member's URL is then another process.</summary>
    /// <exception cref="ClusterStartException">The data belongs to another deployment.</exception>
    public async Task RequireOriginalAsync(CancellationToken cancellation)
    {
        if (recorded.Count < 2 || !recorded.TryGetValue(identity.Self, out IReadOnlyList<string>? own) || Overlap(own, identity.Urls))
            return;

        string[] listed = [.. InitialCluster.Of(options).Members.Values.SelectMany(static urls => urls)];
        string? proof = await MembersAtAsync(own, cancellation) is not null ? "a member of that cluster is running there"
            : options.AutoBootstrap && !Overlap(recorded.Values.SelectMany(static urls => urls), listed) && !await IsAliasAsync(own, cancellation)
                ? "--initial-cluster lists no member of that cluster"
            : null;
        if (proof is null)
        {
            HistoryLog.OtherUrls(log, identity.Self.ToString(), identity.Urls, own);
            return;
        }

        // The member may have been down during its update.
        IReadOnlyList<Member>?[] answers = await Task.WhenAll(
            recorded.Values.SelectMany(static urls => urls).Union(listed).Select(url => MembersAtAsync([url], cancellation)));
        if (!answers.Any(members => members?.Any(m => m.Id == identity.Self && Overlap(m.PeerUrls, identity.Urls)) == true))
        {
            throw new ClusterStartException(
                $"the data in {options.EffectiveDataDir} belongs to member {identity.Self} of cluster {identity.ClusterText} at {string.Join(',', own)}, "
                + $"not at {string.Join(',', identity.Urls)}, and {proof}. {Advice}");
        }
    }

    // A change from http to https does not move a member.
    private static bool Overlap(IEnumerable<string> some, IEnumerable<string> others) =>
        some.Select(WithoutScheme).Intersect(others.Select(WithoutScheme), StringComparer.OrdinalIgnoreCase).Any();

    private static string WithoutScheme(string url) => url.Split("://", 2)[^1];

    private async Task<bool> IsAliasAsync(IReadOnlyList<string> own, CancellationToken cancellation)
    {
        using CancellationTokenSource limit = ClusterBootstrap.Limit(Timeout, cancellation);
        return await UrlComparison.OfSystem(log).DifferenceAsync(own, identity.Urls, limit.Token) is null;
    }

    /// <returns>Null unless a member of this cluster answers.</returns>
    private async Task<IReadOnlyList<Member>?> MembersAtAsync(IReadOnlyList<string> urls, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(Timeout, clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        try
        {
            PeerMembers found = await calls.MembersAsync(urls, either.Token);
            return found.ClusterId == identity.ClusterId ? found.Members : null;
        }
        catch (Exception e) when (e is PeerCallException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            return null;
        }
    }
}
