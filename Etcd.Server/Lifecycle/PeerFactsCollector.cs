using Etcd.Protocol.Errors;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// Gathers the <see cref="LifecycleFacts"/> that peers have about a member with data. It decides nothing, and throws only if cancelled.
/// </summary>
internal sealed class PeerFactsCollector(LifecycleDependencies dependencies, ProcessStatus status, CancellationToken cancellation)
{
    /// <summary>A silent peer delays a start by this much.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    // A forced start proceeds if the peers are silent, so give a busy peer many chances to respond.
    private const int ForcedRoundsMin = 10;

    // A placeholder: the request needs an ID, and the member has not read its own yet.
    private static readonly MemberId PlaceholderId = new(ulong.MaxValue);
    private static readonly TimeSpan ForcedPause = TimeSpan.FromMilliseconds(200);

    // A slow archive delays a start by this much. Followers allow their leader twice as long.
    private static readonly TimeSpan ArchiveTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RestartTime = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, long> _silentSince = [];
    private readonly long _began = dependencies.Clock.GetTimestamp();
    private int _forcedRounds;
    private (MemberId Id, long Since) _leader;

    private Member[] Others => [.. status.Listed, .. status.Unlisted];

    private IReadOnlyList<string> Advertised => InitialCluster.Advertised(dependencies.Options);

    /// <summary>
    /// Responds for a member that may be starting with --force-new-cluster, which it signals by reporting data but no cluster ID.
    /// Its log is not open, so it cannot answer empty members.
    /// </summary>
    public static FirstStartResponse AnswerAsForced(FirstStartRequest question) =>
        question.Member == PlaceholderId ? new(IsEmpty: false, HasTakenPart: false) : throw EtcdErrors.TimeoutWaitAppliedIndex.ToException();

    /// <summary>
    /// Queries the peers once more before a forced start. It does not ask the URLs in the member's own data, which may belong to
    /// the original if this member is a copy.
    /// </summary>
    public async Task<UnopenedDataFacts> BeforeForcingAsync(UnopenedDataFacts facts)
    {
        if (!dependencies.Options.AutoBootstrap)
            return facts with { Peers = await ProbeAsync(status.Listed), HasListened = true };

        await Task.Delay(ForcedPause, dependencies.Clock, cancellation);
        FirstStartReply[] replies = await AskAllAsync(PlaceholderId);
        return facts with
        {
            WithData = [.. facts.WithData, .. replies.Where(static r => r.Response is { IsEmpty: false })],
            Others = replies.Length,
            HasListened = ++_forcedRounds >= ForcedRoundsMin
                && dependencies.Clock.GetElapsedTime(_began) >= AutoBootstrap.ListeningTime(dependencies.Options),
        };
    }

    /// <summary>Gathers the facts for a member that has opened its data. It waits for no other peer once its own quorum is seen to serve.</summary>
    /// <param name="own">The member.</param>
    /// <param name="listen">Opens the peer port.</param>
    public async Task<OpenedDataFacts> BeforeStartAsync(MemberReport own, Func<Task> listen)
    {
        // The flags of a cluster's first member may list only itself. Its peers make themselves known by dialing.
        // The term of a new log, and of a restored snapshot, is 1 until the first election.
        if (own.IsSoleVoter() && own.Term == 1 && own.Spans().Count == 0)
        {
            await listen();
            await Task.Delay(AutoBootstrap.ListeningTime(dependencies.Options), dependencies.Clock, cancellation);
        }

        List<Task<ProbeResult>> asked = [.. (own.HasMember(own.Member) ? PeersOf(own) : []).Select(ProbeAsync)];
        PeerUrlChange? peerUrlChange = await FindMoveAsync(own);
        List<ProbeResult> peers = [];
        while (asked.Count > 0 && !peers.Any(s => s.Report is { } peer && own.HasMember(peer.Member) && HistoryComparison.ServesFor(own, peer)))
        {
            Task<ProbeResult> next = await Task.WhenAny(asked);
            asked.Remove(next);
            peers.Add(await next);
        }

        return new OpenedDataFacts(own, peers) { PeerUrlChange = peerUrlChange };
    }

