using System.Runtime.InteropServices;
using Etcd.Server.Primitives;
using Etcd.Server.Raft.Tracker;

namespace Etcd.Server.Raft;

/// <summary>
/// Raft as in Ongaro's thesis, with etcd's choices: pre-vote, check-quorum, learners, one membership change at a time, reads confirmed by a
/// majority, and leader transfer. docs/internals/raft.md describes the contract.
/// </summary>
/// <remarks>
/// In the steady state, allocates nothing beyond an entry's slot in the log; <see cref="EntryChunks"/> explains why a message's entries need
/// no copy. The owner of a message must never change the bytes that it refers to, but can reuse the array of its entries when
/// <see cref="Step"/> returns.
/// </remarks>
internal sealed partial class RaftNode : IRaft
{
    private readonly RaftOptions _options;
    private readonly RaftLog _log;
    private readonly ProgressTracker _progressTracker;
    private readonly ReadConfirmation _reads = new();
    private readonly Queue<LogIndex> _changesToApply = new();
    private readonly List<Message> _messages = [];
    private readonly List<Message> _messagesAfterAppend = [];
    private readonly List<ReadState> _readStates = [];
    private MemberId _vote;
    private Term? _extendedTerm;
    private HardState _takenHardState;
    private ConfState _appliedConfiguration;
    private int _electionElapsed;
    private int _heartbeatElapsed;
    private int _electionTimeout;
    private bool _campaignWhenApplied;

    /// <summary>Starts as a follower from the recovered log.</summary>
    /// <param name="options">The member's id and settings.</param>
    /// <param name="recovered">The recovered log.</param>
    public RaftNode(RaftOptions options, RecoveredLog recovered)
    {
        Invariant.Check(!options.Id.IsNone, "a member has an id");
        Invariant.Check(options.HeartbeatTicks > 0, "a heartbeat's interval is at least one tick");
        Invariant.Check(options.ElectionTicks >= options.HeartbeatTicks, "heartbeats come before elections");
        Invariant.Check(options.InflightMessagesMax > 0, "at least one append may be under way");
        Id = options.Id;
        _options = options;
        _log = new RaftLog(recovered);
        _progressTracker = new ProgressTracker(options);
        _progressTracker.Restore(recovered.Configuration, _log.Last.Next);
        _appliedConfiguration = _progressTracker.Configuration;
        _takenHardState = recovered.HardState with { Commit = _log.Committed };
        Term = recovered.HardState.Term;
        _vote = recovered.HardState.Vote;
        if (_log.LastTerm > Term)
        {
            // The last entries became durable but their hard state did not, so this member has not answered anyone in that term.
            Term = _log.LastTerm;
            _vote = default;
        }

        BecomeFollower(Term, MemberId.None);
    }

    /// <inheritdoc/>
    public MemberId Id { get; }

    /// <inheritdoc/>
    public Term Term { get; private set; }

    /// <inheritdoc/>
    public MemberId Leader { get; private set; }

    /// <inheritdoc/>
    public bool LeaderHasExtensions => _options.Extensions && (Role == RaftRole.Leader || _extendedTerm == Term);

    /// <inheritdoc/>
    public RaftRole Role { get; private set; }

    /// <inheritdoc/>
    public LogIndex Committed => _log.Committed;

    /// <inheritdoc/>
    public LogIndex Applied => _log.Applied;

    /// <inheritdoc/>
    public LogIndex LastIndex => _log.Last;

    /// <inheritdoc/>
    public LogIndex DurableIndex => _log.Durable;

    /// <inheritdoc/>
    public LogIndex? LocalReadIndex =>
        Role == RaftRole.Leader && _progressTracker.IsSoleVoter(Id) && HasCommittedInTerm ? _log.Committed : null;

    /// <inheritdoc/>
    public ConfState Configuration => _progressTracker.Configuration;

    /// <inheritdoc/>
    public LogIndex ForgottenIndex => _log.Forgotten;

    /// <inheritdoc/>
    public MemberId TransferTarget { get; private set; }

    /// <inheritdoc/>
    public bool TakesChanges => Role == RaftRole.Leader && !(_pendingChange > _log.Applied);

    /// <inheritdoc/>
    public bool AwaitsChange => _campaignWhenApplied && Leader.IsNone;

