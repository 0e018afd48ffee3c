using System.Buffers.Binary;
using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Binds proposals to the term of their leader, and repeats those that were lost with it. Terms never decrease along a log. So once this
/// member has applied an entry of a later term without meeting a proposal, that proposal can never commit. Only for the thread inside
/// <see cref="RaftOwner"/>.
/// </summary>
internal sealed class BoundProposals(SharedParts shared, GuardedProposals guard)
{
    private readonly MemberParts _parts = shared.Parts;
    private readonly IRaft _raft = shared.Parts.Raft;
    private readonly DuplicateWrites _duplicates = new(shared.Parts.Raft, shared.Writes, guard);
    private readonly List<ulong> _stale = [];

    /// <summary>Proposes this member's requests to a leader that has the extensions.</summary>
    /// <returns>False if the leader takes nothing now.</returns>
    public bool Propose(List<Proposal> proposals, ReadOnlySpan<Entry> entries)
    {
        if (_raft.Role == RaftRole.Leader)
        {
            if (_duplicates.Step(_raft.Id, entries, _stale) != StepResult.Accepted)
                return false;

            foreach (ulong id in _stale)
                End(id, ApplyOutcome.Stale);
        }
        else
        {
            Send(new Message { Type = MessageType.BoundProp, To = _raft.Leader, Entries = entries.ToArray() });
        }

        foreach (Proposal proposal in proposals)
            (proposal.BoundTo, proposal.After) = (_raft.Term, _raft.Committed);

        return true;
    }

    /// <summary>Refuses and removes the retryable writes, for a leader without the extensions.</summary>
    public void RefuseRetryable(List<Proposal> proposals)
    {
        foreach (Proposal proposal in proposals)
        {
            if (proposal.IsRetryable)
                End(proposal.Id, ApplyOutcome.Unsupported);
        }

        proposals.RemoveAll(static proposal => proposal.IsRetryable);
    }

    /// <summary>Appends another member's proposals if this member leads in their term. Otherwise the next term resolves them.</summary>
    public StepResult Receive(in Message message)
    {
        if (_raft.Role != RaftRole.Leader || _raft.Term != message.LogTerm || !_raft.LeaderHasExtensions)
            return StepResult.Ignored;

        StepResult result = _duplicates.Step(message.From, message.Entries.Span, _stale);
        foreach (ulong id in _stale)
        {
            byte[] context = new byte[sizeof(ulong)];
            BinaryPrimitives.WriteUInt64BigEndian(context, id);
            Send(new Message { Type = MessageType.StaleProp, To = message.From, Context = context });
        }

        return result;
    }

    /// <summary>Handles a <see cref="MessageType.StaleProp"/>, unless its request was proposed again meanwhile.</summary>
    public void OnStale(in Message message)
    {
        if (BinaryPrimitives.TryReadUInt64BigEndian(message.Context.Span, out ulong id)
            && shared.Pending.Find(id) is { IsRetryable: true } proposal && proposal.BoundTo == message.LogTerm)
        {
            End(id, ApplyOutcome.Stale);
        }
    }

    /// <summary>Call when entries were applied.</summary>
    public void RepeatLost()
    {
        if (!shared.Reports.TryTakeNewTerm(out Term term))
            return;

        // Read after the term: the applying thread takes the requests that it meets, and reports gaps, before it advances.
        LogIndex missed = shared.Progress.MissedThrough;
        long now = _parts.Clock.GetTimestamp();
        foreach (Proposal proposal in shared.Pending.FindAll(p => p.BoundTo != default && p.BoundTo < term))
        {
            proposal.BoundTo = default;
            if (missed <= proposal.After && proposal.MayRepeat && now < proposal.Deadline)
            {
                shared.Metrics.CountRepeatedProposal();
                shared.Proposals.Add(proposal);
            }
            else if (End(proposal.Id, new ApplyOutcome(EtcdErrors.TimeoutDueToLeaderFail, 0)))
            {
                shared.Metrics.CountFailedProposals(1);
            }
        }
    }

    // Message.Term stays zero: a member that has restarted as etcd would act on a term, even in a message that it does not know.
    private void Send(in Message message) => _parts.Peers.Send([message with { From = _raft.Id, LogTerm = _raft.Term }]);

    private bool End(ulong id, ApplyOutcome outcome)
    {
        if (!shared.Pending.TryTake(id, out Proposal proposal))
            return false;

        proposal.Settle(outcome);
        AnswerBatch.Post(_parts.Completions, proposal);
        return true;
    }
}
