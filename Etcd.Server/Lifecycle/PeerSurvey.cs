using Etcd.Protocol.Errors;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>Gathers the <see cref="Facts"/> that peers have about a member with data. It decides nothing, and throws only if cancelled.</summary>
internal sealed class PeerSurvey(LifecycleParts parts, ProcessStatus status, CancellationToken cancellation)
{
    /// <summary>A silent peer delays a start by this much.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    // A forced start proceeds if the peers are silent, so give a busy peer many chances to respond.
    private const int ForcedRoundsMin = 10;

    // A placeholder: the request needs an ID, and the member has not read its own yet.
    private static readonly MemberId Nobody = new(ulong.MaxValue);
    private static readonly TimeSpan ForcedPause = TimeSpan.FromMilliseconds(200);

    // Peers that know a URL dial it within this time, even if it was unreachable.
    private static readonly TimeSpan NewFor = TimeSpan.FromSeconds(10);

    private readonly long _began = parts.Clock.GetTimestamp();
    private int _forcedRounds;

    private Member[] Others => [.. status.Listed, .. status.Unlisted];

    private IReadOnlyList<string> Advertised => InitialCluster.Advertised(parts.Options);

    /// <summary>
    /// Responds for a member that may be starting with --force-new-cluster, which it signals by reporting data but no cluster ID.
    /// Its log is not open, so it cannot answer empty members.
    /// </summary>
    public static FirstStartAnswer AnswerAsForced(FirstStartQuestion question) =>
        question.Member == Nobody ? new(IsEmpty: false, HasTakenPart: false) : throw EtcdErrors.TimeoutWaitAppliedIndex.ToException();

    /// <summary>
    /// Queries the peers once more before a forced start. It does not ask the URLs in the member's own data, which may belong to
    /// the original if this member is a copy.
    /// </summary>
    public async Task<StoredFacts> BeforeForcingAsync(StoredFacts facts)
    {
        if (!parts.Options.AutoBootstrap)
            return facts with { Peers = await SightAsync(status.Listed), HasListened = true };

        await Task.Delay(ForcedPause, parts.Clock, cancellation);
        FirstStartReply[] replies = await AskAllAsync(Nobody);
        return facts with
        {
            WithData = [.. facts.WithData, .. replies.Where(static r => r.Given is { IsEmpty: false })],
            Others = replies.Length,
            HasListened = ++_forcedRounds >= ForcedRoundsMin && parts.Clock.GetElapsedTime(_began) >= AutoBootstrap.ListeningTime(parts.Options),
        };
    }

    /// <summary>Gathers the facts for a member that has opened its data. It contacts no peer if the flags match the data.</summary>
    /// <param name="own">The member.</param>
    /// <param name="listen">Opens the peer port.</param>
    public async Task<OpenFacts> BeforeStartAsync(MemberReport own, Func<Task> listen)
    {
        // The flags of a cluster's first member may list only itself. Its peers make themselves known by dialing.
        if (own.IsSoleVoter() && IsNew(own) && own.Spans().Count == 0)
        {
            await listen();
            await Task.Delay(AutoBootstrap.ListeningTime(parts.Options), parts.Clock, cancellation);
        }

        bool asks = own.HasMember(own.Member) && (parts.Options.AutoBootstrap || own.IsSoleVoter());
        Task<Sighting[]> strangers = SightAsync(asks ? (IsNew(own) ? Others : status.Listed).Where(m => !own.HasMemberAt(m.PeerUrls)) : []);
        Move? move = await FindMoveAsync(own);
        return new OpenFacts(own, await strangers) { Move = move, IsNew = IsNew(own) };
    }

    /// <summary>
    /// Gathers the facts for a running member. It contacts no peer while the member serves and is connected to all of them, because
    /// peers compare their histories when they connect.
    /// </summary>
    public async Task<OpenFacts> WhileRunningAsync(EtcdMember member)
    {
        Member[] dialers = status.Dialers;
        Member[] known = [.. member.Members.Where(m => m.Id != member.MemberId), .. parts.Options.AutoBootstrap ? status.Listed : [], .. dialers];
        ILookup<bool, Member> byConnection = known.DistinctBy(static m => string.Join(',', m.PeerUrls)).ToLookup(peer =>
            !member.Leader.IsNone && !member.AwaitsArchive
            && member.Members.Any(m => UrlComparison.Overlap(m.PeerUrls, peer.PeerUrls) && member.Peers.ActiveFor(m.Id) is not null));
        bool isNew = IsNew(member.Stored) && parts.Clock.GetElapsedTime(_began) < NewFor;
        Sighting[] peers = await SightAsync(byConnection[false]);
        if (peers.Any(static s => s.Report?.Members is not null))
            peers = [.. peers, .. await SightAsync(byConnection[true])];

        // Keep asking an unknown peer that lists this URL as a member, however rarely it dials.
        status.Forget(
            dialers.Where(dialer => !peers.Any(s => UrlComparison.Overlap(s.Urls, dialer.PeerUrls) && s.Report?.HasMemberAt(Advertised) == true)));
        MemberReport own = peers.Length == 0 ? new(MemberState.Running) : member.Describe();
        return new OpenFacts(own.Members is null && peers.Length > 0 ? member.Stored : own, peers)
        {
            HasServed = member.Started.IsCompletedSuccessfully,
            IsNew = isNew,
        };
    }

