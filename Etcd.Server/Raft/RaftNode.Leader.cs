using Etcd.Server.Primitives;
using Etcd.Server.Raft.Tracker;

namespace Etcd.Server.Raft;

/// <content>Leader: proposals, replication, commits, and transfer of leadership (raft thesis 3.5, 3.6, 3.10).</content>
internal sealed partial class RaftNode
{
    // No membership change is accepted until this index is applied.
    private LogIndex _pendingChange;
    private LogIndex _termBegan;
    private long _uncommittedBytes;

    private LogIndex Announcement => _options.Extensions ? Message.ExtensionsMark : default;

    private StepResult StepLeader(in Message message)
    {
        if (_progressTracker.Find(message.From) is not { } from)
            return StepResult.Ignored;

        switch (message.Type)
        {
            case MessageType.AppResp:
                return message.Reject ? OnRefused(from, message) : OnTaken(from, message.Index);
            case MessageType.HeartbeatResp:
                OnHeartbeatAnswer(from, message.Context.Span);
                return StepResult.Accepted;
            case MessageType.TransferLeader:
                return Transfer(from);
            default:
                return StepResult.Ignored;
        }
    }

    private StepResult Propose(in Message message, bool mine)
    {
        if (Role != RaftRole.Leader)
            return Forward(message, mine);

        if (!mine && _progressTracker.Find(message.From) is null)
            return StepResult.Ignored;

        ReadOnlySpan<Entry> entries = message.Entries.Span;
        long bytes = 0;
        foreach (ref readonly Entry entry in entries)
        {
            if (entry.Type > EntryType.ConfChange)
                return StepResult.Ignored;

            bytes += entry.Data.Length;
        }

        bool isOverLimit = _uncommittedBytes > 0 && bytes > 0 && _uncommittedBytes + bytes > _options.UncommittedBytesMax;
        if (isOverLimit || HoldsTooMuch || !TransferTarget.IsNone)
            return StepResult.Dropped;

        foreach (ref readonly Entry entry in entries)
            AppendProposal(entry);

        BroadcastAppend();
        return StepResult.Accepted;
    }

    private void AppendProposal(in Entry entry)
    {
        if (entry.Type == EntryType.ConfChange)
        {
            if (!TakesChanges)
            {
                // Only one change at a time (raft thesis 4.1): put an empty entry in its place.
                _log.Append(Term, EntryType.Normal, default);
                return;
            }

            _pendingChange = _log.Last.Next;
        }

        _log.Append(Term, entry.Type, entry.Data);
        _uncommittedBytes += entry.Data.Length;
    }

    private void BroadcastAppend()
    {
        for (int i = 0; i < _progressTracker.Count; i++)
        {
            if (_progressTracker[i].Id != Id)
                SendAppend(_progressTracker[i], evenIfEmpty: true);
        }
    }

    /// <summary>Sends a follower the next entries, up to one message's limit. An empty message still carries the commit index.</summary>
    private bool SendAppend(Progress to, bool evenIfEmpty)
    {
        if (to.IsPaused)
            return false;

        if (to.Next <= _log.Forgotten)
            return SendSnapshot(to);

        bool sent = false;
        long budget = _options.MessageBytesMax;
        do
        {
            ReadOnlyMemory<Entry> entries = default;
            long payload = 0;
            long bytes = 0;
            // With a full window, still send an empty message: the response shows whether those in flight were lost.
            if (to.State == ProgressState.Probe ? !to.AwaitsLargeProbe : !to.Inflights.IsFull)
                entries = _log.Slice(to.Next, budget, out payload, out bytes);

            if (entries.IsEmpty && (sent || !evenIfEmpty))
                return sent;

            SendAppend(to, entries, payload);
            sent = true;
            budget -= bytes;
            // A slice ends with its chunk. Send the rest of the message's budget in a second one.
        }
        while (budget > 0 && to.State == ProgressState.Replicate && !to.IsPaused && EndsChunk(to.Next));
        return true;
    }

