using System.Collections.Concurrent;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>
/// Lets a member without data found a cluster, join one, or wait (--auto-bootstrap; docs/bootstrap.md). Each round decides again from the
/// others' answers, so a crash at any point only repeats a round.
/// </summary>
internal sealed class AutoBootstrap
{
    // A member with data dials its peers continuously. One attempt at a dead address takes an election timeout and a second.
    private const int ElectionTimeoutsToListen = 3;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(15);

    private readonly FirstStartParts _parts;
    private readonly ServerOptions _options;
    private readonly MemberId _self;
    private readonly Member[] _listed;

    // Null if this member never founds a cluster.
    private readonly ClusterBootstrap? _planned;

    // Members with data that have dialed this one, although --initial-cluster does not list them.
    private readonly ConcurrentDictionary<MemberId, Member> _unlisted = new();
    private volatile bool _hasListened;

    // An ID at this member's URLs that has taken part, although the member that offered it did not know.
    private MemberId _used;

    /// <summary>Asks nobody yet.</summary>
    /// <exception cref="ClusterStartException">The flags contradict each other.</exception>
    public AutoBootstrap(FirstStartParts parts, ServerOptions options)
    {
        _parts = parts;
        _options = options;
        Member[] all = ClusterBootstrap.Listed(options);
        _listed = [.. all.Where(m => m.Name != options.Name)];
        bool isListed = _listed.Length < all.Length;
        _planned = isListed && options.InitialClusterState == InitialClusterState.New ? ClusterBootstrap.New(options) : null;
        _self = _planned?.Self.Id ?? ClusterIds.ForMember(InitialCluster.Advertised(options), options.InitialClusterToken);
    }

    /// <summary>Null if nothing but members can forbid a new cluster.</summary>
    public IFoundingGuard? Guard { private get; init; }

    /// <summary>The cluster that this member agrees to found now; null for none.</summary>
    private ClusterBootstrap? Agreed => IsHeld ? null : Willing;

    private ClusterBootstrap? Willing => _hasListened && _unlisted.IsEmpty ? _planned : null;

    private bool IsHeld => Guard is { Allows: false };

    /// <summary>Waits until this member may take part, and returns how.</summary>
    public async Task<ClusterBootstrap> RunAsync(IFirstStartPort port, CancellationToken cancellation)
    {
        await port.OpenAsync(Answer, OnDialed, cancellation);
        long began = _parts.Clock.GetTimestamp();
        var listening = TimeSpan.FromMilliseconds(ElectionTimeoutsToListen * _options.ElectionMilliseconds);
        string[] logged = [];
        string advised = "";
        while (true)
        {
            _hasListened = _parts.Clock.GetElapsedTime(began) >= listening;
            string? start = _parts.Starts.Pending(_self);
            FirstStartReply[] replies = await AskAllAsync(start, cancellation);
            if (_planned is not null && replies.All(r => r.Given is { IsEmpty: true } || (r.Given is not null && _parts.Starts.Knows(r.From.Id))))
                Guard?.Check(Leads(replies));

            List<string> obstacles = [.. replies.Where(r => Objection(r) is not null).Select(r => $"{r.From.Name}: {Objection(r)}")];
            if (obstacles.Count == 0 && Agreed is { } agreed)
            {
                if (start is not null)
                {
                    MembershipLog.Founding(_parts.Log, _self.ToString());
                    return agreed;
                }

                // In the next round, all others record this start.
                _parts.Starts.Begin(_self, _parts.NewStart());
                continue;
            }

            if (await TryJoinAsync(replies, obstacles, cancellation) is { } joined)
                return joined;

            if (_hasListened && Advice(replies) is var advice && (advice != advised || !obstacles.SequenceEqual(logged)))
            {
                (logged, advised) = ([.. obstacles], advice);
                MembershipLog.WaitsToFoundOrJoin(_parts.Log, logged, advice);
            }

            await Task.Delay(Pause, _parts.Clock, cancellation);
        }
    }

    private FirstStartAnswer Answer(FirstStartQuestion question) =>
        _parts.Starts.Answer(question, isEmpty: true, isKnown: false) with
        {
            Member = _self,
            ClusterId = Agreed?.Self.ClusterId ?? 0,
            HeldClusterId = IsHeld ? Willing?.Self.ClusterId ?? 0 : 0,
        };

