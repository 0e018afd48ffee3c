using Etcd.Protocol.Errors;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle;
using Etcd.Server.Membership;
using Etcd.Server.Membership.Changes;
using Etcd.Server.Node;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers.Services;

/// <summary>
/// Serves the requests of members without data. A member that has lost its data is removed, a learner with its URLs is added, and it
/// then starts as that learner. Both steps are ordinary membership changes, so a majority without the lost member must agree
/// (docs/internals/raft.md, A lost disk). Any thread.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="cluster">The members.</param>
/// <param name="changes">Changes the membership.</param>
/// <param name="peers">Tells which members are connected.</param>
/// <param name="starts">Remembers the members that have started.</param>
/// <param name="recovered">The last entry that this member knew to be committed when it started.</param>
#pragma warning disable CA1001 // The semaphore has no handle, and a request may outlast the member.
internal sealed class MemberReplacement(
    MemberNode node, ClusterState cluster, MemberChanges changes, IPeerTransport peers, StartRecords starts, LogIndex recovered)
#pragma warning restore CA1001
{
    private const string NoMajority = "of two members, the remaining one is not a majority";

    private static readonly TimeSpan CallbackTimeout = TimeSpan.FromSeconds(3);

    private readonly SemaphoreSlim _gate = new(1);

    /// <summary>This member.</summary>
    public required MemberId Self { get; init; }

    /// <summary>The members in --initial-cluster, if peers that never were members may join (--auto-bootstrap); otherwise null.</summary>
    public required IReadOnlyList<Member>? Listed { get; init; }

    public required IPeerCalls Calls { get; init; }

    public required TimeProvider Clock { get; init; }

    /// <summary>Whether this member is still looking in the archive for writes that it lacks.</summary>
    public required Func<bool> AwaitsArchive { get; init; }

    private bool IsInTouch => !node.Leader.IsNone && cluster.Current.Find(Self) is { IsLearner: false };

    /// <summary>Responds to a member without data, and records it if it is about to participate.</summary>
    /// <exception cref="EtcdErrorException">This member has not yet applied its own log, which may mention the requesting
    /// member.</exception>
    public FirstStartResponse Answer(FirstStartRequest question) => node.Applied < recovered
        ? throw EtcdErrors.TimeoutWaitAppliedIndex.ToException()
        : starts.Answer(question, isEmpty: false, IsInLog(question.Member)) with
        {
            Member = Self,
            ClusterId = cluster.ClusterId,
            IsRetired = starts.IsRetired(question.Member) ? true : IsInTouch ? false : null,
        };

    /// <summary>Replaces a member that has lost its data if the request asks for that; otherwise only looks the member up.</summary>
    /// <exception cref="ReplacementException">The replacement is refused, permanently or for now.</exception>
    public async Task<ReplacementResponse> RunAsync(ReplacementRequest request, CancellationToken cancellation)
    {
        if (node.Leader.IsNone && IsLeftOfPair(request))
            throw new ReplacementException(NoMajority, isFinal: false);

        // The caller may be an initial member that is slow to start, and the election needs its vote.
        if (node.Leader.IsNone && request.Member.IsNone)
            throw new ReplacementException(EtcdErrors.NoLeader.Text, isFinal: false);

        // The members may yet have to wait, because their volumes were rolled back.
        if (AwaitsArchive())
            throw new ReplacementException("the cluster is still comparing its data with the archive", isFinal: false);

        if (request.HasBegun)
            await RequireSenderAtUrlsAsync(request, cancellation);

        try
        {
            await _gate.WaitAsync(cancellation);
            try
            {
                // The others may have changed the members without this one. If they cannot agree, nobody is replaced either.
                await node.LinearizeAsync(cancellation);
                Member member = await FindAsync(request, cancellation);
                return new ReplacementResponse(cluster.ClusterId, member, cluster.Current.Members);
            }
            finally
            {
                _gate.Release();
            }
        }
        catch (EtcdErrorException e)
        {
            throw new ReplacementException(IsLeftOfPair(request) ? NoMajority : e.Error.Text, isFinal: false);
        }
    }

    /// <summary>
    /// Retires the removed IDs if --initial-cluster lists only current members. A removed member cannot tell whether it was merely restarted
    /// before being scaled away, or the deployment has grown again. Only in the second case has a peer been started with the shorter list.
    /// </summary>
    public void RetireUnlisted(IEnumerable<string> listed)
    {
        try
        {
            if (cluster.Current is var now && listed.All(name => now.Members.Any(m => m.Name == name)))
                starts.Retire(now.Removed);
        }
        catch (FileSystemException)
        {
            // A full disk must not stop the start, and one member's record is enough.
        }
    }

    private async Task<Member> FindAsync(ReplacementRequest request, CancellationToken cancellation)
    {
        if (Find(request) is not { } lost)
        {
            if (request.Member.IsNone)
                RequireRoomForNewMember(request);

            return request.HasBegun
                ? await changes.AddInPlaceAsync(request.Urls, cancellation)
                : throw new ReplacementException($"member {request.Member} was removed from the cluster", isFinal: true);
        }

        // A request without an ID may be older than the start that this member knows, so that start proves no loss. If the ID is used,
        // the caller's FirstStartCheck finds that out, and its next request names the ID.
        bool hasTakenPart = IsInLog(lost.Id) || (!request.Member.IsNone && starts.Knows(lost.Id));

        // A member with another id that has never participated is an earlier replacement. A member with the same id is the lost one, even if
        // only other members remember its start.
        if (!request.HasBegun || lost.Id == request.Pending || (lost.Id != request.Member && !hasTakenPart))
            return lost;

        if (peers.ActiveFor(lost.Id) is not null)
            throw new ReplacementException($"member {lost.Id} is running elsewhere", isFinal: false);

        if (cluster.Current.Members.FirstOrDefault(m => m.IsLearner && m.Id != lost.Id) is { } learner)
            throw new ReplacementException($"one member is replaced at a time, and {learner.Id} is still a learner", isFinal: false);

        await changes.ReplaceAsync(lost.Id, cancellation);
        return await changes.AddInPlaceAsync(request.Urls, cancellation);
    }

    /// <summary>
    /// A process elsewhere may have a member's flags. It must not get that member removed, or leave a learner that nobody can reach.
    /// </summary>
    private async Task RequireSenderAtUrlsAsync(ReplacementRequest request, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(CallbackTimeout, Clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        string cause = "another process responds there";
        try
        {
            if (await Calls.AskFirstStartAsync(request.Urls, new(Self, ""), either.Token) is { IsEmpty: true } found
                && found.Process == request.Process)
            {
                return;
            }
        }
        catch (Exception e) when (e is PeerCallException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            cause = e is PeerCallException ? e.Message : "timed out";
        }

        throw new ReplacementException($"the cluster does not reach this process at {string.Join(',', request.Urls)}: {cause}", isFinal: false);
    }

    private void RequireRoomForNewMember(ReplacementRequest request)
    {
        if (Listed is null)
            throw new ReplacementException("it runs without --auto-bootstrap", isFinal: false);

        if (!request.IsListed && !Listed.Any(m => m.PeerUrls.Intersect(request.Urls).Any()))
        {
            throw new ReplacementException(
                "nobody has listed or added this member. If it should join, add it to its --initial-cluster", isFinal: false);
        }

        if (cluster.Current.Members.FirstOrDefault(static m => m.IsLearner) is { } learner)
            throw new ReplacementException($"one member joins at a time, and {learner.Id} is still a learner", isFinal: false);
    }

    /// <summary>
    /// Whether this member is the survivor of a two-member cluster. Its view may be outdated, so this only explains a failure.
    /// </summary>
    private bool IsLeftOfPair(ReplacementRequest request) =>
        Find(request) is { IsLearner: false } && cluster.Current.Members.Count(static m => !m.IsLearner) == 2;

    private Member? Find(ReplacementRequest request) =>
        cluster.Current.Find(request.Member)
        ?? cluster.Current.Members.FirstOrDefault(
            m => m.PeerUrls.Order(StringComparer.Ordinal).SequenceEqual(request.Urls.Order(StringComparer.Ordinal)));

    private bool IsInLog(MemberId member) => cluster.Current.Find(member) is { ClientUrls.Count: > 0 } || cluster.Current.Removed.Contains(member);
}
