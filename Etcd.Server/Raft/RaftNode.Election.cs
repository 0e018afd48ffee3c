using Etcd.Server.Primitives;
using Etcd.Server.Raft.Quorum;
using Etcd.Server.Raft.Tracker;

namespace Etcd.Server.Raft;

/// <content>Elections (raft thesis 3.4, 3.6, 9.6).</content>
internal sealed partial class RaftNode
{
    /// <summary>Marks a vote request that the leader asked for and that ignores leases (raft thesis 4.2.3). Go members use the same mark.</summary>
    private static readonly ReadOnlyMemory<byte> CampaignTransfer = "CampaignTransfer"u8.ToArray();

    private enum CampaignKind
    {
        PreElection,
        Election,
        Transfer,
    }

    private bool IsPromotable => _progressTracker.IsVoter(Id) && !_log.IsInstalling;

    private void Hup()
    {
        if (_log.HasUnappliedConfChange())
        {
            // Committed changes that are not applied may alter who votes, so campaign once they are applied.
            _campaignWhenApplied = true;
        }
        else if (IsPromotable && !YieldsCampaign())
        {
            Campaign(_options.PreVote ? CampaignKind.PreElection : CampaignKind.Election);
        }
    }

    private void Campaign(CampaignKind kind)
    {
        if (_progressTracker.Count == 1)
        {
            // There is no other member to ask or to mislead: term, vote and the term's first entry become durable together, and nothing is
            // committed earlier.
            BecomeCandidate();
            BecomeLeader();
            return;
        }

        Term term;
        MessageType type;
        if (kind == CampaignKind.PreElection)
        {
            BecomePreCandidate();
            (term, type) = (Term.Next, MessageType.PreVote);
        }
        else
        {
            BecomeCandidate();
            (term, type) = (Term, MessageType.Vote);
        }

        for (int i = 0; i < _progressTracker.Count; i++)
        {
            Progress member = _progressTracker[i];
            if (member.IsLearner)
                continue;

            // This member's own vote counts once it is durable, like any other.
            Send(member.Id == Id
                ? new Message { Type = AnswerTo(type), To = Id, Term = term }
                : new Message
                {
                    Type = type,
                    To = member.Id,
                    Term = term,
                    Index = _log.Last,
                    LogTerm = _log.LastTerm,
                    Context = kind == CampaignKind.Transfer ? CampaignTransfer : default,
                });
        }
    }

    private static MessageType AnswerTo(MessageType vote) => vote == MessageType.Vote ? MessageType.VoteResp : MessageType.PreVoteResp;

    private StepResult AnswerVote(in Message message)
    {
        bool isPreVote = message.Type == MessageType.PreVote;
        bool isFree = _vote == message.From || (_vote.IsNone && Leader.IsNone) || (isPreVote && message.Term > Term);
        bool prevails = isPreVote && PrevailOver(message);
        // Learners vote too: this member may have become a voter without knowing it yet.
        bool isGranted = isFree && !prevails && _log.IsUpToDate(message.Index, message.LogTerm);
        // A granted pre-vote carries the requested term, not this member's.
        Term term = isGranted ? message.Term : Term;
        Send(new Message { Type = AnswerTo(message.Type), To = message.From, Term = term, Reject = !isGranted });
        if (isGranted && !isPreVote)
        {
            _electionElapsed = 0;
            _vote = message.From;
            // Give the candidate a full election timeout.
            _campaignWhenApplied = false;
        }

        return StepResult.Accepted;
    }

    private StepResult StepCandidate(in Message message)
    {
        if (message.Type.IsFromLeader())
        {
            BecomeFollower(message.Term, message.From);
            return StepFollower(message);
        }

        MessageType awaited = Role == RaftRole.PreCandidate ? MessageType.PreVoteResp : MessageType.VoteResp;
        bool isAnswer = message.Type == awaited
            && (Role == RaftRole.Candidate || message.Reject ? message.Term == Term : message.Term == Term.Next);
        if (!isAnswer || _progressTracker.Find(message.From) is not { } voter)
            return StepResult.Ignored;

        voter.Vote ??= !message.Reject;
        switch (_progressTracker.Tally())
        {
            case VoteResult.Won when Role == RaftRole.PreCandidate:
                Campaign(CampaignKind.Election);
                break;
            case VoteResult.Won:
                BecomeLeader();
                BroadcastAppend();
                break;
            case VoteResult.Pending when IsFastElectionSplit():
                Hup();
                break;
            case VoteResult.Lost:
                BecomeFollower(Term, MemberId.None);
                break;
        }

        return StepResult.Accepted;
    }

    private void BecomeFollower(Term term, MemberId leader)
    {
        Reset(term);
        Leader = leader;
        Role = RaftRole.Follower;
    }

    private void BecomePreCandidate()
    {
        Invariant.Check(Role != RaftRole.Leader, "a leader asks for no votes");
        // Term and vote do not change: this only asks.
        _progressTracker.ClearVotes();
        Leader = MemberId.None;
        Role = RaftRole.PreCandidate;
    }

    private void BecomeCandidate()
    {
        Invariant.Check(Role != RaftRole.Leader, "a leader asks for no votes");
        Reset(Term.Next);
        _vote = Id;
        Role = RaftRole.Candidate;
    }

    private void BecomeLeader()
    {
        Invariant.Check(Role == RaftRole.Candidate, "who leads was elected");
        Reset(Term);
        Leader = Id;
        Role = RaftRole.Leader;
        Progress me = _progressTracker.Find(Id)!;
        me.Reset(_log.Durable, _log.Last.Next);
        me.BecomeReplicate();
        me.RecentActive = true;
        // The uncommitted entries may include a membership change. Waiting for all of them is cheaper than looking.
        _pendingChange = _log.Last;
        _termBegan = _log.Last.Next;
        // Entries of earlier terms can be committed only together with one of this term (raft thesis 3.6.2).
        _log.Append(Term, EntryType.Normal, default);
    }

    private void Reset(Term term)
    {
        if (Term != term)
        {
            Invariant.Check(term > Term, "terms never fall");
            Term = term;
            _vote = MemberId.None;
        }

        Leader = MemberId.None;
        TransferTarget = MemberId.None;
        _electionElapsed = 0;
        _heartbeatElapsed = 0;
        _electionTimeout = _options.ElectionTicks + _options.Random(_options.ElectionTicks);
        _pendingChange = default;
        _uncommittedBytes = 0;
        _reads.Clear();
        _progressTracker.ClearVotes();
        for (int i = 0; i < _progressTracker.Count; i++)
            _progressTracker[i].Reset(default, _log.Last.Next);
    }
}
