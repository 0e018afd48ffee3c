using Etcd.Protocol.Errors;
using Etcd.Server.Lifecycle;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Peers.Services;

/// <summary>Promotes a learner that has replaced a lost voter, or has joined with --auto-bootstrap, once it has the data.</summary>
/// <param name="self">This member.</param>
/// <param name="node">Knows the leader.</param>
/// <param name="cluster">The members.</param>
/// <param name="calls">Asks the leader.</param>
/// <param name="starts">Remembers that this member has replaced a voter.</param>
/// <param name="timeout">The time limit of one request.</param>
/// <param name="clock">The clock.</param>
/// <param name="log">The log.</param>
internal sealed class LearnerSelfPromotion(
    MemberId self, MemberNode node, ClusterState cluster, IPeerCalls calls, StartRecords starts, TimeSpan timeout, TimeProvider clock, ILogger log)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>Requests promotion until this member is a voter. Does nothing if it has not replaced another member.</summary>
    public async Task RequestPromotionAsync(CancellationToken stopping)
    {
        if (!starts.IsReplaced)
            return;

        try
        {
            while (starts.WasVoter && cluster.Current.Find(self) is not { IsLearner: false })
            {
                await TryAsync(stopping);
                await Task.Delay(Pause, clock, stopping);
            }

            if (starts.WasVoter)
                MembershipLogMessages.VotesAgain(log, self.ToString());

            starts.EndReplacement();
        }
        catch (OperationCanceledException)
        {
            // The next start continues.
        }
    }

    private async Task TryAsync(CancellationToken stopping)
    {
        // The others must know from the log that this member has started before it votes.
        if (cluster.Current.Find(self) is not { ClientUrls.Count: > 0 } || cluster.Current.Find(node.Leader) is not { } leader)
            return;

        using var limit = new CancellationTokenSource(timeout, clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stopping);
        try
        {
            await calls.PromoteReplacementAsync(leader.PeerUrls, self, either.Token);
        }
        catch (Exception e) when (e is EtcdErrorException or PeerCallException or OperationCanceledException)
        {
            // This member is behind, or the leader is changing or frozen. A stop cancels the delay that follows.
        }
    }
}
