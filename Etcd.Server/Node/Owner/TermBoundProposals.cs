using System.Buffers.Binary;
using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Binds proposals to their leader's term, and retries those that were lost with that leader. Terms never decrease along a log.
/// So once this member has applied an entry of a later term without seeing a proposal, that proposal can never commit. Within a
/// term, batches that were lost with a connection are resent under the same number. Only for the thread inside
/// <see cref="RaftOwner"/>.
/// </summary>
internal sealed class TermBoundProposals(NodeSharedState shared, RestoreCommandGuard guard)
{
    private readonly NodeDependencies _dependencies = shared.Dependencies;
    private readonly IRaft _raft = shared.Dependencies.Raft;
    private readonly WriteDeduplicator _duplicates = new(shared.Dependencies.Raft, shared.Writes, guard);
    private readonly List<ulong> _stale = [];
    private readonly BatchDeduplicator _received = new();

    // Distinguishes this process's batch numbers from those of the member's previous process.
    private byte[]? _process;
    private ulong _batches;
    private bool _isResendDue;
    private bool _hasResent;

    /// <summary>Proposes this member's requests to a leader that has the extensions.</summary>
    /// <returns>False if the leader accepts no proposals now.</returns>
    public bool Propose(List<Proposal> proposals, ReadOnlySpan<Entry> entries)
    {
        ulong batch = 0;
        if (_raft.Role == RaftRole.Leader)
        {
            if (_duplicates.Step(_raft.Id, entries, _stale) != StepResult.Accepted)
                return false;

            foreach (ulong id in _stale)
                End(id, ApplyOutcome.Stale);
        }
        else
        {
            SendBatch(MessageType.BoundProp, batch = ++_batches, entries.ToArray());
        }

        foreach (Proposal proposal in proposals)
            (proposal.BoundTo, proposal.After, proposal.Batch) = (_raft.Term, _raft.Committed, batch);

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

    /// <summary>Whether another member's batch has not arrived before. Call it once per message.</summary>
    public bool IsNew(in Message message) => _raft.Role == RaftRole.Leader && _raft.Term == message.LogTerm && _received.Admit(message, _raft.Term);

    /// <summary>Call when a connection to a member was interrupted.</summary>
    public void OnInterrupted(MemberId member)
    {
        _isResendDue |= member == _raft.Leader;
        Resend();
    }

    /// <summary>Call once per heartbeat interval.</summary>
    public void Tick()
    {
        _hasResent = false;
        Resend();
    }

    /// <summary>Appends another member's proposals if this member leads in their term. Otherwise the next term resolves them.</summary>
    public StepResult Receive(in Message message)
    {
        if (_raft.Role != RaftRole.Leader || _raft.Term != message.LogTerm || !_raft.LeaderHasExtensions)
            return StepResult.Ignored;

        StepResult result = _duplicates.Step(message.From, message.Entries.Span, _stale);
        foreach (ulong id in _stale)
            Send(new Message { Type = MessageType.StaleProp, To = message.From, Context = Bytes(id) });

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
        long now = _dependencies.Clock.GetTimestamp();
        foreach (Proposal proposal in shared.Pending.FindAll(p => p.BoundTo != default && p.BoundTo < term))
        {
            proposal.BoundTo = default;
            if (missed <= proposal.After && proposal.MayRepeat && now < proposal.Deadline)
            {
                shared.Metrics.ProposalsRepeated.Add();
                shared.Proposals.Add(proposal);
            }
            else if (End(proposal.Id, new ApplyOutcome(EtcdErrors.TimeoutDueToLeaderFail, 0)))
            {
                shared.Metrics.ProposalsFailed.Add(1);
            }
        }
    }

    private static byte[] Bytes(ulong number)
    {
        byte[] bytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, number);
        return bytes;
    }

    // At most once per tick: an attempt that fails immediately reports the next interruption.
    private void Resend()
    {
        if (!_isResendDue || _hasResent || _raft.Leader.IsNone)
            return;

        _isResendDue = false;
        long now = _dependencies.Clock.GetTimestamp();
        List<Proposal> lost = shared.Pending.FindAll(p => p.Batch != 0 && p.BoundTo == _raft.Term && p.MayRepeat && now < p.Deadline);
        foreach (IGrouping<ulong, Proposal> batch in lost.GroupBy(static p => p.Batch).OrderBy(static batch => batch.Key))
        {
            _hasResent = true;
            SendBatch(MessageType.ResentProp, batch.Key, [.. batch.Select(static p => new Entry(default, default, p.Type, p.Data))]);
        }
    }

    private void SendBatch(MessageType type, ulong number, Entry[] entries) => Send(new Message
    {
        Type = type,
        To = _raft.Leader,
        Index = new LogIndex(number),
        Context = _process ??= Bytes(_dependencies.Ids.Next()),
        Entries = entries,
    });

    // Message.Term stays zero: a member that has restarted as etcd would act on a term, even in a message that it does not know.
    private void Send(in Message message) => _dependencies.Peers.Send([message with { From = _raft.Id, LogTerm = _raft.Term }]);

    private bool End(ulong id, ApplyOutcome outcome)
    {
        if (!shared.Pending.TryTake(id, out Proposal proposal))
            return false;

        proposal.Settle(outcome);
        CompletionBatch.Post(_dependencies.CompletionScheduler, proposal);
        return true;
    }
}
