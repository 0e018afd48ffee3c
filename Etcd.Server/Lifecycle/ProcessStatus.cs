using System.Collections.Concurrent;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// The lifecycle state of a process, as its probes, metrics, peers and <c>recover</c> see it. <see cref="MemberDriver"/> sets
/// the state, and reads from here which peers have dialed and which recovery was ordered. It outlives the members that the
/// process runs. Any thread.
/// </summary>
#pragma warning disable CA1001 // The source has no timer, and requests may use it at any time.
internal sealed class ProcessStatus(LifecycleDependencies dependencies)
#pragma warning restore CA1001
{
    private const int DialersMax = 64;

    private readonly ConcurrentDictionary<MemberId, Member> _dialers = new();
    private readonly Lock _gate = new();
    private CancellationTokenSource _ordered = new();
    private volatile PublishedStatus _publishedStatus = new(MemberState.Starting);

    public MemberState State => Order is null ? _publishedStatus.State : MemberState.Recovering;

    /// <summary>The member, from its start until it has stopped.</summary>
    public ServerMember? Member => _publishedStatus.Member;

    /// <summary>The data of a member that has withdrawn, once it has been read.</summary>
    public MemberReport? WithdrawnData => _publishedStatus.Data;

    /// <summary>Answers empty members while there is no <see cref="Member"/>; null to let them wait.</summary>
    public Func<FirstStartRequest, FirstStartResponse>? Answer => _publishedStatus.Answer;

    /// <summary>The members in --initial-cluster, except this one.</summary>
    public Member[] Listed => field ??= [.. ClusterBootstrap.Listed(dependencies.Options).Where(m => m.Name != dependencies.Options.Name)];

    /// <summary>The members with data that have dialed this process. The list may be older than the cluster.</summary>
    public Member[] Dialers => [.. _dialers.Values.OrderBy(static m => m.Id.Value)];

    public Member[] Unlisted => [.. Dialers.Where(dialer => !Listed.Any(m => m.Id == dialer.Id || m.PeerUrls.Intersect(dialer.PeerUrls).Any()))];

    /// <summary>The recovery that has been accepted, until it ends.</summary>
    public RecoveryOrder? Order { get; private set; }

    /// <summary>Cancelled while there is an <see cref="Order"/>.</summary>
    public CancellationToken Ordered => _ordered.Token;

    /// <summary>Why the last recovery failed; null if it has not.</summary>
    public string? Failure { get; private set; }

    public void Publish(MemberState state, Func<FirstStartRequest, FirstStartResponse>? answer = null) =>
        _publishedStatus = new(state, Answer: answer);

    public void Publish(ServerMember member) => _publishedStatus = new(MemberState.Running, member);

    public void Publish(HistoryVerdict historyVerdict, MemberReport? data = null) =>
        _publishedStatus = new(historyVerdict.State, HistoryVerdict: historyVerdict) { Data = data };

    public void OnDialed(PeerAddress peer, ulong cluster)
    {
        // Another cluster may still dial this URL.
        ulong own = _publishedStatus.Member?.ClusterId ?? _publishedStatus.HistoryVerdict?.Cluster ?? cluster;
        if (cluster == own && _dialers.Count < DialersMax)
            _dialers[peer.Member] = new Member(peer.Member, peer.Urls, IsLearner: false, peer.Urls[0], ClientUrls: []);
    }

    /// <summary>Forgets peers that have dialed. Those that are still running dial again within a second.</summary>
    public void Forget(IEnumerable<Member> dialers)
    {
        foreach (Member dialer in dialers)
            _dialers.TryRemove(dialer.Id, out _);
    }

    /// <param name="forRecovery">Whether a member without a quorum reads how far its log reaches.</param>
    /// <param name="cancellation">Cancels the report.</param>
    public async Task<MemberReport> ReportAsync(bool forRecovery, CancellationToken cancellation)
    {
        if (Order is not null)
            return new MemberReport(MemberState.Recovering);

        PublishedStatus publishedStatus = _publishedStatus;
        MemberReport report = publishedStatus.Member is { } member ? await member.ReportAsync(catchesUp: !forRecovery, cancellation)
            : new(publishedStatus.State) { IsBehindArchive = publishedStatus.HistoryVerdict?.Fault == HistoryFault.BehindArchive };
        if (forRecovery && report is { HasQuorum: false, Condition: not (MemberState.Waiting or MemberState.Starting) })
            report = await StoredLogInspector.DescribeAsync(report, dependencies, cancellation);

        return report with { Failure = Failure };
    }

    /// <returns>Why the order is refused; null if it is accepted.</returns>
    public async Task<string?> OrderAsync(RecoveryOrder order, CancellationToken cancellation)
    {
        MemberReport report = await ReportAsync(forRecovery: true, cancellation);
        if (report.HasQuorum || report.Condition == MemberState.Starting)
            return report.HasQuorum ? "it has a quorum" : "it is starting";

        CancellationTokenSource ordered;
        lock (_gate)
        {
            if (Order is not null)
                return "it is already recovering";

            (Order, Failure, ordered) = (order, null, _ordered);
        }

        ordered.CancelInline();
        return null;
    }

    /// <param name="failure">Why the recovery has failed; null if it has succeeded.</param>
    public void EndRecovery(string? failure)
    {
        lock (_gate)
            (Failure, _ordered, Order) = (failure, new CancellationTokenSource(), null);
    }

    private sealed record PublishedStatus(
        MemberState State, ServerMember? Member = null, HistoryVerdict? HistoryVerdict = null,
        Func<FirstStartRequest, FirstStartResponse>? Answer = null)
    {
        public MemberReport? Data { get; init; }
    }
}
