using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>
/// Finds the cluster that a member without data joins (--initial-cluster-state=existing), and the member's ID in it.
/// </summary>
internal static class ExistingCluster
{
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan VersionPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Asks the other members that the flags name.</summary>
    /// <returns>How the member starts, and all members.</returns>
    /// <exception cref="ClusterStartException">The member cannot join this way.</exception>
    public static async Task<(ClusterBootstrap Planned, IReadOnlyList<Member> Members)> JoinAsync(LifecycleDependencies dependencies, CancellationToken cancellation)
    {
        ServerOptions options = dependencies.Options;
        var named = InitialCluster.Of(options);
        ClusterBootstrap.Require(named.Check(options));
        (PeerMembers existing, IReadOnlyList<Member> members) = await AskAsync(dependencies, named, cancellation);
        MemberId self = members.FirstOrDefault(m => m.Name == options.Name)?.Id
            ?? throw new ClusterStartException($"couldn't find local name \"{options.Name}\" in the initial cluster configuration");
        await RefuseIfIncompatibleAsync(dependencies, [.. members.Where(m => m.Id != self)], cancellation);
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
        LifecycleDependencies dependencies, InitialCluster named, CancellationToken cancellation)
    {
        var comparison = UrlComparison.OfSystem(dependencies.Log);
        ClusterStartException? disagreement = null;
        foreach (string url in OtherUrls(named, dependencies.Options.Name))
        {
            PeerMembers existing;
            try
            {
                existing = await dependencies.WithTimeoutAsync(JoinTimeout, limit => dependencies.Calls.MembersAsync([url], limit), cancellation);
            }
            catch (Exception e) when (e is PeerCallException or OperationCanceledException && !cancellation.IsCancellationRequested)
            {
                MembershipLogMessages.NoClusterAnswer(dependencies.Log, url + PeerPaths.Members, e.Message);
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
        LifecycleDependencies dependencies, IReadOnlyList<Member> others, CancellationToken cancellation)
    {
        long began = dependencies.Clock.GetTimestamp();
        while (true)
        {
            (bool any, bool undecided) = await AskVersionsAsync(dependencies, others, cancellation);
            if (any)
                return;

            // A cluster that is just starting soon agrees on a version.
            if (!undecided || dependencies.Clock.GetElapsedTime(began) >= JoinTimeout)
                throw new ClusterStartException("incompatible with current running cluster");

            await Task.Delay(VersionPause, dependencies.Clock, cancellation);
        }
    }

    /// <summary>
    /// Whether any member reported an agreed version that is compatible with this member, and whether any reported that there is none yet.
    /// </summary>
    private static async Task<(bool Any, bool Undecided)> AskVersionsAsync(
        LifecycleDependencies dependencies, IReadOnlyList<Member> others, CancellationToken cancellation)
    {
        bool any = false;
        bool undecided = false;
        foreach (Member other in others)
        {
            try
            {
                PeerVersions versions = await dependencies.WithTimeoutAsync(JoinTimeout, limit => dependencies.Calls.VersionAsync(other.PeerUrls, limit), cancellation);
                if (ClaimedVersion.Number(versions.Cluster) is not { } cluster)
                {
                    undecided = true;
                    continue;
                }

                if (cluster < ClaimedVersion.Number(ClaimedVersion.MinCluster) || cluster > ClaimedVersion.Number(dependencies.Options.ClaimedVersion.Cluster))
                    throw new ClusterStartException("incompatible with current running cluster");

                if (cluster < ClaimedVersion.Number(dependencies.Options.ClaimedVersion.Cluster)
                    && await IsDowngradingAsync(dependencies, other, cancellation))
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

    private static async Task<bool> IsDowngradingAsync(LifecycleDependencies dependencies, Member member, CancellationToken cancellation)
    {
        try
        {
            return await dependencies.WithTimeoutAsync(JoinTimeout, limit => dependencies.Calls.IsDowngradeEnabledAsync(member.PeerUrls, limit), cancellation);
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
