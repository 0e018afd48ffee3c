using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>Finds the cluster that a member without data joins (--initial-cluster-state=existing), and its place there.</summary>
internal static class ExistingCluster
{
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan VersionPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Asks the other members that the flags name.</summary>
    /// <param name="options">The flags.</param>
    /// <param name="calls">Asks the other members.</param>
    /// <param name="log">The log.</param>
    /// <param name="cancellation">Cancels the requests.</param>
    /// <returns>How the member starts, and all members.</returns>
    /// <exception cref="ClusterStartException">The member cannot join this way.</exception>
    public static async Task<(ClusterBootstrap Planned, IReadOnlyList<Member> Members)> JoinAsync(
        ServerOptions options, IPeerCalls calls, ILogger log, CancellationToken cancellation)
    {
        var named = InitialCluster.Of(options);
        ClusterBootstrap.Require(named.Check(options));
        (PeerMembers existing, IReadOnlyList<Member> members) = await AskAsync(
            calls, named, options.Name, log, cancellation);
        MemberId self = members.FirstOrDefault(m => m.Name == options.Name)?.Id
            ?? throw new ClusterStartException($"couldn't find local name \"{options.Name}\" in the initial cluster configuration");
        await RefuseIfIncompatibleAsync(calls, [.. members.Where(m => m.Id != self)], options, cancellation);
        if (existing.Members.Count(m => m.IsLearner) > options.MaxLearners)
            throw new ClusterStartException("membership: too many learner members in cluster");

        PeerAddress[] peers = [.. members.Where(m => m.Id != self).Select(m => new PeerAddress(m.Id, m.PeerUrls))];
        return (new ClusterBootstrap(new MemberBootstrap(self, existing.ClusterId, []), peers), members);
    }

    /// <summary>
    /// Asks the other members in turn for the member list, and returns the first one that matches the flags. A member that has not applied the latest
    /// changes yet, such as the addition of this member, returns an outdated list.
    /// </summary>
    private static async Task<(PeerMembers Existing, IReadOnlyList<Member> Named)> AskAsync(
        IPeerCalls calls, InitialCluster named, string self, ILogger log, CancellationToken cancellation)
    {
        var comparison = UrlComparison.OfSystem(log);
        ClusterStartException? disagreement = null;
        foreach (string url in OtherUrls(named, self))
        {
            PeerMembers existing;
            try
            {
                using CancellationTokenSource limit = ClusterBootstrap.Limit(JoinTimeout, cancellation);
                existing = await calls.MembersAsync([url], limit.Token);
            }
            catch (Exception e) when (e is PeerCallException or OperationCanceledException && !cancellation.IsCancellationRequested)
            {
                MembershipLog.NoClusterAnswer(log, url + PeerPaths.Members, e.Message);
                continue;
            }

            try
            {
                return (existing, await ClusterBootstrap.AssignIdsAsync(named, existing, comparison, cancellation));
            }
            catch (ClusterStartException e)
            {
                disagreement ??= e;
            }
        }

        throw disagreement ?? new ClusterStartException(
            "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs");
    }

    private static async Task RefuseIfIncompatibleAsync(
        IPeerCalls calls, IReadOnlyList<Member> others, ServerOptions options, CancellationToken cancellation)
    {
        using CancellationTokenSource patience = ClusterBootstrap.Limit(JoinTimeout, cancellation);
        while (true)
        {
            (bool any, bool undecided) = await AskVersionsAsync(calls, others, options, cancellation);
            if (any)
                return;

            // A cluster that is just starting soon agrees on a version.
            if (undecided)
                await Task.Delay(VersionPause, patience.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            cancellation.ThrowIfCancellationRequested();
            if (!undecided || patience.IsCancellationRequested)
                throw new ClusterStartException("incompatible with current running cluster");
        }
    }

    /// <summary>
    /// Whether any member reported an agreed version that is compatible with this member, and whether any reported that there is none yet.
    /// </summary>
    private static async Task<(bool Any, bool Undecided)> AskVersionsAsync(
        IPeerCalls calls, IReadOnlyList<Member> others, ServerOptions options, CancellationToken cancellation)
    {
        bool any = false;
        bool undecided = false;
        foreach (Member other in others)
        {
            try
            {
                using CancellationTokenSource limit = ClusterBootstrap.Limit(JoinTimeout, cancellation);
                PeerVersions versions = await calls.VersionAsync(other.PeerUrls, limit.Token);
                if (ClaimedVersion.Number(versions.Cluster) is not { } cluster)
                {
                    undecided = true;
                    continue;
                }

                if (cluster < ClaimedVersion.Number(ClaimedVersion.MinCluster) || cluster > ClaimedVersion.Number(options.ClaimedVersion.Cluster))
                    throw new ClusterStartException("incompatible with current running cluster");

                if (cluster < ClaimedVersion.Number(options.ClaimedVersion.Cluster)
                    && await IsDowngradingAsync(calls, other, cancellation))
                {
                    // The cluster is replacing its members of this version.
                    throw new ClusterStartException("incompatible with current running cluster");
                }

                any = true;
            }
            catch (Exception e) when (e is PeerCallException or OperationCanceledException && !cancellation.IsCancellationRequested)
            {
                // Another member may be down.
            }
        }

        return (any, undecided);
    }

    private static async Task<bool> IsDowngradingAsync(IPeerCalls calls, Member member, CancellationToken cancellation)
    {
        try
        {
            using CancellationTokenSource limit = ClusterBootstrap.Limit(JoinTimeout, cancellation);
            return await calls.IsDowngradeEnabledAsync(member.PeerUrls, limit.Token);
        }
        catch (Exception e) when (e is PeerCallException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            // No quorum, so no downgrade can start either.
            return false;
        }
    }

    private static string[] OtherUrls(InitialCluster cluster, string name) =>
        [.. cluster.Members.Where(m => m.Key != name).SelectMany(m => m.Value).Order(StringComparer.Ordinal)];
}
