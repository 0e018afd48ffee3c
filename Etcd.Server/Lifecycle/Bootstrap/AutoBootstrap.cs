using Etcd.Server.Hosting.Flags;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>
/// Bootstraps a member without data under --auto-bootstrap: it gathers the facts, and then founds or joins a cluster
/// as the rules decide. Each round decides again, so a crash at any point only repeats a round.
/// </summary>
internal sealed class AutoBootstrap
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(15);

    private readonly LifecycleDependencies _dependencies;
    private readonly ServerOptions _options;
    private readonly MemberId _self;
    private readonly ProcessStatus _status;
    private readonly BootstrapArchiveProbe _archive;

    // Null if this member never founds a cluster.
    private readonly ClusterBootstrap? _planned;
    private volatile bool _hasListened;

    // An ID for this member's URLs that turned out to be used already, although the member that offered it did not know that.
    private MemberId _used;

    /// <summary>Derives the member's planned identity from the flags, without contacting any peer.</summary>
    /// <exception cref="ClusterStartException">The flags contradict each other.</exception>
    public AutoBootstrap(LifecycleDependencies dependencies, ProcessStatus status)
    {
        (_dependencies, _status, _archive) = (dependencies, status, new BootstrapArchiveProbe(dependencies));
        ServerOptions options = _options = dependencies.Options;
        _planned = IsListed && options.InitialClusterState == InitialClusterState.New ? ClusterBootstrap.New(options) : null;
        _self = _planned?.Self.Id ?? ClusterIds.ForMember(InitialCluster.Advertised(options), options.InitialClusterToken);
    }

    private bool IsListed => InitialCluster.Of(_options).Members.ContainsKey(_options.Name);

    private bool IsReadyToFound => _planned is not null && _hasListened && _status.Unlisted.Length == 0;

    /// <summary>
    /// How long to listen for unlisted members. A member with data dials its peers continuously, and one attempt at a dead address
    /// takes an election timeout and a second.
    /// </summary>
    public static TimeSpan ListeningTime(ServerOptions options) => 3 * options.SafeTimeout;

    /// <summary>Waits until this member may participate, and returns how it starts. A recovery order cancels the wait.</summary>
    public async Task<ClusterBootstrap> RunAsync(Func<Task> listen, CancellationToken cancellation)
    {
        _status.Publish(MemberState.Waiting, Answer);
        await listen();
        long began = _dependencies.Clock.GetTimestamp();
        string[] logged = [];
        while (true)
        {
            _hasListened = _dependencies.Clock.GetElapsedTime(began) >= ListeningTime(_options);
            string? start = _dependencies.Starts.Pending(_self);
            EmptyMemberFacts facts = await SurveyAsync(start, cancellation);
            LifecycleDecision lifecycleDecision = _dependencies.Decide(facts);
            List<string> obstacles = [.. lifecycleDecision.Obstacles];
            switch (lifecycleDecision.Step)
            {
                case LifecycleStep.Found when start is null:
                    // In the next round, all others record this start.
                    _dependencies.Starts.Begin(_self, _dependencies.NewName());
                    continue;
                case LifecycleStep.Found:
                    MembershipLogMessages.Founding(_dependencies.Log, _self.ToString());
                    return _planned!;
                case LifecycleStep.Join when await TryJoinAsync(facts.Replies, obstacles, cancellation) is { } joined:
                    return joined;
                case var _ when _hasListened && !obstacles.Append(lifecycleDecision.Reason).SequenceEqual(logged):
                    logged = [.. obstacles, lifecycleDecision.Reason];
                    MembershipLogMessages.WaitsToFoundOrJoin(_dependencies.Log, obstacles, lifecycleDecision.Reason);
                    break;
                default:
                    break;
            }

            await Task.Delay(Pause, _dependencies.Clock, cancellation);
        }
    }

    private FirstStartResponse Answer(FirstStartRequest question)
    {
        ulong cluster = IsReadyToFound && _archive.Objection is null ? _planned!.Self.ClusterId : 0;
        return _dependencies.Starts.Answer(question, isEmpty: true, isKnown: false) with { Member = _self, ClusterId = cluster };
    }

    private async Task<EmptyMemberFacts> SurveyAsync(string? start, CancellationToken cancellation)
    {
        var question = new FirstStartRequest(_self, start ?? "");
        FirstStartReply[] replies = await Task.WhenAll(
            _status.Listed.Concat(_status.Unlisted).Select(other => FirstStartReply.GetAsync(_dependencies, other, question, cancellation)));
        _status.Forget(replies.Where(static r => r.Response is { IsEmpty: true }).Select(static r => r.From));
        MemberId[] announced = [.. _dependencies.Starts.Announced().Keys];
        bool needsArchive = _planned is not null && replies.All(r => r.Response is { } given && (given.IsEmpty || announced.Contains(r.From.Id)));
        return new EmptyMemberFacts(
            _planned?.Self.ClusterId, IsReadyToFound, replies, announced, needsArchive ? _archive.Poll(cancellation) : _archive.Objection);
    }

    private async Task<ClusterBootstrap?> TryJoinAsync(IReadOnlyList<FirstStartReply> replies, List<string> obstacles, CancellationToken cancellation)
    {
        foreach (Member other in replies.Where(static r => r.Response is { IsEmpty: false }).Select(static r => r.From))
        {
            try
            {
                return await _dependencies.WithTimeoutAsync(JoinTimeout, limit => JoinAsync(other, limit), cancellation);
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
        MemberId pending = _dependencies.Starts.PendingMember == _used ? MemberId.None : _dependencies.Starts.PendingMember;
        var request = new ReplacementRequest(_used, InitialCluster.Advertised(_options), HasBegun: true, pending)
        {
            Process = _dependencies.Starts.Process,
            IsListed = IsListed,
        };
        ReplacementResponse place = await _dependencies.Calls.ReplaceAsync(other.PeerUrls, request, cancellation);
        if (await ClusterBootstrap.TryJoinAsReplacementAsync(_dependencies, place, cancellation) is not { } joined)
        {
            _used = place.Member.Id;
            return null;
        }

        // This makes the member ask for its promotion, also after a restart.
        _dependencies.Starts.BeginReplacement(wasVoter: true);
        MembershipLogMessages.Joining(_dependencies.Log, place.Member.Id.ToString());
        return joined;
    }
}
