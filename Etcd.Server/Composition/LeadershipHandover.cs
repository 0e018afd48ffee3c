using Etcd.Protocol.Errors;
using Etcd.Server.Leadership;
using Etcd.Server.Membership;
using Etcd.Server.Membership.Changes;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Composition;

/// <summary>
/// Prepares a clean stop. A leader transfers leadership to the connected voter with the longest log, so that the others need not wait for an
/// election timeout. A follower catches up with the leader.
/// </summary>
internal sealed class LeadershipHandover(
    MemberContext context, MemberId self, ReplicatedState state, MemberReplication replication, MemberChanges changes)
{
    private static readonly TimeSpan TimeLimit = TimeSpan.FromMilliseconds(500);

    private MemberNode Node => replication.Node;

    private MemberId Leader => Node.ReportedLeader;

    /// <summary>Never throws, and takes half a second at most.</summary>
    public async Task RunAsync()
    {
        if (Node.LeadsIn == default)
        {
            LeadershipLogMessages.TransferSkipped(context.Logger, self.ToString(), Leader.ToString(), "local server is not leader");
            await CatchUpAsync();
            return;
        }

        Member[] voters = [.. state.Members.Where(m => !m.IsLearner)];
        if (voters.Length < 2)
        {
            LeadershipLogMessages.TransferSkipped(context.Logger, self.ToString(), Leader.ToString(), "single voting member cluster");
            return;
        }

        IReadOnlyList<MemberProgress> progress = await ProgressOrNoneAsync();
        MemberId? target = voters
            .Select(m => (m.Id, ActiveFor: replication.Peers.ActiveFor(m.Id)))
            .Where(m => m.ActiveFor is not null && m.Id != self)
            .OrderByDescending(m => progress.FirstOrDefault(p => p.Member == m.Id).Match.Value)
            .ThenByDescending(m => m.ActiveFor)
            .Select(m => (MemberId?)m.Id)
            .FirstOrDefault();
        try
        {
            await (target is { } to
                ? changes.MoveLeaderAsync(to, TimeLimit, CancellationToken.None)
                : Task.FromException(EtcdErrors.Unhealthy.ToException()));
        }
        catch (EtcdErrorException e)
        {
            LeadershipLogMessages.TransferFailed(context.Logger, self.ToString(), e.Error.Text);
        }
    }

    /// <summary>Gets all writes that were acknowledged so far (ReadIndex), so that an offline backup of this member has them.</summary>
    private async Task CatchUpAsync()
    {
        if (Leader.IsNone || replication.Peers.ActiveFor(Leader) is null)
        {
            LeadershipLogMessages.NotCaughtUp(context.Logger, self.ToString(), "no leader is connected");
            return;
        }

        try
        {
            using var limit = new CancellationTokenSource(TimeLimit, context.Clock);
            await Node.LinearizeAsync(limit.Token);
        }
        catch (Exception e) when (e is EtcdErrorException or OperationCanceledException)
        {
            // The others may be stopping too. Offline tools report the entries that remain uncommitted.
            LeadershipLogMessages.NotCaughtUp(context.Logger, self.ToString(), e is EtcdErrorException ? e.Message : "timed out");
        }
    }

    private async Task<IReadOnlyList<MemberProgress>> ProgressOrNoneAsync()
    {
        try
        {
            return await Node.ProgressAsync();
        }
        catch (EtcdErrorException)
        {
            // The node has stopped, which the transfer reports.
            return [];
        }
    }
}