    private bool EndsChunk(LogIndex next) => next <= _log.Last && next.Value % EntryChunks.Size == 0;

    private void SendAppend(Progress to, ReadOnlyMemory<Entry> entries, long payload)
    {
        var previous = new LogIndex(to.Next.Value - 1);
        Send(new Message
        {
            Type = MessageType.App,
            To = to.Id,
            Index = previous,
            LogTerm = _log.TermOrZero(previous),
            Entries = entries,
            Commit = _log.Committed,
            // The compact encoding lacks this field, but is never used for the first append of a term or a connection.
            RejectHint = Announcement,
        });
        to.Sent(entries.Length, payload);
        to.SentCommit = _log.Committed;
    }

    private bool SendSnapshot(Progress to)
    {
        if (!to.RecentActive)
        {
            // The follower is not responding, and a snapshot is large.
            return false;
        }

        to.BecomeSnapshot(_log.Applied);
        Send(new Message
        {
            Type = MessageType.Snap,
            To = to.Id,
            Snapshot = new Snapshot(_log.Applied, _log.TermOrZero(_log.Applied), _appliedConfiguration, default),
            RejectHint = Announcement,
        });
        return true;
    }

    /// <summary>Begins a heartbeat interval.</summary>
    private void Beat()
    {
        for (int i = 0; i < _progressTracker.Count; i++)
            _progressTracker[i].WasRetried = false;

        BroadcastHeartbeat();
    }

    private void BroadcastHeartbeat()
    {
        ReadOnlyMemory<byte> mark = _reads.Mark;
        LogIndex replicated = _options.Extensions ? ReplicatedToAll() : default;
        for (int i = 0; i < _progressTracker.Count; i++)
        {
            Progress to = _progressTracker[i];
            if (to.Id == Id)
                continue;

            // Do not exceed the follower's known match index: its log may differ after that.
            LogIndex commit = to.Match < _log.Committed ? to.Match : _log.Committed;
            Term term = _options.Extensions ? _log.TermOrZero(commit) : default;
            Send(new Message
            {
                Type = MessageType.Heartbeat,
                To = to.Id,
                Index = replicated,
                Commit = commit,
                LogTerm = term,
                Context = mark,
                RejectHint = Announcement,
            });
            to.SentCommit = commit;
        }
    }

    private StepResult OnTaken(Progress from, LogIndex index)
    {
        if (index > _log.Last)
            return StepResult.Ignored;

        from.RecentActive = true;
        // A response without progress still shows that a probed member's log agrees.
        if (!from.MaybeUpdate(index) && !(index == from.Match && from.State == ProgressState.Probe))
            return StepResult.Accepted;

        switch (from.State)
        {
            case ProgressState.Probe:
                from.BecomeReplicate();
                break;
            case ProgressState.Snapshot when from.Match >= _log.Forgotten || from.Match >= from.PendingSnapshot:
                // The follower has some snapshot, whatever its source, so continue with the log. If the log no longer reaches back that far,
                // the follower gets another snapshot.
                from.BecomeProbe();
                from.BecomeReplicate();
                break;
            case ProgressState.Replicate:
                from.Inflights.FreeThrough(index);
                break;
        }

        if (from.Match >= _log.Applied && from.InstallTimeouts == 0)
            from.EndCatchUp();

        if (!AdvanceCommit() && from.CanRaiseCommit(_log.Committed))
            SendAppend(from, evenIfEmpty: true);

        // The window may now have room for several messages.
        while (SendAppend(from, evenIfEmpty: false))
        {
        }

        if (from.Id == TransferTarget && from.Match == _log.Last)
            SendTimeoutNow(from.Id);

        return StepResult.Accepted;
    }