    /// <summary>All members have the same list, so only one of them is the first.</summary>
    private bool Leads(FirstStartReply[] replies) => Willing?.Self.ClusterId is { } cluster && replies.All(r =>
        r.Given is { IsEmpty: true } given && given.Member == r.From.Id && (given.ClusterId == cluster || given.HeldClusterId == cluster)
        && string.CompareOrdinal(_options.Name, r.From.Name) < 0);

    private void OnDialed(PeerAddress peer)
    {
        if (!_listed.Any(m => m.Id == peer.Member || m.PeerUrls.Intersect(peer.Urls).Any()))
            _unlisted.TryAdd(peer.Member, new Member(peer.Member, peer.Urls, IsLearner: false, peer.Urls[0], ClientUrls: []));
    }

    private async Task<FirstStartReply[]> AskAllAsync(string? start, CancellationToken cancellation)
    {
        var question = new FirstStartQuestion(_self, start ?? "");
        FirstStartReply[] replies = await Task.WhenAll(
            _listed.Concat(_unlisted.Values).Select(other => FirstStartReply.GetAsync(_parts, other, question, cancellation)));
        foreach (FirstStartReply reply in replies.Where(static r => r.Given is { IsEmpty: true }))
            _unlisted.TryRemove(reply.From.Id, out _);

        return replies;
    }

    /// <summary>Why a reply forbids founding a cluster; null if it does not.</summary>
    private string? Objection(FirstStartReply reply) => reply.Given switch
    {
        null => reply.Error,
        { HasTakenPart: true } => "it knows that this member had data",
        // A member whose first start is recorded here is a faster founder: it was empty while this one was.
        { IsEmpty: false } when !_parts.Starts.Knows(reply.From.Id) => "it has data",
        { IsEmpty: true } when _planned is null => reply.Error,
        { HeldClusterId: not 0 } => "it is empty, and its archive does not allow a new cluster",
        { ClusterId: 0 } => "it has not agreed to a new cluster",
        var given when given.ClusterId != _planned?.Self.ClusterId => "it has another --initial-cluster or --initial-cluster-token",
        // With stale DNS records, two names can lead to one member.
        var given when given.Member != reply.From.Id => "another member responds at its address",
        _ => null,
    };

    private string Advice(FirstStartReply[] replies) => replies.Any(static r => r.Given is { IsEmpty: false })
        ? $"joining needs a quorum; if most members have lost their data, run \"{ProgramName.Server} recover\""
        : _planned is null ? "this member only joins a running cluster"
        : IsHeld && replies.All(static r => r.Given is not null) ? Guard!.Advice
        : "a new cluster needs every member to confirm that it has no data";

    private async Task<ClusterBootstrap?> TryJoinAsync(FirstStartReply[] replies, List<string> obstacles, CancellationToken cancellation)
    {
        foreach (Member other in replies.Where(static r => r.Given is { IsEmpty: false }).Select(static r => r.From))
        {
            using var limit = new CancellationTokenSource(JoinTimeout, _parts.Clock);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
            try
            {
                return await JoinAsync(other, either.Token);
            }
            catch (Exception e) when (e is ReplacementException or NotSupportedException or PeerCallException or OperationCanceledException)
            {
                cancellation.ThrowIfCancellationRequested();
                obstacles.Add($"{other.Name}: cannot join: {e.Message}");
            }
        }

        return null;
    }

    /// <summary>Asks for an unused ID at this member's URLs. Returns null if the one that it gets turns out to be used.</summary>
    private async Task<ClusterBootstrap?> JoinAsync(Member other, CancellationToken cancellation)
    {
        MemberId pending = _parts.Starts.PendingMember == _used ? MemberId.None : _parts.Starts.PendingMember;
        var request = new ReplacementRequest(_used, InitialCluster.Advertised(_options), HasBegun: true, pending);
        Replacement place = await _parts.Calls.ReplaceAsync(other.PeerUrls, request, cancellation);
        if (await ClusterBootstrap.TryTakeAsync(_parts, place, cancellation) is not { } joined)
        {
            _used = place.Member.Id;
            return null;
        }

        // This makes the member ask for its promotion, also after a restart.
        _parts.Starts.BeginReplacement(wasVoter: true);
        MembershipLog.Joining(_parts.Log, place.Member.Id.ToString());
        return joined;
    }
}