    /// <summary>Gathers the facts for a running member that awaits the check of its archive.</summary>
    public async Task<ArchiveFacts> BeforeServingAsync(ServerMember member)
    {
        MemberId leader = member.Node.Leader;
        if (leader != _leader.Id)
            _leader = (leader, dependencies.Clock.GetTimestamp());

        bool leads = leader == member.MemberId;
        ArchiveFinding? finding = leads ? member.ArchiveWriter!.Finding : null;
        bool isOverdue = !leader.IsNone && dependencies.Clock.GetElapsedTime(_leader.Since) > (leads ? 1 : 2) * ArchiveTimeout;
        IEnumerable<Member> asked = member.Members.Where(
            m => m.Id != member.MemberId && (finding?.Objection is null ? m.Id == leader : member.Peers.ActiveFor(m.Id) is not null));
        return new ArchiveFacts(finding, await ProbeAsync(asked), isOverdue);
    }

    /// <summary>
    /// Gathers the facts for a running member. It contacts no peer while the member serves and is connected to all of them, because
    /// peers compare their histories when they connect.
    /// </summary>
    public async Task<OpenedDataFacts> WhileRunningAsync(ServerMember member)
    {
        Member[] dialers = status.Dialers;
        Member[] known =
            [.. member.Members.Where(m => m.Id != member.MemberId), .. dependencies.Options.AutoBootstrap ? status.Listed : [], .. dialers];
        ILookup<bool, Member> byConnection = known.DistinctBy(UrlsOf).ToLookup(peer =>
            !member.Leader.IsNone
                && member.Members.Any(m => UrlComparison.Overlap(m.PeerUrls, peer.PeerUrls) && member.Peers.ActiveFor(m.Id) is not null));
        ProbeResult[] peers = await ProbeAsync(byConnection[false]);
        if (peers.Any(static s => s.Report?.Members is not null))
            peers = [.. peers, .. await ProbeAsync(byConnection[true])];

        // Keep asking an unknown peer that lists this URL as a member, however rarely it dials.
        status.Forget(
            dialers.Where(dialer => !peers.Any(s => UrlComparison.Overlap(s.Urls, dialer.PeerUrls) && s.Report?.HasMemberAt(Advertised) == true)));
        MemberReport own = peers.Length == 0 ? new(MemberState.Running) : member.Describe();
        return new OpenedDataFacts(own.Members is null && peers.Length > 0 ? member.Stored : own, peers)
        {
            HasServed = member.Started.IsCompletedSuccessfully,
            // A learner never forgets its leader.
            HasLeader = member.Node.Leader is { IsNone: false } leader && (leader == member.MemberId || member.Peers.ActiveFor(leader) is not null),
        };
    }

    /// <summary>Brings the facts of a member that waits or has withdrawn up to date.</summary>
    public async Task<WithdrawnFacts> WhileWithdrawnAsync(WithdrawnFacts before)
    {
        HistoryVerdict historyVerdict = before.HistoryVerdict;
        // The peers in the data may belong to another deployment. They may hold up a start, but must not make the member replace itself.
        bool mayBeReplaced = dependencies.Options.AutoBootstrap && !historyVerdict.IsWait;
        ProbeResult[] peers = await ProbeAsync(mayBeReplaced ? Others : PeersOf(before.Own).UnionBy(Others, UrlsOf));
        foreach (ProbeResult peer in peers)
            _ = peer.Report is null ? _silentSince.TryAdd(peer.Name, dependencies.Clock.GetTimestamp()) : _silentSince.Remove(peer.Name);

        // Decide retirement only once. A removed member that kept asking would rejoin when the others restart with the shorter
        // list.
        return before with
        {
            Peers = peers,
            AreSilentPeersDown =
                peers.All(s => !_silentSince.TryGetValue(s.Name, out long since) || dependencies.Clock.GetElapsedTime(since) >= RestartTime),
            IsArchiveSettled = before.Finding is { } finding && await ClusterArchive.IsSettledAsync(dependencies, finding, cancellation),
            IsRetired = historyVerdict.Fault != HistoryFault.Removed || before.IsRetired is not null ? before.IsRetired
                : (await AskAllAsync(historyVerdict.Member)).Max(r => r.Response?.ClusterId == historyVerdict.Cluster ? r.Response.IsRetired : null),
        };
    }