    /// <inheritdoc/>
    public bool HasReady =>
        _messages.Count > 0 || _messagesAfterAppend.Count > 0 || _readStates.Count > 0
        || _log.HasAppends || _log.HasCommitted || MustSyncState;

    private HardState HardState => new(Term, _vote, _log.Committed);

    private bool MustSyncState => _takenHardState.Term != Term || _takenHardState.Vote != _vote;

    private bool HoldsTooMuch => _options.UnappliedBytesMax > 0 && _log.UnappliedBytes >= _options.UnappliedBytesMax;

    private bool HasCommittedInTerm => _log.TermOrZero(_log.Committed) == Term;

    /// <inheritdoc/>
    public void CopyProgress(List<MemberProgress> into)
    {
        into.Clear();
        for (int i = 0; Role == RaftRole.Leader && i < _progressTracker.Count; i++)
            into.Add(_progressTracker[i].ToMemberProgress());
    }

    /// <inheritdoc/>
    public void Ready(Ready into)
    {
        into.Clear();
        _log.TakeAppends(into);
        _log.TakeCommitted(into.CommittedEntries);
        _options.Terms?.Add(CollectionsMarshal.AsSpan(into.CommittedEntries));
        bool changesMembers = false;
        foreach (Entry entry in into.CommittedEntries)
        {
            if (RaftLog.IsConfChange(entry.Type))
            {
                _changesToApply.Enqueue(entry.Index);
                changesMembers = true;
            }
        }

        bool append = into.Entries.Count > 0 || into.Snapshot is not null;
        into.MustSync = append || MustSyncState || (changesMembers && _takenHardState.Commit != _log.Committed);
        // If only the commit index changed, write it with the next entries: a restart can find it again. A commit that changes who votes is
        // different: without it, a restarted last member might ask a removed one for its vote.
        if (into.MustSync && _takenHardState != HardState)
        {
            into.HardState = HardState;
            _takenHardState = HardState;
        }

        Move(_messages, into.Messages);
        Move(_messagesAfterAppend, into.MessagesAfterAppend);
        Move(_readStates, into.ReadStates);
    }

    /// <inheritdoc/>
    public void OnAppended(LogIndex index, Term term)
    {
        if (_log.OnAppended(index, term) && Role == RaftRole.Leader && _progressTracker.Find(Id) is { } me)
        {
            // The leader's own log counts only as far as it is durable, like any other.
            me.MaybeUpdate(_log.Durable);
            AdvanceCommit();
        }
    }

    /// <inheritdoc/>
    public void OnApplied(LogIndex index)
    {
        _log.OnApplied(index);
        TrimLog();
        _appliedConfiguration = _progressTracker.Configuration;
        while (_changesToApply.TryPeek(out LogIndex change) && change <= index)
            _changesToApply.Dequeue();

        if (_campaignWhenApplied && !_log.HasUnappliedConfChange())
        {
            _campaignWhenApplied = false;
            if (Role == RaftRole.Follower && Leader.IsNone)
                Hup();
        }
    }

    /// <inheritdoc/>
    public void Forget(LogIndex index) => _log.Forget(index);

    /// <inheritdoc/>
    public ReadOnlySpan<Entry> EntriesFrom(LogIndex from) => _log.Slice(from, _options.MessageBytesMax, out _, out _).Span;

    /// <inheritdoc/>
    public void Tick()
    {
        _electionElapsed++;
        TrimLog();
        TickFastElection();
        if (Role == RaftRole.Leader)
        {
            TickLeader();
        }
        else if (_electionElapsed >= _electionTimeout && IsPromotable)
        {
            _electionElapsed = 0;
            // The leader is silent. Forget it even if no election can start yet, so that other candidates are not refused because of it.
            Leader = MemberId.None;
            Hup();
        }
    }

    /// <inheritdoc/>
    public StepResult Step(in Message message)
    {
        if ((!message.To.IsNone && message.To != Id) || MessageRules.IsImplausible(message, Id, Term))
            return StepResult.Ignored;

        if (message.Type.HasNoTerm())
            return StepWithoutTerm(message);

        if (IsFromUnknownMember(message) || (message.Type.IsFromLeader() && !(message.Term < Term) && !FitsHistory(message)))
            return StepResult.Ignored;

        if (message.Term > Term)
        {
            if (!EnterTermOf(message))
                return StepResult.Ignored;
        }
        else if (message.Term < Term && message.Term != default)
        {
            return StepOlder(message);
        }

        return message.Type is MessageType.Vote or MessageType.PreVote
            ? AnswerVote(message)
            : Role switch
            {
                RaftRole.Leader => StepLeader(message),
                RaftRole.Follower => StepFollower(message),
                _ => StepCandidate(message),
            };
    }

