using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <content>Follower: receives entries, heartbeats and snapshots, and forwards proposals (raft thesis 3.5, 5).</content>
internal sealed partial class RaftNode
{
    private StepResult StepFollower(in Message message)
    {
        if (message.Type.IsFromLeader())
        {
            _electionElapsed = 0;
            Leader = message.From;
            if (message.RejectHint == Message.ExtensionsMark)
                _extendedTerm = Term;
        }

        switch (message.Type)
        {
            case MessageType.App:
                return AppendEntries(message);
            case MessageType.Heartbeat:
                _log.CommitTo(message.Commit);
                _reportedReplicated = LeaderHasExtensions ? message.Index : default;
                Send(new Message { Type = MessageType.HeartbeatResp, To = message.From, Context = message.Context });
                return StepResult.Accepted;
            case MessageType.Snap:
                return TakeSnapshot(message.From, message.Snapshot!);
            case MessageType.TransferLeader when Leader != MemberId.None && Leader != message.From:
                _messages.Add(message with { To = Leader, Term = Term });
                return StepResult.Accepted;
            case MessageType.TimeoutNow when Leader.IsNone || Leader == message.From:
                return OnTimeoutNow();
            case MessageType.ReadIndexResp:
                _readStates.Add(new ReadState(message.Index, message.Context));
                return StepResult.Accepted;
            default:
                return StepResult.Ignored;
        }
    }

    /// <summary>Forwards a message to the leader, but only once: not if it came from a member that takes this one for the leader.</summary>
    private StepResult Forward(in Message message, bool mine)
    {
        if (Role != RaftRole.Follower || Leader.IsNone || Leader == message.From)
            return StepResult.Dropped;

        _messages.Add(message with
        {
            From = mine ? Id : message.From,
            To = Leader,
            Term = default,
            Entries = message.Entries.ToArray(),
        });
        return StepResult.Accepted;
    }

    private StepResult AppendEntries(in Message message)
    {
        if (message.Index < _log.Committed)
        {
            Send(new Message { Type = MessageType.AppResp, To = message.From, Index = _log.Committed });
            return StepResult.Accepted;
        }

        if (!message.Entries.IsEmpty && HoldsTooMuch)
        {
            // Treat the message as lost. After a refusal, the leader would resend immediately; this way it retries with the next heartbeat.
            return StepResult.Dropped;
        }

        if (_log.TryAppend(message.Index, message.LogTerm, message.Entries.Span))
        {
            LogIndex last = message.Index + (ulong)message.Entries.Length;
            LogIndex committed = _log.Committed;
            // After the message's last entry, this log may still differ from the leader's.
            _log.CommitTo(message.Commit < last ? message.Commit : last);
            // A message that only advances the commit index needs no response. A leader that wanted one sends it again after a
            // heartbeat, and that message no longer advances the index.
            if (!message.Entries.IsEmpty || _log.Committed == committed)
                Send(new Message { Type = MessageType.AppResp, To = message.From, Index = last });

            return StepResult.Accepted;
        }

        LogIndex end = message.Index < _log.Last ? message.Index : _log.Last;
        (LogIndex hint, Term hintTerm) = _log.FindConflict(end, message.LogTerm);
        Send(new Message
        {
            Type = MessageType.AppResp,
            To = message.From,
            Index = message.Index,
            Reject = true,
            RejectHint = hint,
            LogTerm = hintTerm,
        });
        return StepResult.Accepted;
    }

    private StepResult TakeSnapshot(MemberId from, Snapshot snapshot)
    {
        ConfState configuration = snapshot.Configuration;
        bool isMember = configuration.Voters.Contains(Id) || configuration.Learners.Contains(Id);
        if (snapshot.Index > _log.Committed && isMember)
        {
            if (_log.Matches(snapshot.Index, snapshot.Term))
            {
                // The log already contains the snapshot's entries, so only commit them.
                _log.CommitTo(snapshot.Index);
            }
            else
            {
                _log.Restore(snapshot);
                _options.Terms?.AddSnapshot(snapshot);
                _progressTracker.Restore(configuration, _log.Last.Next);
            }
        }

        Send(new Message { Type = MessageType.AppResp, To = from, Index = _log.Committed });
        return StepResult.Accepted;
    }

    private StepResult OnTimeoutNow()
    {
        if (!IsPromotable || _log.HasUnappliedConfChange())
            return StepResult.Ignored;

        // The leader asked for this, so skip the pre-vote.
        Campaign(CampaignKind.Transfer);
        return StepResult.Accepted;
    }
}
