using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Leadership;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Membership.Changes;

/// <summary>Changes the membership, with etcd's checks in etcd's order. Any thread.</summary>
internal sealed class MemberChanges(
    MemberNode node, MemberId self, ClusterState cluster, IPeerConnections peers, LeaderForwarder leader, TimeProvider clock, ILogger log)
    : IMemberChanges
{
    // How much of the leader's log a learner must have to be promoted (etcd: readyPercentThreshold).
    private const double ReadyShare = 0.9;

    // etcd's time limit for the apply loop to catch up (applyTimeout).
    private static readonly TimeSpan ApplyTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Whether to refuse changes that could cost the quorum (--strict-reconfig-check).</summary>
    public required bool IsStrict { get; init; }

    /// <inheritdoc/>
    public void CheckUrls(IReadOnlyList<string> peerUrls) => Parse(peerUrls);

    /// <inheritdoc/>
    public async Task<(Member Added, IReadOnlyList<Member> Members)> AddAsync(
        IReadOnlyList<string> peerUrls, bool isLearner, CancellationToken cancellation)
    {
        string[] urls = Parse(peerUrls);
        Member member = NewMember(urls, isLearner);
        if (IsStrict && Strict().CheckAdd(isLearner) is { } refusal)
        {
            MembershipLogMessages.AddRefused(log, self.ToString(), urls, refusal.Text);
            throw refusal.ToException();
        }

        return (member, await ChangeAsync(ConfChangeCommand.Add(member), cancellation));
    }

    /// <summary>
    /// Removes a member that has lost its data. It is no part of the quorum any more, so nothing is checked: the change is made if a majority agrees.
    /// </summary>
    public Task ReplaceAsync(MemberId lost, CancellationToken cancellation)
    {
        MembershipLogMessages.Replacing(log, self.ToString(), lost.ToString());
        return ChangeAsync(ConfChangeCommand.Remove(lost), cancellation);
    }

    /// <summary>
    /// Adds a learner with the URLs of a member that has lost its data. A learner has no vote, so the quorum is unchanged.
    /// </summary>
    public async Task<Member> AddInPlaceAsync(IReadOnlyList<string> peerUrls, CancellationToken cancellation)
    {
        Member member = NewMember(Parse(peerUrls), isLearner: true);
        await ChangeAsync(ConfChangeCommand.Add(member), cancellation);
        return member;
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<Member>> RemoveAsync(MemberId id, CancellationToken cancellation)
    {
        EtcdError? refusal = IsStrict ? Strict().CheckRemove(id, peers.ActiveFor(id) is not null) : null;
        if (refusal is not null)
        {
            MembershipLogMessages.RemoveRefused(log, self.ToString(), id.ToString(), refusal.Text);
            return Task.FromException<IReadOnlyList<Member>>(refusal.ToException());
        }

        Task<IReadOnlyList<Member>> removal = ChangeAsync(ConfChangeCommand.Remove(id), cancellation);
        if (id == self)
            OwnRemoval = removal;

        return removal;
    }

    /// <summary>The last call that asked this member to remove itself.</summary>
    public Task OwnRemoval { get; private set; } = Task.CompletedTask;

    /// <summary>
    /// <inheritdoc/> etcd accepts any text as a URL, and its members then stop because they cannot connect to it. This server rejects invalid URLs.
    /// </summary>
    public async Task<IReadOnlyList<Member>> UpdateAsync(MemberId id, IReadOnlyList<string> peerUrls, CancellationToken cancellation)
    {
        string[] urls;
        try
        {
            urls = Parse(peerUrls);
        }
        catch (EtcdErrorException) when (cluster.Current.Find(id) is null)
        {
            // As in etcd, check first whether the member exists.
            throw EtcdErrors.MemberNotFound.ToException();
        }

        var member = new Member(id, urls, IsLearner: false, Name: "", ClientUrls: []);
        return await ChangeAsync(ConfChangeCommand.Update(member), cancellation);
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<Member>> PromoteAsync(MemberId id, string? token, CancellationToken cancellation) => leader.AskAsync(
        LeaderCallKind.Change,
        async stop =>
        {
            try
            {
                return (true, await PromoteHereAsync(id, stop));
            }
            catch (EtcdErrorException e) when (e.Error == EtcdErrors.NotLeader)
            {
                return (false, []);
            }
        },
        (urls, stop) => peers.Calls.PromoteAsync(urls, id, token, stop),
        leader.Now,
        cancellation);

    /// <summary>Promotes a learner to a voter if this member leads; otherwise throws NotLeader.</summary>
    public async Task<IReadOnlyList<Member>> PromoteHereAsync(MemberId id, CancellationToken cancellation)
    {
        try
        {
            IReadOnlyList<Member> members = await PromoteOwnAsync(id, cancellation);
            node.Metrics.CountPromotion(refusal: null);
            return members;
        }
        catch (EtcdErrorException e) when (e.Error != EtcdErrors.NotLeader)
        {
            node.Metrics.CountPromotion(e.Error.Text);
            throw;
        }
    }

    private async Task<IReadOnlyList<Member>> PromoteOwnAsync(MemberId id, CancellationToken cancellation)
    {
        try
        {
            await node.WhenApplied(node.Committed).WaitAsync(ApplyTimeout, clock, cancellation);
        }
        catch (TimeoutException)
        {
            throw EtcdErrors.TimeoutWaitAppliedIndex.ToException();
        }

        CheckReady(await node.ProgressAsync(), id);
        if (IsStrict && Strict().CheckPromote() is { } refusal)
        {
            MembershipLogMessages.PromoteRefused(log, self.ToString(), id.ToString(), refusal.Text);
            throw refusal.ToException();
        }

        // Promotion needs the learner's data. If it is no longer a member, the change is rejected when it is applied.
        Member member = cluster.Current.Find(id) ?? new Member(id, [], IsLearner: true, Name: "", ClientUrls: []);
        return await ChangeAsync(ConfChangeCommand.Promote(member), cancellation);
    }

    /// <inheritdoc/>
    public async Task MoveLeaderAsync(MemberId target, TimeSpan timeout, CancellationToken cancellation)
    {
        if (node.Leader != self)
            throw EtcdErrors.NotLeader.ToException();

        if (cluster.Current.Find(target) is not { IsLearner: false })
            throw EtcdErrors.BadLeaderTransferee.ToException();

        LeadershipLogMessages.TransferStarting(log, self.ToString(), self.ToString(), target.ToString());
        try
        {
            await node.TransferLeadershipAsync(target, timeout).WaitAsync(timeout, clock, cancellation);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            throw EtcdErrors.TimeoutLeaderTransfer.ToException();
        }

        LeadershipLogMessages.TransferFinished(log, self.ToString(), self.ToString(), target.ToString());
    }

    /// <summary>Creates a member with a new id. The id includes the time, so that another member can reuse a URL later.</summary>
    private Member NewMember(string[] urls, bool isLearner) =>
        new(ClusterIds.ForMember(urls, clusterToken: "", clock.GetUtcNow()), urls, isLearner, Name: "", ClientUrls: []);

    private static string[] Parse(IReadOnlyList<string> urls)
    {
        try
        {
            return urls.Count > 0
                ? [.. urls.Select(url => EtcdUrl.Parse(url).Text).Order(StringComparer.Ordinal)]
                : throw EtcdErrors.MemberBadUrls.ToException();
        }
        catch (FormatException)
        {
            throw EtcdErrors.MemberBadUrls.ToException();
        }
    }

    private void CheckReady(IReadOnlyList<MemberProgress> progress, MemberId id)
    {
        if (progress.Count == 0)
            throw EtcdErrors.NotLeader.ToException();

        MemberProgress? learner = progress.Where(p => p.Member == id).Cast<MemberProgress?>().FirstOrDefault();
        if (learner is null)
            throw EtcdErrors.MemberNotFound.ToException();

        ulong own = progress.Where(p => p.Member == self).Select(p => p.Match.Value).FirstOrDefault();
        double share = (double)learner.Value.Match.Value / own;
        if (share < ReadyShare)
        {
            MembershipLogMessages.LearnerNotReady(log, share, ReadyShare);
            throw EtcdErrors.LearnerNotReady.ToException();
        }
    }

    private async Task<IReadOnlyList<Member>> ChangeAsync(ConfChangeCommand change, CancellationToken cancellation)
    {
        try
        {
            await node.ProposeConfChangeAsync(change).WaitAsync(cancellation);
        }
        catch (EtcdErrorException e) when (e.Error == EtcdErrors.MemberIdRemoved)
        {
            // The peer protocol uses this error; clients get MemberNotFound.
            throw EtcdErrors.MemberNotFound.ToException();
        }

        MembershipLogMessages.Changed(log, self.ToString(), change.Kind.ToString(), change.Id.ToString());
        return cluster.Current.Members;
    }

    private StrictReconfiguration Strict() =>
        new(self, cluster.Current.Members, id => peers.ActiveFor(id) > StrictReconfiguration.HealthInterval);
}
