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

    // Silence allows a forced start, so a busy peer gets many chances.
    private const int ForcedRoundsMin = 10;

    // A question needs an ID, and the member has not read its own yet.
    private static readonly MemberId Nobody = new(ulong.MaxValue);
    private static readonly TimeSpan ForcedPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan QuorumTimeout = TimeSpan.FromSeconds(10);

    private readonly long _began = parts.Clock.GetTimestamp();
    private int _forcedRounds;

    private Member[] Others => [.. status.Listed, .. status.Unlisted];

    private IReadOnlyList<string> Advertised => InitialCluster.Advertised(parts.Options);

    /// <summary>Data without a cluster ID marks a member that may be forced. Its log is not open, so it cannot answer empty members.</summary>
    public static FirstStartAnswer AnswerAsForced(FirstStartQuestion question) =>
        question.Member == Nobody ? new(IsEmpty: false, HasTakenPart: false) : throw EtcdErrors.TimeoutWaitAppliedIndex.ToException();

    /// <summary>Adds a round of replies. The URLs in the member's own data may be those of a copy's original, so they are not asked.</summary>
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

    /// <summary>Asks nobody if the flags fit the data.</summary>
    public async Task<OpenFacts> BeforeStartAsync(MemberReport own)
    {
        bool asks = own.HasMember(own.Member) && (parts.Options.AutoBootstrap || own.Voters().Length == 1);
        Task<Sighting[]> strangers = SightAsync(asks ? status.Listed.Where(m => !own.HasMemberAt(m.PeerUrls)) : []);
        Move? move = await FindMoveAsync(own);
        return new OpenFacts(own, await strangers) { Move = move };
    }

    /// <summary>Null if all peers are connected: those compare their histories as they connect.</summary>
    public async Task<OpenFacts?> WhileRunningAsync(EtcdMember member)
    {
        Member[] dialers = status.Dialers;
        status.Forget(dialers);
        Member[] known = [.. member.Members.Where(m => m.Id != member.MemberId), .. parts.Options.AutoBootstrap ? status.Listed : [], .. dialers];
        Sighting[] peers = await SightAsync(known.DistinctBy(static m => string.Join(',', m.PeerUrls)).Where(
            peer => !member.Members.Any(m => UrlComparison.Overlap(m.PeerUrls, peer.PeerUrls) && member.Peers.ActiveFor(m.Id) is not null)));
        return peers.Length > 0 ? new OpenFacts(member.Describe(), peers) : null;
    }

    public async Task<WithdrawnFacts> WhileWithdrawnAsync(Verdict verdict)
    {
        if (verdict.Fault == HistoryFault.RolledBack)
            return new(verdict) { Obstacles = [.. (await Task.WhenAll(Others.Select(ObstacleAsync))).DefaultIfEmpty("--initial-cluster lists no other member")] };

        return new(verdict) { IsRetired = (await AskAllAsync(verdict.Member)).Max(r => r.Given?.ClusterId == verdict.Cluster ? r.Given.IsRetired : null) };
    }

    private Task<FirstStartReply[]> AskAllAsync(MemberId about) =>
        Task.WhenAll(Others.Select(m => FirstStartReply.GetAsync(parts, m, new FirstStartQuestion(about, ""), cancellation)));

    private Task<Sighting[]> SightAsync(IEnumerable<Member> peers) =>
        Task.WhenAll(peers.Select(m => new Sighting(m.Name, m.PeerUrls).AskAsync(parts, forRecovery: false, cancellation)));

    /// <summary>A peer answers this request only after a linearizable read.</summary>
    private async Task<string?> ObstacleAsync(Member other)
    {
        try
        {
            var request = new ReplacementRequest(MemberId.None, Advertised, HasBegun: false, MemberId.None);
            await parts.WithinAsync(QuorumTimeout, limit => parts.Calls.ReplaceAsync(other.PeerUrls, request, limit), cancellation);
            return null;
        }
        catch (Exception e) when (e is ReplacementException or NotSupportedException or PeerCallException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            // A final refusal means that they have removed it meanwhile.
            return e is ReplacementException { IsFinal: true } ? null : $"{other.Name}: {e.Message}";
        }
    }

    /// <summary>The member does not serve its peers yet, so whatever responds at the URLs in its data is another process.</summary>
    private async Task<Move?> FindMoveAsync(MemberReport own)
    {
        if (own.Members is not { Count: > 1 } members || members.FirstOrDefault(m => m.Id == own.Member)?.Urls is not { } from || UrlComparison.Overlap(from, Advertised))
            return null;

        bool isOccupied = await MembersAtAsync(own.Cluster, from) is not null;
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