    private StepResult OnRefused(Progress from, in Message message)
    {
        from.RecentActive = true;
        LogIndex hint = message.RejectHint < _log.Last ? message.RejectHint : _log.Last;
        if (message.LogTerm > default(Term))
        {
            // The follower has this term at the hint, and lower terms before it. Where this log has higher terms, the two cannot agree.
            (hint, _) = _log.FindConflict(hint, message.LogTerm);
        }

        if (from.MaybeDecrease(message.Index, hint))
        {
            if (from.State == ProgressState.Replicate)
                from.BecomeProbe();

            SendAppend(from, evenIfEmpty: true);
        }

        return StepResult.Accepted;
    }

    private void OnHeartbeatAnswer(Progress from, ReadOnlySpan<byte> mark)
    {
        from.RecentActive = true;
        from.IdleTimeouts = 0;
        // Reads cause thousands of heartbeats a second. An append for each would flood a follower that is only slow.
        if (!from.WasRetried)
        {
            from.Release();
            if (from.Match < _log.Last || from.State == ProgressState.Probe)
                from.WasRetried = SendAppend(from, evenIfEmpty: true);
        }

        OnMark(from, mark);
    }

    private StepResult OnUnreachable(MemberId id)
    {
        if (Role != RaftRole.Leader || id == Id || _progressTracker.Find(id) is not { } member)
            return StepResult.Ignored;

        // At least one of the appends in flight was probably lost.
        if (member.State == ProgressState.Replicate)
            member.BecomeProbe();

        return StepResult.Accepted;
    }

    private StepResult OnSnapshotStatus(MemberId id, bool failed)
    {
        if (Role != RaftRole.Leader || _progressTracker.Find(id) is not { State: ProgressState.Snapshot } member)
            return StepResult.Ignored;

        member.EndSnapshot(failed);
        return StepResult.Accepted;
    }

    /// <summary>Commits what a majority has stored, if it is of this term (raft thesis 3.6.2), and informs the followers.</summary>
    /// <returns>Whether anything was committed.</returns>
    private bool AdvanceCommit()
    {
        LogIndex reached = _progressTracker.ReachedByMajority();
        LogIndex before = _log.Committed;
        if (reached <= before || _log.TermOrZero(reached) != Term)
            return false;

        _log.CommitTo(reached);
        LogIndex counted = before < _termBegan ? _termBegan : before;
        _uncommittedBytes -= _log.PayloadBetween(counted, reached);
        Invariant.Check(_uncommittedBytes >= 0, "only what was counted is committed");
        ReleasePostponedReads();
        BroadcastAppend();
        return true;
    }

    private StepResult Transfer(Progress target)
    {
        if (target.IsLearner || target.Id == TransferTarget)
            return StepResult.Ignored;

        if (target.Id == Id)
        {
            // This member is to remain leader: cancel any transfer in progress.
            bool isTakenBack = !TransferTarget.IsNone;
            TransferTarget = MemberId.None;
            return isTakenBack ? StepResult.Accepted : StepResult.Ignored;
        }

        // Allow one election timeout for the transfer, then give up.
        _electionElapsed = 0;
        TransferTarget = target.Id;
        if (target.Match == _log.Last)
        {
            SendTimeoutNow(target.Id);
        }
        else
        {
            SendAppend(target, evenIfEmpty: true);
        }

        return StepResult.Accepted;
    }

    private void SendTimeoutNow(MemberId to) => Send(new Message { Type = MessageType.TimeoutNow, To = to });

    private void TickLeader()
    {
        _heartbeatElapsed++;
        if (_electionElapsed >= _options.ElectionTicks)
        {
            _electionElapsed = 0;
            if (_options.CheckQuorum)
                CheckQuorum();

            EndIdleCatchUps();
            TransferTarget = MemberId.None;
        }

        if (Role == RaftRole.Leader && _heartbeatElapsed >= _options.HeartbeatTicks)
        {
            _heartbeatElapsed = 0;
            Beat();
        }
    }

    private void CheckQuorum()
    {
        if (!_progressTracker.MajorityIsActive())
            BecomeFollower(Term, MemberId.None);

        for (int i = 0; i < _progressTracker.Count; i++)
            _progressTracker[i].RecentActive = _progressTracker[i].Id == Id;
    }
}
