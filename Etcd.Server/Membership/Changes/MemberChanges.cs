using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Leadership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Membership.Changes;

/// <summary>Changes the membership, with etcd's checks in etcd's order. Any thread.</summary>
internal sealed class MemberChanges(MemberChangeDependencies dependencies) : IMemberChanges
{
    // How much of the leader's log a learner must have to be promoted (etcd: readyPercentThreshold).
    private const double ReadyShare = 0.9;

    // etcd's time limit for the apply loop to catch up (applyTimeout).
    private static readonly TimeSpan ApplyTimeout = TimeSpan.FromSeconds(1);

    /// <inheritdoc/>
    public void CheckUrls(IReadOnlyList<string> peerUrls) => Parse(peerUrls);

    /// <inheritdoc/>
    public async Task<(Member Added, IReadOnlyList<Member> Members)> AddAsync(
        IReadOnlyList<string> peerUrls, bool isLearner, CancellationToken cancellation)
    {
        string[] urls = Parse(peerUrls);
        Member member = NewMember(urls, isLearner);
        if (dependencies.IsStrict && Strict().CheckAdd(isLearner) is { } refusal)
        {
            MembershipLogMessages.AddRefused(dependencies.Log, dependencies.Self.ToString(), urls, refusal.Text);
            throw refusal.ToException();
        }

        return (member, await ChangeAsync(ConfChangeCommand.Add(member), cancellation));
    }

    /// <summary>
    /// Removes a member that has lost its data. It is no part of the quorum any more, so nothing is checked: the change is made if a majority agrees.
    /// </summary>
    public Task ReplaceAsync(MemberId lost, CancellationToken cancellation)
    {
        MembershipLogMessages.Replacing(dependencies.Log, dependencies.Self.ToString(), lost.ToString());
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
        EtcdError? refusal = dependencies.IsStrict ? Strict().CheckRemove(id, dependencies.Peers.ActiveFor(id) is not null) : null;
        if (refusal is not null)
        {
            MembershipLogMessages.RemoveRefused(dependencies.Log, dependencies.Self.ToString(), id.ToString(), refusal.Text);
            return Task.FromException<IReadOnlyList<Member>>(refusal.ToException());
        }

        Task<IReadOnlyList<Member>> removal = ChangeAsync(ConfChangeCommand.Remove(id), cancellation);
        if (id == dependencies.Self)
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
        catch (EtcdErrorException) when (dependencies.Cluster.Current.Find(id) is null)
        {
            // As in etcd, check first whether the member exists.
            throw EtcdErrors.MemberNotFound.ToException();
        }

        var member = new Member(id, urls, IsLearner: false, Name: "", ClientUrls: []);
        return await ChangeAsync(ConfChangeCommand.Update(member), cancellation);
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<Member>> PromoteAsync(MemberId id, string? token, CancellationToken cancellation) => dependencies.Leader.AskAsync(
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
        (urls, stop) => dependencies.Calls.PromoteAsync(urls, id, token, stop),
        dependencies.Leader.Now,
        cancellation);

    /// <summary>Promotes a learner to a voter if this member leads; otherwise throws NotLeader.</summary>
    public async Task<IReadOnlyList<Member>> PromoteHereAsync(MemberId id, CancellationToken cancellation)
    {
        try
        {
            IReadOnlyList<Member> members = await PromoteOwnAsync(id, cancellation);
            dependencies.Node.Metrics.CountPromotion(refusal: null);
            return members;
        }
        catch (EtcdErrorException e) when (e.Error != EtcdErrors.NotLeader)
        {
            dependencies.Node.Metrics.CountPromotion(e.Error.Text);
            throw;
        }
    }

    private async Task<IReadOnlyList<Member>> PromoteOwnAsync(MemberId id, CancellationToken cancellation)
    {
        try
        {
            await dependencies.Node.WhenApplied(dependencies.Node.Committed).WaitAsync(ApplyTimeout, dependencies.Clock, cancellation);
        }
        catch (TimeoutException)
        {
            throw EtcdErrors.TimeoutWaitAppliedIndex.ToException();
        }

        CheckReady(await dependencies.Node.ProgressAsync(), id);
        if (dependencies.IsStrict && Strict().CheckPromote() is { } refusal)
        {
            MembershipLogMessages.PromoteRefused(dependencies.Log, dependencies.Self.ToString(), id.ToString(), refusal.Text);
            throw refusal.ToException();
        }

        // Promotion needs the learner's data. If it is no longer a member, the change is rejected when it is applied.
        Member member = dependencies.Cluster.Current.Find(id) ?? new Member(id, [], IsLearner: true, Name: "", ClientUrls: []);
        return await ChangeAsync(ConfChangeCommand.Promote(member), cancellation);
    }

    /// <inheritdoc/>
    public async Task MoveLeaderAsync(MemberId target, TimeSpan timeout, CancellationToken cancellation)
    {
        if (dependencies.Node.Leader != dependencies.Self)
            throw EtcdErrors.NotLeader.ToException();

        if (dependencies.Cluster.Current.Find(target) is not { IsLearner: false })
            throw EtcdErrors.BadLeaderTransferee.ToException();

        LeadershipLogMessages.TransferStarting(dependencies.Log, dependencies.Self.ToString(), dependencies.Self.ToString(), target.ToString());
        try
        {
            await dependencies.Node.TransferLeadershipAsync(target, timeout).WaitAsync(timeout, dependencies.Clock, cancellation);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            throw EtcdErrors.TimeoutLeaderTransfer.ToException();
        }

        LeadershipLogMessages.TransferFinished(dependencies.Log, dependencies.Self.ToString(), dependencies.Self.ToString(), target.ToString());
    }

    /// <summary>Creates a member with a new id. The id includes the time, so that another member can reuse a URL later.</summary>
    private Member NewMember(string[] urls, bool isLearner) =>
        new(ClusterIds.ForMember(urls, clusterToken: "", dependencies.Clock.GetUtcNow()), urls, isLearner, Name: "", ClientUrls: []);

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

        ulong own = progress.Where(p => p.Member == dependencies.Self).Select(p => p.Match.Value).FirstOrDefault();
        double share = (double)learner.Value.Match.Value / own;
        if (share < ReadyShare)
        {
            MembershipLogMessages.LearnerNotReady(dependencies.Log, share, ReadyShare);
            throw EtcdErrors.LearnerNotReady.ToException();
        }
    }

    private async Task<IReadOnlyList<Member>> ChangeAsync(ConfChangeCommand change, CancellationToken cancellation)
    {
        try
        {
            await dependencies.Node.ProposeConfChangeAsync(change).WaitAsync(cancellation);
        }
        catch (EtcdErrorException e) when (e.Error == EtcdErrors.MemberIdRemoved)
        {
            // The peer protocol uses this error; clients get MemberNotFound.
            throw EtcdErrors.MemberNotFound.ToException();
        }

        MembershipLogMessages.Changed(dependencies.Log, dependencies.Self.ToString(), change.Kind.ToString(), change.Id.ToString());
        return dependencies.Cluster.Current.Members;
    }

    private StrictReconfiguration Strict() =>
        new(dependencies.Self, dependencies.Cluster.Current.Members, id => dependencies.Peers.ActiveFor(id) > StrictReconfiguration.HealthInterval);
}
