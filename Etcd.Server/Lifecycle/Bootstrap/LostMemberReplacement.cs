using Etcd.Server.Membership;
using Etcd.Server.Peers;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>
/// Replaces a member that has lost its data and must never vote under its old ID again. It either asks the others for a new ID,
/// or fails with instructions for the operator.
/// </summary>
/// <param name="dependencies">The lifecycle's dependencies.</param>
/// <param name="self">The member according to its flags.</param>
/// <param name="others">The other members according to its flags.</param>
internal sealed class LostMemberReplacement(LifecycleDependencies dependencies, Member self, IReadOnlyList<Member> others)
{
    // The others need time to agree, and more if they are electing a leader.
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private string _logged = "";

    /// <summary>Obtains a new ID, and returns the bootstrap with which the member may participate.</summary>
    /// <exception cref="ClusterStartException">An operator must replace the member.</exception>
    public async Task<ClusterBootstrap> ReplaceAsync(CancellationToken cancellation)
    {
        if (!dependencies.Options.RejoinAfterDataLoss)
            throw new ClusterStartException($"{await DescribeAsync(cancellation)}. With --rejoin-after-data-loss, the others do that");

        if (!dependencies.Starts.IsReplaced)
        {
            ReplacementResponse lost = await AskAsync(hasBegun: false, cancellation);
            MembershipLogMessages.DataLost(dependencies.Log, lost.Member.Id.ToString());
            dependencies.Starts.BeginReplacement(wasVoter: !lost.Member.IsLearner);
        }

        while (true)
        {
            ReplacementResponse found = await AskAsync(hasBegun: true, cancellation);
            // If the new ID is already used, this member has lost its data again, right after it was replaced.
            if (await ClusterBootstrap.TryJoinAsReplacementAsync(dependencies, found, cancellation) is { } replaced)
            {
                MembershipLogMessages.Replaced(dependencies.Log, found.Member.Id.ToString(), self.Id.ToString());
                return replaced;
            }
        }
    }

    /// <summary>Asks the other members in turn until one of them grants the request.</summary>
    private async Task<ReplacementResponse> AskAsync(bool hasBegun, CancellationToken cancellation)
    {
        var request = new ReplacementRequest(self.Id, self.PeerUrls, hasBegun, dependencies.Starts.PendingMember)
        {
            Process = dependencies.Starts.Process,
        };
        while (true)
        {
            var errors = new List<string>();
            int cannot = 0;
            foreach (Member other in others)
            {
                try
                {
                    return await dependencies.WithTimeoutAsync(
                        AnswerTimeout, limit => dependencies.Calls.ReplaceAsync(other.PeerUrls, request, limit), cancellation);
                }
                catch (Exception e) when (e is ReplacementException or NotSupportedException or PeerCallException or OperationCanceledException
                    && !cancellation.IsCancellationRequested)
                {
                    cannot += e is NotSupportedException ? 1 : 0;
                    if (e is ReplacementException { IsFinal: true } || cannot == others.Count)
                    {
                        throw new ClusterStartException(
                            $"{await DescribeAsync(cancellation)}. --rejoin-after-data-loss cannot do that: {e.Message}", e);
                    }

                    errors.Add($"{other.Name}: {e.Message}");
                }
            }

            if (string.Join('\n', errors) is var text && text != _logged)
            {
                _logged = text;
                MembershipLogMessages.NotReplaced(dependencies.Log, self.Id.ToString(), errors);
            }

            await Task.Delay(Pause, dependencies.Clock, cancellation);
        }
    }

    private async Task<string> DescribeAsync(CancellationToken cancellation)
    {
        Member? listed = await FindAsync(cancellation);
        string urls = string.Join(',', self.PeerUrls);
        string remove = listed is null ? "" : $"etcdctl member remove {listed.Id}, then ";
        return $"member {self.Id} has already been bootstrapped: it has lost its data, and must not vote as if it never had any. "
            + $"Replace it: {remove}etcdctl member add {self.Name} --peer-urls={urls}, "
            + "and start it with --initial-cluster-state=existing and the --initial-cluster that this prints";
    }

    /// <summary>
    /// The member that the others know at these URLs. Its ID differs from the one in the flags if it was replaced before.
    /// </summary>
    private async Task<Member?> FindAsync(CancellationToken cancellation)
    {
        foreach (Member other in others)
        {
            try
            {
                PeerMembers known = await dependencies.WithTimeoutAsync(
                    TimeSpan.FromSeconds(1), limit => dependencies.Calls.MembersAsync(other.PeerUrls, limit), cancellation);
                return known.Members.FirstOrDefault(m => m.Id == self.Id || m.PeerUrls.Intersect(self.PeerUrls).Any());
            }
            catch (Exception e) when (e is PeerCallException or OperationCanceledException && !cancellation.IsCancellationRequested)
            {
                // The next one may answer.
            }
        }

        return self;
    }
}
