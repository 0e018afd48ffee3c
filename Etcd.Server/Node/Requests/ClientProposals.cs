using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Commands;
using Etcd.Server.Node.Owner;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Requests;

/// <summary>Proposes commands and membership changes, and completes them once they are applied here. Thread-safe, never blocking.</summary>
internal sealed class ClientProposals(NodeSharedState shared, RaftOwner owner)
{
    // Large values must not crowd out deletes, compactions, leases and locks.
    private const int SmallCommandBytes = 1024;

    private readonly NodeDependencies _dependencies = shared.Dependencies;
    private readonly TimeProvider _clock = shared.Dependencies.Clock;
    private readonly TimeProvider _writeClock = shared.Dependencies.WriteClock ?? shared.Dependencies.Clock;
    private readonly long _timeout = shared.Dependencies.Options.RequestTimeoutTimestamps(shared.Dependencies.Clock);

    // The leader's queue must hold the writes of two followers.
    private readonly long _pendingBytesMax = Math.Min(shared.Dependencies.Admission.Budget.QueueBytes / 2, Limits.ProposalQueueBytesMax);

    /// <inheritdoc cref="IProposals.ProposeAsync"/>
    public Task<ApplyOutcome> ProposeAsync(RaftCommand command)
    {
        if (shared.End.Reason is { } stopped)
            return Task.FromException<ApplyOutcome>(stopped.ToException());

        // Other members would apply it, but the client here would get no response. Alarms are allowed: they are for the other members.
        bool isDamaged = shared.Progress.IsCorrupt;
        if (isDamaged && command.Kind != RaftCommandKind.Alarm)
            return Task.FromException<ApplyOutcome>(EtcdErrors.Corrupt.ToException());

        if (shared.Status.Outage is { } outage)
            return Refuse(outage);

        if (shared.Proposals.IsFull || (command.Kind != RaftCommandKind.Alarm && !command.IsCleanup && IsFarBehind(command)))
            return Refuse(Refusal.WriteQueue, command);

        command.Seal(_dependencies.Ids.Next(), _writeClock.GetUtcNow().ToUnixTimeSeconds());
        if (command.Data.Length - (command.Retryable is null ? 0 : RetryableWrite.FieldBytes) > _dependencies.Options.RequestBytesMax)
            return Refuse(Refusal.RequestSize, command);

        if (Math.Max(command.Data.Length, command.StateBytes) > SmallCommandBytes && IsQueueFull(command))
            return Refuse(Refusal.WriteQueue, command);

        return Propose(command, onlyIn: default, seen: null);
    }

    /// <inheritdoc cref="MemberNode.ProposeAsLeaderAsync"/>
    public Task<ApplyOutcome> ProposeAsLeaderAsync(RaftCommand command, Term term, LogIndex? seen)
    {
        command.Seal(_dependencies.Ids.Next(), _writeClock.GetUtcNow().ToUnixTimeSeconds());
        return Propose(command, term, seen);
    }

    /// <inheritdoc cref="MemberNode.ProposeConfChangeAsync"/>
    public Task<ApplyOutcome> ProposeConfChangeAsync(ConfChangeCommand change)
    {
        if (shared.End.Reason is { } stopped)
            return Task.FromException<ApplyOutcome>(stopped.ToException());

        if (shared.Status.Outage is { } outage)
            return Refuse(outage);

        if (shared.Proposals.HasManyChanges)
            return Task.FromException<ApplyOutcome>(_dependencies.Admission.RefusalRecorder.Refuse(Refusal.WriteQueue, "ConfChange").ToException());

        ulong id = _dependencies.Ids.Next();
        long now = _clock.GetTimestamp();
        return Propose(new Proposal(id, EntryType.ConfChange, (change with { RequestId = id }).Encode(), now, now + _timeout));
    }

    // Here and in IsQueueFull, callers below their fair share get twice the limit.
    private bool IsFarBehind(RaftCommand command) => shared.Status.Committed > shared.Progress.Applied + Limits.CommittedApplyGapMax
        && (shared.Status.Committed > shared.Progress.Applied + (2 * Limits.CommittedApplyGapMax)
            || !(command.Call is { FairShareSlot.Kind: WorkKind.Relief } || _dependencies.Admission.IsBelowShare(command.Call)));

    private bool IsQueueFull(RaftCommand command) =>
        shared.Pending.Bytes >= _pendingBytesMax
        && (shared.Pending.Bytes >= 2 * _pendingBytesMax || !_dependencies.Admission.IsBelowShare(command.Call));

    private Task<ApplyOutcome> Refuse(Refusal reason, RaftCommand command) =>
        Task.FromException<ApplyOutcome>(
            _dependencies.Admission.RefusalRecorder.Refuse(reason, command.Kind.ToString(), command.Call?.ReservationHolder).ToException());

    private Task<ApplyOutcome> Refuse(Outage outage)
    {
        shared.Metrics.ProposalsFailed.Add(1);
        return Task.FromException<ApplyOutcome>(outage.Refusal.ToException());
    }

    private Task<ApplyOutcome> Propose(RaftCommand command, Term onlyIn, LogIndex? seen)
    {
        long now = _clock.GetTimestamp();
        return Propose(TracedProposal.Create(command, now, now + _timeout, onlyIn, seen, shared.Traces));
    }

    private Task<ApplyOutcome> Propose(Proposal proposal)
    {
        shared.Pending.Add(proposal);
        if (proposal.Command?.Retryable is { } write && shared.Writes.Await(proposal, write) is { } known)
        {
            if (shared.Pending.TryTake(proposal.Id, out _))
            {
                proposal.Settle(known);
                proposal.Complete();
            }

            return proposal.Task;
        }

        shared.Proposals.Add(proposal);
        if (shared.End.Reason is { } stopped)
        {
            // A concurrent stop may have missed this request.
            shared.FailCallers(stopped);
            return proposal.Task;
        }

        // The writer looks for requests when it is done; the fence orders this check after queuing the request.
        Interlocked.MemoryBarrier();
        if (shared.Log.IsWriting && proposal.Type == EntryType.Normal)
            return proposal.Task;

        if (shared.Status.ReadsAreLocal)
        {
            // No other thread needs the request first; and while the log thread wakes up, more may arrive.
            _dependencies.Events.OnLogWork();
        }
        else
        {
            owner.RunOnce();
        }

        return proposal.Task;
    }
}
