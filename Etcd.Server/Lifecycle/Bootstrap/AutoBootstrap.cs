using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>
/// Bootstraps a member without data under --auto-bootstrap: it gathers the facts, and then founds, joins or restores a cluster
/// as the rules decide. Each round decides again, so a crash at any point only repeats a round.
/// </summary>
internal sealed class AutoBootstrap
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(15);

    private readonly LifecycleParts _parts;
    private readonly ServerOptions _options;
    private readonly MemberId _self;
    private readonly ProcessStatus _status;
    private readonly ArchiveSurvey _archive;

    // Null if this member never founds a cluster.
    private readonly ClusterBootstrap? _planned;
    private volatile bool _hasListened;

    // An ID for this member's URLs that turned out to be used already, although the member that offered it did not know that.
    private MemberId _used;

    /// <summary>Derives the member's planned identity from the flags, without contacting any peer.</summary>
    /// <exception cref="ClusterStartException">The flags contradict each other.</exception>
    public AutoBootstrap(LifecycleParts parts, ProcessStatus status)
    {
        (_parts, _status, _archive) = (parts, status, new ArchiveSurvey(parts));
        ServerOptions options = _options = parts.Options;
        bool isListed = InitialCluster.Of(options).Members.ContainsKey(options.Name);
        _planned = isListed && options.InitialClusterState == InitialClusterState.New ? ClusterBootstrap.New(options) : null;
        _self = _planned?.Self.Id ?? ClusterIds.ForMember(InitialCluster.Advertised(options), options.InitialClusterToken);
    }

    private bool IsWilling => _planned is not null && _hasListened && _status.Unlisted.Length == 0;

    /// <summary>
    /// How long to listen for unlisted members. A member with data dials its peers continuously, and one attempt at a dead address
    /// takes an election timeout and a second.
    /// </summary>
    public static TimeSpan ListeningTime(ServerOptions options) => 3 * options.SafeTimeout;

    /// <summary>
    /// Waits until this member may participate, and returns how it starts. A restore is issued as a recovery order, which cancels
    /// the wait.
    /// </summary>
    public async Task<ClusterBootstrap> RunAsync(Func<Task> listen, CancellationToken cancellation)
    {
        _status.Show(MemberState.Waiting, Answer);
        await listen();
        long began = _parts.Clock.GetTimestamp();
        string[] logged = [];
        while (true)
        {
            _hasListened = _parts.Clock.GetElapsedTime(began) >= ListeningTime(_options);
            string? start = _parts.Starts.Pending(_self);
            EmptyFacts facts = await SurveyAsync(start, cancellation);
            Decision decision = _parts.Decide(facts);
            List<string> obstacles = [.. decision.Obstacles];
            switch (decision.Step)
            {
                case NextStep.Found when start is null:
                    // In the next round, all others record this start.
                    _parts.Starts.Begin(_self, _parts.NewName());
                    continue;
                case NextStep.Found:
                    return Found(decision.Reason);
                case NextStep.Join when await TryJoinAsync(facts.Replies, obstacles, cancellation) is { } joined:
                    return joined;
                case NextStep.Restore when facts.Archive.Restorable is { } end:
                    await _status.OrderAsync(end.AsSource(new(RecoveryOrder.NewMember(_parts), end.Timeline.Name.ClusterId) { IsAutomatic = true }), cancellation);
                    break;
                case var _ when _hasListened && !obstacles.Append(decision.Reason).SequenceEqual(logged):
                    logged = [.. obstacles, decision.Reason];
                    MembershipLog.WaitsToFoundOrJoin(_parts.Log, obstacles, decision.Reason);
                    break;
                default:
                    break;
            }

            await Task.Delay(Pause, _parts.Clock, cancellation);
        }
    }

    private FirstStartAnswer Answer(FirstStartQuestion question)
    {
        ulong cluster = IsWilling ? _planned!.Self.ClusterId : 0;
        FirstStartAnswer answer = _parts.Starts.Answer(question, isEmpty: true, isKnown: false) with { Member = _self };
        return _archive.Last.AllowsFounding ? answer with { ClusterId = cluster } : answer with { HeldClusterId = cluster };
    }

    private async Task<EmptyFacts> SurveyAsync(string? start, CancellationToken cancellation)
    {
        var question = new FirstStartQuestion(_self, start ?? "");
        FirstStartReply[] replies = await Task.WhenAll(
            _status.Listed.Concat(_status.Unlisted).Select(other => FirstStartReply.GetAsync(_parts, other, question, cancellation)));
        _status.Forget(replies.Where(static r => r.Given is { IsEmpty: true }).Select(static r => r.From));
        MemberId[] announced = [.. _parts.Starts.Announced().Keys];
        bool needsArchive = _planned is not null && replies.All(r => r.Given is { } given && (given.IsEmpty || announced.Contains(r.From.Id)));
        return new EmptyFacts(_planned?.Self.ClusterId, IsWilling, replies, announced, needsArchive ? _archive.Poll(cancellation) : _archive.Last)
        {
            Failure = _status.Failure,
            IsBackingOff = _status.IsBackingOff,
        };
    }

    private ClusterBootstrap Found(string warning)
    {
        if (warning.Length > 0)
        {
            LifecycleLog.ForeignArchive(_parts.Log, warning);
            _parts.Starts.NoteOrigin("empty_beside_archive", _parts.Clock);
        }

        // Only warn, because a first start looks the same.
        if (_options.AutoRestore && _archive.Last.IsMissing)
            LifecycleLog.MissingArchive(_parts.Log, Advice.ForMissingArchive(_options));

        MembershipLog.Founding(_parts.Log, _self.ToString());
        return _planned!;
    }

    private async Task<ClusterBootstrap?> TryJoinAsync(IReadOnlyList<FirstStartReply> replies, List<string> obstacles, CancellationToken cancellation)
    {
        foreach (Member other in replies.Where(static r => r.Given is { IsEmpty: false }).Select(static r => r.From))
        {
            try
            {
                return await _parts.WithinAsync(JoinTimeout, limit => JoinAsync(other, limit), cancellation);
            }
            catch (Exception e) when (e is ReplacementException or NotSupportedException or PeerCallException or OperationCanceledException)
            {
                cancellation.ThrowIfCancellationRequested();
                obstacles.Add($"{other.Name}: cannot join: {e.Message}");
            }
        }

        return null;
    }

    /// <summary>Asks the cluster for an unused ID at this member's URLs. Returns null if the offered ID turns out to be used.</summary>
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