    /// <param name="before">The facts so far.</param>
    /// <param name="known">
    /// The peers in the member's data. They may belong to another deployment, so they are asked only without --auto-bootstrap, when
    /// the list in the flags may be outdated.
    /// </param>
    public async Task<WithdrawnFacts> WhileWithdrawnAsync(WithdrawnFacts before, IEnumerable<Member> known)
    {
        Verdict verdict = before.Verdict;
        Sighting[] peers =
            await SightAsync(parts.Options.AutoBootstrap ? Others : Others.Concat(known).DistinctBy(static m => string.Join(',', m.PeerUrls)));

        // Decide retirement only once. A removed member that kept asking would rejoin when the others restart with the shorter
        // list.
        return before with
        {
            Serving = [.. peers.Select(static s => s.Report).OfType<MemberReport>().Where(static peer => peer.HasQuorum)],
            IsRetired = verdict.Fault != HistoryFault.Removed || before.IsRetired is not null ? before.IsRetired
                : (await AskAllAsync(verdict.Member)).Max(r => r.Given?.ClusterId == verdict.Cluster ? r.Given.IsRetired : null),
        };
    }

    /// <summary>The term of a new log, and of a restored snapshot, is 1 until the first election.</summary>
    private static bool IsNew(MemberReport stored) => stored.Term == 1;

    private Task<FirstStartReply[]> AskAllAsync(MemberId about) =>
        Task.WhenAll(Others.Select(m => FirstStartReply.GetAsync(parts, m, new FirstStartQuestion(about, ""), cancellation)));

    private Task<Sighting[]> SightAsync(IEnumerable<Member> peers) =>
        Task.WhenAll(peers.Select(m => new Sighting(m.Name, m.PeerUrls).AskAsync(parts, forRecovery: false, cancellation)));

    /// <summary>The member does not serve its peers yet, so whatever responds at the URLs in its data is another process.</summary>
    private async Task<Move?> FindMoveAsync(MemberReport own)
    {
        if (own.Members is not { Count: > 1 } members || members.FirstOrDefault(m => m.Id == own.Member)?.Urls is not { } from || UrlComparison.Overlap(from, Advertised))
            return null;

        bool isOccupied = parts.Starts.IsCopy || await MembersAtAsync(own.Cluster, from) is not null;
        if (!isOccupied && !parts.Options.AutoBootstrap)
            return new Move(from, IsOccupied: false, IsAlias: false, IsConfirmed: false);

        Task<string?> difference = parts.WithinAsync(Timeout, limit => UrlComparison.OfSystem(parts.Log).DifferenceAsync(from, Advertised, limit), cancellation);
        IReadOnlyList<Member>?[] lists = await Task.WhenAll(
            members.SelectMany(static m => m.Urls).Union(status.Listed.SelectMany(static m => m.PeerUrls)).Select(url => MembersAtAsync(own.Cluster, [url])));
        bool isConfirmed = lists.Any(list => list?.Any(m => m.Id.Value == own.Member && UrlComparison.Overlap(m.PeerUrls, Advertised)) == true);
        return new Move(from, isOccupied, IsAlias: await difference is null, isConfirmed);
    }

    /// <returns>Null unless a member of the cluster responds.</returns>
    private async Task<IReadOnlyList<Member>?> MembersAtAsync(ulong cluster, IReadOnlyList<string> urls)
    {
        try
        {
            PeerMembers found = await parts.WithinAsync(Timeout, limit => parts.Calls.MembersAsync(urls, limit), cancellation);
            return found.ClusterId == cluster ? found.Members : null;
        }
        catch (Exception e) when (e is PeerCallException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            return null;
        }
    }
}
