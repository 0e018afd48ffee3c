using Etcd.Protocol.Errors;
using Etcd.Server.Alarms;
using Etcd.Server.Commands;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Composition;

/// <summary>Builds the <see cref="MemberReport"/> from which the lifecycle, here and on the peers, decides whether a member may serve.</summary>
internal sealed class MemberReporter(
    MemberContext context, MemberStorage storage, ReplicatedState state, MemberReplication replication, MemberArchive archive, MemberRemoval removal)
{
    private const int ElectionTimeoutsToProveQuorum = 2;

    private MemberNode Node => replication.Node;

    /// <summary>Like <see cref="Describe"/>, and also finds out whether there is a quorum.</summary>
    /// <param name="catchesUp">Whether a quorum counts only if this member has applied all that it has committed.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public async Task<MemberReport> ReportAsync(bool catchesUp, CancellationToken cancellation)
    {
        bool hasQuorum = (replication.HasReplayed || Node.IsCorrupt) && !Node.Leader.IsNone && await HasQuorumAsync(catchesUp, cancellation);
        return Describe() with { HasQuorum = hasQuorum };
    }

    /// <summary>Reports the members, the terms, and the applied index with its revision.</summary>
    public MemberReport Describe()
    {
        if (removal.Failure is not null || (!replication.HasReplayed && !Node.IsCorrupt))
            return new MemberReport(MemberState.Starting);

        string? damage = Node.IsCorrupt ? "its store waits for a repair"
            : Node.Outage == Outage.DataDirectory ? Outage.DataDirectory.Cause
            : state.Machine.Alarms.Contains(new RaisedAlarm(storage.MemberId, AlarmKind.Corrupt)) ? "it has a CORRUPT alarm"
            : null;
        ClusterState.Snapshot cluster = state.Cluster.Current;
        return Report(damage is null ? MemberState.Running : MemberState.Damaged, cluster.Members, cluster.Removed) with
        {
            Term = Node.Term.Value,
            Index = Node.Applied.Value,
            Damage = damage,
        };
    }

    /// <summary>Reports a member that has not started yet as of the end of its log, including the membership changes that are not applied.</summary>
    public MemberReport DescribeEndOf(RecoveredLog log)
    {
        var members = state.Members.ToDictionary(static m => m.Id);
        List<MemberId> removed = [.. state.Cluster.Current.Removed];
        IEnumerable<ConfChangeCommand> changes =
            log.Entries.Where(static e => e.Type == EntryType.ConfChange).Select(static e => ConfChangeCommand.Decode(e.Data.Span));
        foreach (ConfChangeCommand change in changes)
        {
            Member? known = members.GetValueOrDefault(change.Id);
            if (change.Kind == ConfChangeKind.Remove && members.Remove(change.Id))
            {
                removed.Add(change.Id);
            }
            else if (known is not null)
            {
                members[change.Id] = change.IsPromotion
                    ? known with { IsLearner = false }
                    : known with { PeerUrls = (change.Member ?? known).PeerUrls };
            }
            else if (change is { IsPromotion: false, AddsMember: true, Member: { } added })
            {
                members[change.Id] = added with { IsLearner = change.Kind == ConfChangeKind.AddLearner };
            }
        }

        return Report(MemberState.Starting, members.Values, removed) with
        {
            Term = log.HardState.Term.Value,
            Index = Math.Max(log.Applied.Value, log.Entries is [.., var last] ? last.Index.Value : 0),
        };
    }

    private MemberReport Report(MemberState memberState, IEnumerable<Member> members, IEnumerable<MemberId> removed) => new(memberState)
    {
        Member = storage.MemberId.Value,
        Cluster = storage.Recovered.ClusterId,
        Members = [.. members.Select(static m => new ReportedMember(m.Id.Value, m.Name, m.PeerUrls, m.IsLearner))],
        Removed = [.. removed.Select(static id => id.Value)],
        Revision = state.Store.CurrentRevision,
        LastWrite = state.Store.Times.LastSecond,
        Terms = TermsFile.Format(storage.Terms.Newest(MemberReport.TermsMax)),
        Lineage = archive.Writer?.Lineage?.ToString(),
        Incarnations = replication.Incarnations.Header,
        AwaitsArchive = archive.IsCheckPending,
        Accepted = storage.Starts.Accepted,
    };

    private async Task<bool> HasQuorumAsync(bool catchesUp, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(ElectionTimeoutsToProveQuorum * context.Options.SafeTimeout, context.Clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        try
        {
            await Node.ConfirmLeaderAsync(either.Token);
            if (catchesUp)
                await Node.LinearizeAsync(either.Token);

            return true;
        }
        catch (Exception e) when (e is EtcdErrorException or OperationCanceledException)
        {
            return false;
        }
    }
}