    private static void Move<T>(List<T> from, List<T> into)
    {
        into.AddRange(from);
        from.Clear();
    }

    /// <summary>
    /// Whether this is a response from outside the configuration. Requests go only to members, so such a response does not count.
    /// </summary>
    private bool IsFromUnknownMember(in Message message) =>
        message.Type.IsResponse() && message.From != Id && _progressTracker.Find(message.From) is null;

    private StepResult StepWithoutTerm(in Message message)
    {
        bool mine = message.From.IsNone || message.From == Id;
        switch (message.Type)
        {
            case MessageType.Prop:
                return Propose(message, mine);
            case MessageType.ReadIndex:
                return ReadIndex(message, mine);
            case MessageType.Unreachable:
                return message.Reject ? OnRefusedBy(message.From) : OnUnreachable(message.From);
            case MessageType.SnapStatus:
                return OnSnapshotStatus(message.From, message.Reject);
            case MessageType.Hup when mine && Role != RaftRole.Leader:
                Hup();
                return StepResult.Accepted;
            case MessageType.Beat when mine && Role == RaftRole.Leader:
                Beat();
                return StepResult.Accepted;
            case MessageType.CheckQuorum when mine && Role == RaftRole.Leader:
                CheckQuorum();
                return StepResult.Accepted;
            default:
                return StepResult.Ignored;
        }
    }

    /// <summary>Handles the higher term of a message. It ends this member's term, except in cases where it cannot be trusted.</summary>
    /// <returns>False if the message must be ignored.</returns>
    private bool EnterTermOf(in Message message)
    {
        bool campaign = message.Type is MessageType.Vote or MessageType.PreVote;
        bool inLease = _options.CheckQuorum && !Leader.IsNone && _electionElapsed < _options.ElectionTicks;
        if (campaign && inLease && !message.Context.Span.SequenceEqual(CampaignTransfer.Span))
        {
            // A member that was removed or cut off cannot depose a leader that others still hear (raft thesis 4.2.3).
            return false;
        }

        // The term of a pre-vote has not begun. Even if the pre-vote is granted, it begins only with the election (raft thesis 9.6).
        bool notBegun = message.Type == MessageType.PreVote || (message.Type == MessageType.PreVoteResp && !message.Reject);
        if (!notBegun)
            BecomeFollower(message.Term, message.Type.IsFromLeader() ? message.From : MemberId.None);

        return true;
    }

    /// <summary>Handles a message of an earlier term. Answers only if the sender would not learn the current term otherwise.</summary>
    private StepResult StepOlder(in Message message)
    {
        if (message.Type is MessageType.Heartbeat or MessageType.App && (_options.CheckQuorum || _options.PreVote))
        {
            // With leases, this member cannot spread its term by asking for votes. The term in this response does it, so that a member that was
            // cut off and is ahead can rejoin.
            Send(new Message { Type = MessageType.AppResp, To = message.From });
        }
        else if (message.Type == MessageType.PreVote)
        {
            Send(new Message { Type = MessageType.PreVoteResp, To = message.From, Term = Term, Reject = true });
        }

        return StepResult.Ignored;
    }

    /// <summary>
    /// The only place that decides when a message may be sent. Responses to votes and appends state that something is durable here, so they
    /// wait until it is (raft thesis 3.8). All others may go immediately, above all a leader's appends (10.2.1).
    /// </summary>
    private void Send(in Message message)
    {
        Term term = message.Term == default ? Term : message.Term;
        Message whole = message with { From = Id, Term = term };
        // Ask for votes only once this member's own term and vote are durable. Otherwise it might win with the other votes, forget that in a
        // crash, win the same term again, and put different entries at the same indexes.
        if (message.Type is MessageType.AppResp or MessageType.Vote or MessageType.VoteResp or MessageType.PreVoteResp)
        {
            _messagesAfterAppend.Add(whole);
        }
        else
        {
            Invariant.Check(message.To != Id, "only votes are sent to this member itself");
            _messages.Add(whole);
        }
    }
}
