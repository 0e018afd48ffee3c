using Etcd.Protocol.Errors;
using Etcd.Server.Node.Apply;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// One step of the owner of raft: passes all pending input to raft, and dispatches raft's output. Never blocks. Only for the
/// thread inside <see cref="RaftOwner"/>.
/// </summary>
internal sealed class OwnerStep
{
    private readonly NodeSharedState _shared;
    private readonly IRaft _raft;
    private readonly OwnerInbox _inbox;
    private readonly StateRepair _repair;
    private readonly ReadIndexBatcher _reads;
    private readonly RestoreCommandGuard _guard;
    private readonly TermBoundProposals _bound;
    private readonly ProposalBatches _proposals;
    private readonly LeaderTransfers _transfers;
    private readonly LeadershipChanges _leadership;
    private readonly ReadyHandler _ready;
    private readonly PeerList _peers;
    private readonly RequestTimeouts _timeouts;
    private readonly ForwardedProposals _forwarded;
    private readonly SlowDiskDetector _pace;
    private readonly OutageDetector _outages;
    private readonly LeaderHandover _handover;
    private readonly FastElections _fastElections;
    private readonly List<Proposal> _refused = [];
    private uint _ticksEver;

    public OwnerStep(NodeSharedState shared, StateRepair repair)
    {
        _shared = shared;
        _raft = shared.Dependencies.Raft;
        _inbox = shared.Inbox;
        _repair = repair;
        _reads = new ReadIndexBatcher(shared);
        _guard = new RestoreCommandGuard(shared.Dependencies.Cluster);
        _bound = new TermBoundProposals(shared, _guard);
        _proposals = new ProposalBatches(shared.Proposals, _guard, _bound);
        _transfers = new LeaderTransfers(shared.Dependencies);
        _leadership = new LeadershipChanges(shared, _reads, _transfers, repair);
        _ready = new ReadyHandler(shared, _reads, _leadership);
        _peers = new PeerList(shared);
        _timeouts = new RequestTimeouts(shared, _reads, _transfers, _leadership);
        _forwarded = new ForwardedProposals(shared.Dependencies, _guard, _bound, _proposals);
        _pace = new SlowDiskDetector(shared.Dependencies);
        _outages = new OutageDetector(shared, _pace, _reads);
        _handover = new LeaderHandover(shared, _pace);
        _fastElections = new FastElections(shared);
        shared.Status.Publish(_raft);
        _leadership.OnApplied();
    }

    /// <returns>Whether there was anything to do.</returns>
    public bool Run()
    {
        bool written = _ready.TakeWritten(out bool hasSynced);
        if (written)
            _outages.OnWritten(hasSynced);

        bool any = written | TakeArrivals() | TakeTicks() | TakeApplied() | TakeQuestions();
        _outages.Observe();
        bool more;
        do
        {
            // Requests accumulate while a write is in progress, but only until that one completes: other members' entries may keep
            // the log busy forever.
            more = _reads.Run(_raft) | Propose(takesRequests: written || !_shared.Log.IsWriting);
            written = false;
            if (_ready.Run())
                more = any = true;
        }
        while (more && (_reads.CanStart || (_shared.Proposals.HasRequests && !_shared.Log.IsWriting)));
        _pace.Observe();
        _shared.Status.Publish(_raft);
        return any | more;
    }

    /// <inheritdoc cref="ReadyHandler.TakeApplyWork"/>
    public bool TakeApplyWork() => _ready.TakeApplyWork();

    /// <inheritdoc cref="ReadIndexBatcher.TakeInlineReads"/>
    public CompletionBatch? TakeInlineReads() => _reads.TakeInlineReads();

    /// <summary>Fails everything that waits for raft. This is the last call: no thread enters afterwards.</summary>
    public void End(EtcdError why)
    {
        if (_reads.TakeInlineReads() is { } confirmed)
            _shared.Dependencies.CompletionScheduler.Post(confirmed);

        _reads.Fail(why);
        _shared.Reads.Fail(why);
        _shared.Reports.CompletePending();
        while (_inbox.ProgressQueries.TryDequeue(out TaskCompletionSource<IReadOnlyList<MemberProgress>>? question))
            question.TryFail(why.ToException());

        while (_inbox.Transfers.TryDequeue(out LeaderTransfer? transfer))
            _transfers.Add(transfer);

        _transfers.Fail(why);
    }

    private bool TakeArrivals()
    {
        bool any = false;
        while (_inbox.TryTake(out InboundMessage inboundMessage))
        {
            any = true;
            Message message = inboundMessage.Message;
            if (inboundMessage.File is not null && message.Snapshot is { } snapshot)
            {
                _ready.TakeSnapshot(message, snapshot, inboundMessage.File);
            }
            else if (message.Type is MessageType.Prop or MessageType.BoundProp or MessageType.ResentProp)
            {
                if (message.Type == MessageType.Prop || _bound.IsNew(message))
                    _forwarded.Step(inboundMessage);
            }
            else if (message.Type == MessageType.StaleProp)
            {
                _bound.OnStale(message);
            }
            else if (message is { Type: MessageType.Unreachable, Reject: true })
            {
                _fastElections.OnRefused(message);
            }
            else if (!Declines(message.Type))
            {
                _raft.Step(message);
            }

            _leadership.Check();
        }

        return any;
    }

