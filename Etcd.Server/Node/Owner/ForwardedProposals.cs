using Etcd.Server.Admission;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Passes the proposals of other members to raft. Raft drops them during a leadership transfer and while its queues are full, and their
/// clients would wait for a timeout. So they are parked until a leader accepts them. A dropped proposal has had no effect, so this is only
/// a delay in the network. Only for the thread inside <see cref="RaftOwner"/>.
/// <para>They keep their order, also with this member's own: a cancelled lock call's delete must not follow the client's next attempt.</para>
/// </summary>
internal sealed class ForwardedProposals(NodeDependencies dependencies, RestoreCommandGuard guard, TermBoundProposals bound, ProposalBatches own)
{
    private const int SmallBytes = 2048;

    private readonly IRaft _raft = dependencies.Raft;
    private readonly Queue<(InboundMessage Arrival, long At)> _parked = new();
    private readonly long _bytesMax = Math.Min(dependencies.Admission.Budget.QueueBytes, Limits.PeerStreamBytesMax);
    private long _bytes;

    /// <summary>The timestamp of the first parked proposal, if any.</summary>
    public long? OldestAt => _parked.TryPeek(out (InboundMessage Arrival, long At) first) ? first.At : null;

    // Longer than any transfer. A busy leader waits almost as long as the proposer does.
    private TimeSpan ParkedMax =>
        _raft.Role == RaftRole.Leader ? dependencies.Options.RequestTimeout - dependencies.Options.ElectionTimeout : 2 * dependencies.Options.ElectionTimeout;

    public void Step(in InboundMessage inboundMessage)
    {
        if (_parked.Count == 0 && !own.IsBlocked && Propose(inboundMessage.Message) != StepResult.Dropped)
            return;

        // Large values must not crowd out deletes, leases and locks.
        long bytesMax = _bytesMax + (inboundMessage.Bytes <= SmallBytes ? _bytesMax / 8 : 0);
        if (_parked.Count == 0 || _bytes + inboundMessage.Bytes <= bytesMax)
        {
            _bytes += inboundMessage.Bytes;
            _parked.Enqueue((inboundMessage, dependencies.Clock.GetTimestamp()));
        }
        else
        {
            dependencies.Admission.RefusalRecorder.Refuse(Refusal.ForwardedWrites, "propose");
        }
    }

    /// <summary>Passes on parked proposals until raft refuses one or this member has an older one. Drops expired ones.</summary>
    public void Release()
    {
        while (_parked.TryPeek(out (InboundMessage Arrival, long At) first)
            && (dependencies.Clock.GetElapsedTime(first.At) > ParkedMax || (first.At <= own.OldestAt && TryRelease(first.Arrival.Message))))
        {
            _bytes -= _parked.Dequeue().Arrival.Bytes;
        }
    }

    // A follower forwards a parked proposal as its own, because raft does not forward a proposal to its sender, which may be
    // the new leader.
    private bool TryRelease(in Message message) => !_raft.Leader.IsNone && _raft.TransferTarget.IsNone
        && Propose(_raft.Role == RaftRole.Leader ? message : message with { From = _raft.Id }) != StepResult.Dropped;

    private StepResult Propose(in Message message) => message.Type == MessageType.Prop ? guard.Step(_raft, message) : bound.Receive(message);
}