    private static string UrlsOf(Member member) => string.Join(',', member.PeerUrls);

    /// <summary>The members in the data, and those that may have grown or replaced its cluster.</summary>
    private IEnumerable<Member> PeersOf(MemberReport own) => (own.Members ?? [])
        .Where(m => m.Id != own.Member)
        .Select(static m => new Member(new MemberId(m.Id), m.Urls, m.IsLearner, string.Join(',', m.Urls), ClientUrls: []))
        .UnionBy(dependencies.Options.AutoBootstrap || own.IsSoleVoter() ? Others : [], UrlsOf);

    private Task<FirstStartReply[]> AskAllAsync(MemberId about) =>
        Task.WhenAll(Others.Select(m => FirstStartReply.GetAsync(dependencies, m, new FirstStartRequest(about, ""), cancellation)));

    private Task<ProbeResult[]> ProbeAsync(IEnumerable<Member> peers) => Task.WhenAll(peers.Select(ProbeAsync));

    private Task<ProbeResult> ProbeAsync(Member peer) =>
        new ProbeResult(peer.Name, peer.PeerUrls).ProbeAsync(dependencies, forRecovery: false, cancellation);

    /// <summary>The member does not serve its peers yet, so whatever responds at the URLs in its data is another process.</summary>
    private async Task<PeerUrlChange?> FindMoveAsync(MemberReport own)
    {
        IReadOnlyList<ReportedMember> members = own.Members ?? [];
        IReadOnlyList<string>? from = members.FirstOrDefault(m => m.Id == own.Member)?.Urls;
        if (members.Count < 2 || from is null || UrlComparison.Overlap(from, Advertised))
            return null;

        bool isOccupied = dependencies.Starts.IsCopy || await MembersAtAsync(own.Cluster, from) is not null;
        if (!isOccupied && !dependencies.Options.AutoBootstrap)
            return new PeerUrlChange(from, IsOccupied: false, IsAlias: false, IsConfirmed: false);

        Task<string?> difference = dependencies.WithTimeoutAsync(
            Timeout, limit => UrlComparison.OfSystem(dependencies.Log).DifferenceAsync(from, Advertised, limit), cancellation);
        IEnumerable<string> urls = members.SelectMany(static m => m.Urls).Union(status.Listed.SelectMany(static m => m.PeerUrls));
        IReadOnlyList<Member>?[] lists = await Task.WhenAll(urls.Select(url => MembersAtAsync(own.Cluster, [url])));
        bool isConfirmed = lists.Any(list => list?.Any(m => m.Id.Value == own.Member && UrlComparison.Overlap(m.PeerUrls, Advertised)) == true);
        return new PeerUrlChange(from, isOccupied, IsAlias: await difference is null, isConfirmed);
    }

    /// <returns>Null unless a member of the cluster responds.</returns>
    private async Task<IReadOnlyList<Member>?> MembersAtAsync(ulong cluster, IReadOnlyList<string> urls)
    {
        try
        {
            PeerMembers found = await dependencies.WithTimeoutAsync(Timeout, limit => dependencies.Calls.MembersAsync(urls, limit), cancellation);
            return found.ClusterId == cluster ? found.Members : null;
        }
        catch (Exception e) when (e is PeerCallException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            return null;
        }
    }
}
