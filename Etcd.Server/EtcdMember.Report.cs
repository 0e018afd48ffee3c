using Etcd.Protocol.Errors;
using Etcd.Server.Alarms;
using Etcd.Server.Commands;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server;

/// <content>What a member tells the lifecycle of itself, and how it obeys its decisions.</content>
internal sealed partial class EtcdMember
{
    private const int ElectionTimeoutsToProveQuorum = 2;

    /// <summary>The member as of the end of its log, before its start.</summary>
    public MemberReport Stored { get; }

    public ContactsFile Contacts { get; }

    /// <summary>The URLs of the peers that run with another history. <see cref="PeerWatch"/> sets them; any thread reads them.</summary>
    public IReadOnlyList<string> Rivals { get; set; } = [];

    /// <summary>Until then, the membership may still have voters that --force-new-cluster has removed.</summary>
    private bool HasReplayed => _node.Applied >= _recovered.Log.HardState.Commit;

    /// <summary>Stops the member at once if it must withdraw. Any thread; never blocks.</summary>
    /// <returns>Whether it may continue.</returns>
    public bool ContinuesAfter(Decision decision)
    {
        if (decision.Step == NextStep.Withdraw)
            _node.Fail(decision.Fault is { } fault ? new WrongHistoryException(fault, decision.Reason) : new ClusterStartException(decision.Reason));

        return decision.Step != NextStep.Withdraw;
    }

    /// <summary>As <see cref="Describe"/>, and finds out whether there is a quorum.</summary>
    /// <param name="catchesUp">Whether a quorum counts only if this member has applied all that it has committed.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public async Task<MemberReport> ReportAsync(bool catchesUp, CancellationToken cancellation)
    {
        bool hasQuorum = (HasReplayed || _node.IsDamaged) && !_node.Leader.IsNone && await HasQuorumAsync(catchesUp, cancellation);
        return Describe() with { HasQuorum = hasQuorum };
    }

    /// <summary>Reports the members, the terms, and the applied index with its revision.</summary>
    public MemberReport Describe()
    {
        if (Failure is not null || (!HasReplayed && !_node.IsDamaged))
            return new MemberReport(MemberState.Starting);

        string? damage = _node.IsDamaged ? "its store waits for a repair"
            : Outage == Outage.DataDirectory ? Outage.DataDirectory.Cause
            : _machine.Alarms.Contains(new RaisedAlarm(MemberId, AlarmKind.Corrupt)) ? "it has a CORRUPT alarm"
            : null;
        ClusterState.Snapshot cluster = _cluster.Current;
        return Report(damage is null ? MemberState.Running : MemberState.Damaged, cluster.Members, cluster.Removed) with
        {
            Term = _node.Term.Value,
            Index = _node.Applied.Value,
            Damage = damage,
        };
    }

    private MemberReport DescribeEnd(RecoveredLog log)
    {
        var members = _cluster.Current.Members.ToDictionary(static m => m.Id);
        List<MemberId> removed = [.. _cluster.Current.Removed];
        foreach (ConfChangeCommand change in log.Entries.Where(static e => e.Type == EntryType.ConfChange).Select(static e => ConfChangeCommand.Decode(e.Data.Span)))
        {
            Member? known = members.GetValueOrDefault(change.Id);
            if (change.Kind == ConfChangeKind.Remove && members.Remove(change.Id))
                removed.Add(change.Id);
            else if (known is not null)
                members[change.Id] = change.IsPromotion ? known with { IsLearner = false } : known with { PeerUrls = (change.Member ?? known).PeerUrls };
            else if (change is { IsPromotion: false, AddsMember: true, Member: { } added })
                members[change.Id] = added with { IsLearner = change.Kind == ConfChangeKind.AddLearner };
        }

        return Report(MemberState.Starting, members.Values, removed) with
        {
            Term = log.HardState.Term.Value,
            Index = Math.Max(log.Applied.Value, log.Entries is [.., var last] ? last.Index.Value : 0),
        };
    }

    private MemberReport Report(MemberState state, IEnumerable<Member> members, IEnumerable<MemberId> removed) => new(state)
    {
        Member = MemberId.Value,
        Cluster = ClusterId,
        Members = [.. members.Select(static m => new ReportedMember(m.Id.Value, m.Name, m.PeerUrls, m.IsLearner))],
        Removed = [.. removed.Select(static id => id.Value)],
        Revision = Revision,
        LastWrite = Store.Times.LastSecond,
        Terms = TermsFile.Format(_terms.Newest(MemberReport.TermsMax)),
        Lineage = _archive?.Lineage?.ToString(),
        Incarnations = _incarnations.Header,
        Since = _starts.Since,
        Contacts = Contacts.Times,
        Accepted = _starts.Accepted,
    };

    /// <returns>Whether the member has resumed.</returns>
    private bool Judge(Facts facts) =>
        HasReplayed && _settings.Rules(_options, facts) is var decision && ContinuesAfter(decision) && decision.Step == NextStep.Resume;

    private void OnRemovedByPeer()
    {
        // The member may still have a quorum of others that do not know. Only the caller who has removed it is still owed a response.
        if ((HasReplayed || _node.IsDamaged) && _removed.TrySetResult() && _changes.OwnRemoval.IsCompleted)
            _node.Stop();
    }

    private async Task<bool> HasQuorumAsync(bool catchesUp, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(ElectionTimeoutsToProveQuorum * _options.SafeTimeout, _clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        try
        {
            await _node.ConfirmLeaderAsync(either.Token);
            if (catchesUp)
                await _node.LinearizeAsync(either.Token);

            return true;
        }
        catch (Exception e) when (e is EtcdErrorException or OperationCanceledException)
        {
            return false;
        }
    }
}
