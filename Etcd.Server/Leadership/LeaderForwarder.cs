using Etcd.Protocol.Errors;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Leadership;

/// <summary>How <see cref="LeaderForwarder"/> may retry a request.</summary>
internal enum LeaderCallKind
{
    /// <summary>An attempt is awaited to its end, because a second one could fail on the effect of the first.</summary>
    Change,

    /// <summary>An attempt is abandoned when the leader changes, or when the leader does not respond in time.</summary>
    Idempotent,

    /// <summary>Like <see cref="Idempotent"/>. In addition, while this member reaches no leader, other members relay the request.</summary>
    Relayed,
}

/// <summary>
/// Makes a request that only the leader can serve: locally if this member leads, and otherwise over the peer port. Retries while the
/// leader changes, until the request timeout. Refusals are returned immediately. Any thread.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="cluster">Provides the leader's URLs.</param>
/// <param name="peers">Tells which members are connected.</param>
/// <param name="clock">The clock.</param>
/// <param name="options">The timeouts.</param>
internal sealed class LeaderForwarder(MemberNode node, ClusterState cluster, IPeerTransport peers, TimeProvider clock, NodeOptions options)
{
    // The pause between two attempts, so that a leader in trouble is not polled in a busy loop (etcd: 50 ms).
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Whether an error only means that the member asked does not lead, or cannot prove it. Any other error is the request's answer.
    /// </summary>
    public static bool IsNoLeaderError(EtcdError error) =>
        error == EtcdErrors.NotLeader || error == EtcdErrors.LessorNotPrimary || error == EtcdErrors.LeaderChanged
        || error == EtcdErrors.NoLeader || error == EtcdErrors.Timeout || error == EtcdErrors.MemberStalled;

    /// <summary>The start time of a request, for <see cref="AskAsync"/>.</summary>
    public long Now => clock.GetTimestamp();

    /// <summary>The leader, if one is known.</summary>
    public Member? Leader => cluster.Current.Find(node.Leader);

    /// <summary>Retries until there is a response.</summary>
    /// <param name="kind">The kind of request.</param>
    /// <param name="here">Serves the request on this member; false if it does not lead.</param>
    /// <param name="there">Sends the request to another member at its peer URLs.</param>
    /// <param name="began">When the request began.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>Faults with the error of a refusal, with Timeout, with NoLeader if there is no leader in the end, or with
    /// Canceled.</returns>
    public async Task<T> AskAsync<T>(
        LeaderCallKind kind,
        Func<CancellationToken, Task<(bool Answered, T Answer)>> here,
        Func<IReadOnlyList<string>, CancellationToken, Task<T>> there,
        long began,
        CancellationToken cancellation)
    {
        bool mayHaveChanged = false;
        // A new connection gets past lost packets sooner than TCP's backoff. The limit doubles, so that a slow leader can still respond.
        TimeSpan patience = options.ElectionTimeout;
        for (int round = 0; !cancellation.IsCancellationRequested && Left(began) > TimeSpan.Zero; round++)
        {
            MemberId leader = node.Leader;
            bool leads = node.LeadsIn != default;
            using var abandoned = new CancellationTokenSource();
            Task<(bool Answered, T Answer)>? attempt = leads ? here(abandoned.Token)
                : (Leader ?? Relay(kind, round)) is { PeerUrls.Count: > 0 } other ? AskThereAsync(other, round, abandoned.Token)
                : null;
            if (attempt is not null)
            {
                mayHaveChanged |= kind == LeaderCallKind.Change;
                long sent = Now;
                while (!attempt.IsCompleted && !cancellation.IsCancellationRequested && Left(began) > TimeSpan.Zero
                    && (kind == LeaderCallKind.Change || (node.Leader == leader && (leads || clock.GetElapsedTime(sent) < patience))))
                {
                    await attempt.WaitAtMostAsync(Pause, clock, cancellation);
                }

                if (!attempt.IsCompleted)
                {
                    _ = attempt.MayFailLate();
                    patience *= node.Leader == leader ? 2 : 1;
                    abandoned.CancelInline();
                }
                else if (await OutcomeAsync(attempt, leads) is (true, var answer))
                {
                    return answer;
                }
            }

            // A relay that failed may be cut off from the leader too, so the other members are tried. A relay that hangs ends the search.
            bool triesNextRelay = attempt is not null && !abandoned.IsCancellationRequested && round + 1 < cluster.Current.Members.Count;
            if (node.Outage == Outage.NoLeader && !triesNextRelay)
                break;

            if (node.Leader == leader)
                await TaskSource.New().Task.WaitAtMostAsync(Pause, clock, cancellation);
        }

        // Clients take "no leader" as proof that nothing has changed.
        throw (cancellation.IsCancellationRequested ? EtcdErrors.Canceled
            : Leader is null && !mayHaveChanged ? EtcdErrors.NoLeader : EtcdErrors.Timeout).ToException();

        async Task<(bool, T)> AskThereAsync(Member member, int round, CancellationToken stop)
        {
            // An attempt may be abandoned while it still dials its first URL.
            int first = round % member.PeerUrls.Count;
            return (true, await there([.. member.PeerUrls.Skip(first), .. member.PeerUrls.Take(first)], stop));
        }
    }

    private static async Task<(bool Answered, T Answer)> OutcomeAsync<T>(Task<(bool Answered, T Answer)> attempt, bool isLocal)
    {
        try
        {
            return await attempt;
        }
        catch (Exception e) when (e is PeerCallException or OperationCanceledException)
        {
            // The leader cannot be reached.
            return default;
        }
        catch (EtcdErrorException e) when (IsNoLeaderError(e.Error) || (!isLocal && e.Error == EtcdErrors.TimeoutWaitAppliedIndex))
        {
            // The leader is changing, or is behind with applying entries.
            return default;
        }
    }

    private TimeSpan Left(long began) => options.RequestTimeout - clock.GetElapsedTime(began);

    /// <summary>A member that may still reach the leader; not the lost leader itself, whose connection takes longer to time out.</summary>
    private Member? Relay(LeaderCallKind kind, int round)
    {
        if (kind != LeaderCallKind.Relayed)
            return null;

        Member[] connected = [.. cluster.Current.Members.Where(m => m.Id != node.LastLeader && peers.ActiveFor(m.Id) is not null)];
        return connected.Length > 0 ? connected[round % connected.Length] : null;
    }
}
