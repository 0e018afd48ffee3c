using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Membership;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>Fails requests that have timed out. Only for the thread inside <see cref="RaftOwner"/>.</summary>
internal sealed class RequestTimeouts(NodeSharedState shared, ReadIndexBatcher reads, LeaderTransfers transfers, LeadershipChanges leadership)
{
    private readonly NodeDependencies _dependencies = shared.Dependencies;
    private readonly IRaft _raft = shared.Dependencies.Raft;
    private readonly TimeProvider _clock = shared.Dependencies.Clock;

    public void Sweep()
    {
        long now = _clock.GetTimestamp();
        var expired = new List<Proposal>();
        shared.Pending.TakeExpired(now, expired);
        CountFailed(expired);
        foreach (Proposal proposal in expired)
            proposal.Settle(new ApplyOutcome(TimeoutOf(proposal.Began), 0));

        CompletionBatch.Post(_dependencies.CompletionScheduler, expired);
        shared.Proposals.DropSettled();
        shared.Writes.Sweep();
        reads.Expire(now, EtcdErrors.Timeout);
        shared.Waiters.Expire(now, EtcdErrors.TimeoutWaitAppliedIndex);
        transfers.EndReached();
    }

    /// <summary>Counts requests that have timed out, or were refused after waiting.</summary>
    public void CountFailed(List<Proposal> proposals)
    {
        shared.Metrics.ProposalsFailed.Add(proposals.Count);
        foreach (Proposal proposal in proposals)
        {
            if (proposal.Type == EntryType.Normal)
                shared.Metrics.Requests.Observe(proposal.Field, succeeded: false, _clock.GetElapsedTime(proposal.Began));
        }
    }

    /// <summary>The likely reason for a timeout, by etcd's heuristics.</summary>
    private EtcdError TimeoutOf(long began)
    {
        long elected = leadership.LeaderSince;
        long lost = elected - NodeOptions.Timestamps(2 * _dependencies.Options.ElectionTimeout, _clock);
        if (elected != 0 && began > lost && began < elected)
            return EtcdErrors.TimeoutDueToLeaderFail;

        MemberId leader = _raft.Leader;
        if (leader.IsNone)
            return EtcdErrors.Timeout;

        bool connected = leader == _raft.Id ? IsConnectedToQuorumSince(began) : IsConnectedSince(leader, began);
        return connected ? EtcdErrors.Timeout : EtcdErrors.TimeoutDueToConnectionLost;
    }

    private bool IsConnectedSince(MemberId member, long since) => _dependencies.Peers.ActiveFor(member) > _clock.GetElapsedTime(since);

    private bool IsConnectedToQuorumSince(long since)
    {
        IReadOnlyList<Member> members = _dependencies.Cluster.Current.Members;
        int connected = members.Count(m => m.Id == _raft.Id || IsConnectedSince(m.Id, since));
        return connected >= (members.Count / 2) + 1;
    }
}
