using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Passes the proposals of other members to raft. Raft drops them during a leadership transfer, and their clients would wait for a
/// timeout. So they are parked until there is a leader again. A dropped proposal has had no effect, so this is only a delay in the
/// network. Only for the thread inside <see cref="RaftOwner"/>.
/// </summary>
internal sealed class ForwardedProposals(MemberParts parts, GuardedProposals guard, BoundProposals bound)
{
    private readonly IRaft _raft = parts.Raft;
    private readonly Queue<(Arrival Arrival, long At)> _parked = new();
    private long _bytes;

    public void Step(in Arrival arrival)
    {
        Message message = arrival.Message;
        StepResult result = message.Type == MessageType.BoundProp ? bound.Receive(message) : guard.Step(_raft, message);

        // A leader that is not transferring drops proposals to shed load.
        if (result == StepResult.Dropped && (_raft.Role != RaftRole.Leader || !_raft.TransferTarget.IsNone)
            && _bytes + arrival.Bytes <= MemoryBudget.PeerQueueBytes)
        {
            _bytes += arrival.Bytes;
            _parked.Enqueue((arrival, parts.Clock.GetTimestamp()));
        }
    }

    /// <summary>Passes on what is parked if there is a leader, and drops what is older than any transfer.</summary>
    public void Release()
    {
        while (_parked.TryPeek(out (Arrival Arrival, long At) first))
        {
            bool isStale = parts.Clock.GetElapsedTime(first.At) > 2 * parts.Options.ElectionTimeout;
            if (!isStale && (_raft.Leader.IsNone || !_raft.TransferTarget.IsNone))
                return;

            _bytes -= _parked.Dequeue().Arrival.Bytes;
            if (isStale)
                continue;

            // A plain proposal goes on as this member's own: raft does not forward one to its sender, who may be the new leader.
            if (first.Arrival.Message.Type == MessageType.BoundProp)
                bound.Receive(first.Arrival.Message);
            else
                guard.Step(_raft, first.Arrival.Message with { From = _raft.Id });
        }
    }
}
