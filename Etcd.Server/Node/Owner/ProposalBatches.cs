using Etcd.Server.Commands;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Proposes waiting requests to raft, in batches. A batch that raft rejects (no leader, a transfer) is kept for the next try.
/// Requests that were abandoned meanwhile are dropped, because the client may have retried. Only for the thread inside
/// <see cref="RaftOwner"/>.
/// </summary>
/// <param name="inbox">The requests.</param>
/// <param name="guard">Passes them to raft.</param>
/// <param name="bound">Passes them to a leader that has the extensions; null for a raft without them.</param>
internal sealed class ProposalBatches(ProposalInbox inbox, RestoreCommandGuard guard, TermBoundProposals? bound = null)
{
    private readonly List<Proposal> _batch = [];
    private Entry[] _entries = new Entry[256];
    private Proposal? _changeUnderWay;
    private Term _changeTerm;

    /// <summary>Whether raft has refused a batch, which still waits.</summary>
    public bool IsBlocked => _batch.Count > 0;

    /// <inheritdoc cref="ProposalInbox.PeekBegan"/>
    public long OldestAt => IsBlocked ? _batch[0].Began : inbox.PeekBegan();

    /// <summary>Proposes up to one batch of waiting requests.</summary>
    /// <param name="raft">Raft.</param>
    /// <param name="refused">
    /// Receives the requests that are no longer valid, because they depend on another term or on the state before a restore.
    /// </param>
    /// <param name="before">Takes only requests that began before this timestamp.</param>
    /// <returns>Whether the batch is done.</returns>
    public bool Propose(IRaft raft, List<Proposal> refused, long before = long.MaxValue)
    {
        if (raft.Leader.IsNone || !raft.TransferTarget.IsNone)
            return false;

        TakeBatch(raft, refused, before);
        if (_batch.Count == 0)
            return false;

        if (!raft.LeaderHasExtensions)
            bound?.RefuseRetryable(_batch);

        bool taken = _batch.Count == 0 || Step(raft, _batch);
        if (taken)
            _batch.Clear();

        return taken;
    }

    /// <summary>
    /// Proposes a membership change. One at a time: raft ignores a second one (raft thesis 4.1), and its proposer would wait
    /// forever. Call it only once all entries of earlier leaders are applied: then a change that was proposed to an earlier leader
    /// and has no outcome is not in the log, and blocks no other.
    /// </summary>
    /// <returns>Whether raft accepted one.</returns>
    public bool ProposeChange(IRaft raft)
    {
        // Raft may not know of a settled change yet; and another member may have proposed one to this leader.
        bool isUnderWay = (_changeUnderWay is { IsSettled: false } && _changeTerm == raft.Term)
            || (raft.Role == RaftRole.Leader && !raft.TakesChanges);
        if (raft.Leader.IsNone || !raft.TransferTarget.IsNone || isUnderWay)
            return false;

        _changeUnderWay = null;
        while (inbox.TryPeekChange(out Proposal? next))
        {
            if (!next.IsSettled)
            {
                if (!Step(raft, [next]))
                    return false;

                _changeUnderWay = next;
                _changeTerm = raft.Term;
            }

            inbox.TakeChange();
            if (_changeUnderWay is not null)
                return true;
        }

        return false;
    }

    /// <summary>Removes all requests that raft has not accepted.</summary>
    public void TakeUnproposed(List<Proposal> into)
    {
        into.AddRange(_batch);
        _batch.Clear();
        while (inbox.TryTakeRequest(out Proposal? request))
            into.Add(request);

        for (; inbox.TryPeekChange(out Proposal? change); inbox.TakeChange())
            into.Add(change);
    }

    private void TakeBatch(IRaft raft, List<Proposal> refused, long before)
    {
        _batch.RemoveAll(static proposal => proposal.IsSettled);
        long bytes = 0;
        bool restores = false;
        foreach (Proposal proposal in _batch)
        {
            bytes += proposal.Data.Length;
            restores |= CommandFields.IsExtension(proposal.Field);
        }

        while (_batch.Count < Limits.ProposalBatchMax && bytes < Limits.ProposalBatchBytesMax
            && inbox.PeekBegan() < before && inbox.TryTakeRequest(out Proposal? next))
        {
            if (!next.IsSettled)
            {
                _batch.Add(next);
                bytes += next.Data.Length;
                restores |= CommandFields.IsExtension(next.Field);
            }
        }

        for (int i = _batch.Count - 1; i >= 0; i--)
        {
            Proposal proposal = _batch[i];
            if (proposal.OnlyIn != default
                && (raft.Role != RaftRole.Leader || raft.Term != proposal.OnlyIn || (proposal.Seen is { } seen && (restores || guard.HasRestoreCommandAfter(raft, seen)))))
            {
                refused.Add(proposal);
                _batch.RemoveAt(i);
            }
        }
    }

    private bool Step(IRaft raft, List<Proposal> proposals)
    {
        if (_entries.Length < proposals.Count)
            _entries = new Entry[proposals.Count * 2];

        for (int i = 0; i < proposals.Count; i++)
            _entries[i] = new Entry(default, default, proposals[i].Type, proposals[i].Data);

        ReadOnlyMemory<Entry> entries = _entries.AsMemory(0, proposals.Count);
        bool taken = bound is not null && raft.LeaderHasExtensions && proposals[0].Type == EntryType.Normal
            ? bound.Propose(proposals, entries.Span)
            : guard.Step(raft, new Message { Type = MessageType.Prop, From = raft.Id, Entries = entries }) == StepResult.Accepted;
        Array.Clear(_entries, 0, proposals.Count);
        return taken;
    }
}