    private bool Declines(MessageType type) => type switch
    {
        // A stalled member would only transfer the leadership again.
        MessageType.TimeoutNow => _shared.Status.Outage is { IsStall: true },
        // Entries and their responses would pile up until an operator acts. The leader sends them again.
        MessageType.App => _shared.Log.IsSuspended,
        _ => false,
    };

    private bool TakeTicks()
    {
        int ticks = _inbox.TakeTicks();
        for (int i = 0; i < ticks; i++)
        {
            CheckHealth();
            _raft.Tick();
            _reads.Tick();
            _bound.Tick();
            _shared.Log.Tick();
            _leadership.Check();
            if (_raft.AwaitsChange)
            {
                // A repair may hold back the change until its state has arrived.
                _repair.GiveUp();
            }

            if (++_ticksEver % _shared.Dependencies.Options.SweepTicks == 0)
                _timeouts.Sweep();
        }

        return ticks > 0;
    }

    private void CheckHealth()
    {
        _pace.Tick();
        _outages.Tick();
        _handover.Tick();
        _fastElections.Tick();
        if (_shared.Status.Outage is not { } outage)
            return;

        // Refuse the queued requests, which have had no effect, like new calls, so that their clients can try another member.
        _proposals.TakeUnproposed(_refused);
        Refuse(outage.Refusal);
        _shared.Waiters.Expire(long.MaxValue, outage.Refusal);
        if (_raft.Leader.IsNone)
            _reads.Expire(long.MaxValue, outage.Refusal);
    }

    /// <summary>Tells raft what was applied, so that it can release entries, and passes on membership changes in log order.</summary>
    private bool TakeApplied()
    {
        LogIndex done = _shared.Progress.DoneThrough;
        bool membersChanged = false;
        while (_shared.Reports.TryTake(done, out ApplyNotification notification))
        {
            membersChanged = true;
            if (notification.Change is { } change)
            {
                _raft.ApplyConfChange(change);
                _raft.OnApplied(notification.Index);
            }
            else
            {
                _raft.OnApplied(notification.Index);
                _shared.Log.PurgeBefore(notification.Index);
            }

            if (notification.Request is { } answer)
                CompletionBatch.Post(_shared.Dependencies.CompletionScheduler, answer);
        }

        if (done > _raft.Applied)
            _raft.OnApplied(done);

        if (_shared.Reports.TakeToForget(_raft.Applied) is var forgotten && forgotten != default)
            _raft.Forget(forgotten);

        _guard.Release(_raft);
        _bound.RepeatLost();
        if (membersChanged || _peers.IsReplaying)
        {
            // At the latest when the replay ends: after a start from a snapshot, no membership change may follow.
            _peers.Update();
            _leadership.Check();
        }

        _leadership.CampaignIfAlone();
        _leadership.OnApplied();
        return membersChanged;
    }

    private bool TakeQuestions()
    {
        bool any = false;
        while (_inbox.ProgressQueries.TryDequeue(out TaskCompletionSource<IReadOnlyList<MemberProgress>>? question))
        {
            any = true;
            var progress = new List<MemberProgress>();
            _raft.CopyProgress(progress);
            question.TrySetResult(progress);
        }

        while (_inbox.Transfers.TryDequeue(out LeaderTransfer? transfer))
        {
            any = true;
            _transfers.Begin(transfer);
        }

        while (_inbox.Interruptions.TryDequeue(out MemberId member))
        {
            any = true;
            _bound.OnInterrupted(member);
        }

        return any;
    }

    private bool Propose(bool takesRequests)
    {
        // Merge both queues by age without waiting for the log. If each got only one batch per write, they might never drain.
        _forwarded.Release();
        while (_forwarded.OldestAt is { } parkedAt && _proposals.Propose(_raft, _refused, before: parkedAt))
            _forwarded.Release();

        bool any = takesRequests && _forwarded.OldestAt is null && _proposals.Propose(_raft, _refused);
        if (_ready.HasAppliedEarlierTerms)
            any |= _proposals.ProposeChange(_raft);

        if (_refused.Count > 0)
            Refuse(EtcdErrors.NotLeader);

        return any;
    }

    /// <summary>Fails requests that were never proposed.</summary>
    private void Refuse(EtcdError error)
    {
        // Skip requests that were answered meanwhile.
        _refused.RemoveAll(proposal => !_shared.Pending.TryTake(proposal.Id, out _));
        _timeouts.CountFailed(_refused);
        Proposal.Refuse(_refused, error, _shared.Dependencies.CompletionScheduler);
        _refused.Clear();
    }
}
