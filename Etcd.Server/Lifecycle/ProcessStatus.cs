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
internal sealed class ProcessStatus(LifecycleParts parts)
#pragma warning restore CA1001
{
    private const int DialersMax = 64;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryPauseMax = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<MemberId, Member> _dialers = new();
    private readonly Lock _gate = new();
    private CancellationTokenSource _ordered = new();
    private volatile Shown _shown = new(MemberState.Starting);
    private (int Count, long At) _failures;

    public MemberState State => Order is null ? _shown.State : MemberState.Recovering;

    /// <summary>The member, from its start until it has stopped.</summary>
    public EtcdMember? Member => _shown.Member;

    /// <summary>The data of a member that has withdrawn, once it has been read.</summary>
    public MemberReport? WithdrawnData => _shown.Data;

    /// <summary>Answers empty members while there is no <see cref="Member"/>; null to let them wait.</summary>
    public Func<FirstStartQuestion, FirstStartAnswer>? Answer => _shown.Answer;

    /// <summary>The members in --initial-cluster, except this one.</summary>
    public Member[] Listed => field ??= [.. ClusterBootstrap.Listed(parts.Options).Where(m => m.Name != parts.Options.Name)];

    /// <summary>The members with data that have dialed this process. The list may be older than the cluster.</summary>
    public Member[] Dialers => [.. _dialers.Values.OrderBy(static m => m.Id.Value)];

    public Member[] Unlisted => [.. Dialers.Where(dialer => !Listed.Any(m => m.Id == dialer.Id || m.PeerUrls.Intersect(dialer.PeerUrls).Any()))];

    /// <summary>The recovery that has been accepted, until it ends.</summary>
    public RecoveryOrder? Order { get; private set; }

    /// <summary>Cancelled while there is an <see cref="Order"/>.</summary>
    public CancellationToken Ordered => _ordered.Token;

    /// <summary>Why the last recovery failed; null if it has not.</summary>
    public string? Failure { get; private set; }

    /// <summary>Whether it is too early to retry a failed recovery automatically.</summary>
    public bool IsBackingOff => _failures is ( > 0 and var count, var at)
        && parts.Clock.GetElapsedTime(at).TotalSeconds < Math.Min(RetryPauseMax.TotalSeconds, RetryPause.TotalSeconds * Math.Pow(2, count - 1));

    public void Show(MemberState state, Func<FirstStartQuestion, FirstStartAnswer>? answer = null) => _shown = new(state, Answer: answer);

    public void Show(EtcdMember member) => _shown = new(MemberState.Running, member);

    public void Show(Verdict verdict, MemberReport? data = null) => _shown = new(verdict.State, Verdict: verdict) { Data = data };

    public void OnDialed(PeerAddress peer, ulong cluster)
    {
        // Another cluster may still dial this URL.
        ulong own = _shown.Member?.ClusterId ?? _shown.Verdict?.Cluster ?? cluster;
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

        Shown shown = _shown;
        MemberReport report = shown.Member is { } member ? await member.ReportAsync(catchesUp: !forRecovery, cancellation)
            : new(shown.State) { IsBehindArchive = shown.Verdict?.Fault == HistoryFault.BehindArchive };
        if (forRecovery && report is { HasQuorum: false, Condition: not (MemberState.Waiting or MemberState.Starting) })
            report = await StoredLog.DescribeAsync(report, parts, cancellation);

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
        {
            _failures = failure is null ? default : (_failures.Count + 1, parts.Clock.GetTimestamp());
            (Failure, _ordered, Order) = (failure, new CancellationTokenSource(), null);
        }
    }

    private sealed record Shown(
        MemberState State, EtcdMember? Member = null, Verdict? Verdict = null, Func<FirstStartQuestion, FirstStartAnswer>? Answer = null)
    {
        public MemberReport? Data { get; init; }
    }
}
