using Etcd.Server.Primitives;
using Etcd.Server.Raft.Tracker;

namespace Etcd.Server.Raft;

/// <content>
/// Fast election (docs/internals/raft.md): a follower whose leader refuses connections starts a pre-vote immediately. The other followers do so at the
/// same moment, so rank breaks the tie that random timeouts otherwise avoid. The rules for real votes are unchanged.
/// </content>
internal sealed partial class RaftNode
{
    private MemberId _suspect;
    private int _fastElectionTicksLeft;

    private bool InFastElection => _fastElectionTicksLeft > 0 && Leader.IsNone;

    private bool IsFastPreCandidate => InFastElection && Role == RaftRole.PreCandidate;

    private StepResult OnRefusedBy(MemberId member)
    {
        // Pre-vote and check-quorum make a mistake harmless. An etcd leader renews leases without a quorum, so it gets its full timeout.
        bool isSafe = _options.PreVote && _options.CheckQuorum && LeaderHasExtensions;
        if (!isSafe || Role != RaftRole.Follower || member != Leader || !_progressTracker.IsVoter(Id))
            return StepResult.Ignored;

        (_suspect, _fastElectionTicksLeft) = (member, _options.ElectionTicks);
        Leader = MemberId.None;
        Hup();
        return StepResult.Accepted;
    }

    private void TickFastElection()
    {
        _fastElectionTicksLeft = InFastElection ? _fastElectionTicksLeft - 1 : 0;
        for (int i = 0; IsFastPreCandidate && i < _progressTracker.Count; i++)
            RepeatPreVote(_progressTracker[i]);
    }

    /// <summary>
    /// Breaks the tie between two pre-candidates: the one with the better log continues, or else the one with the lower ID.
    /// </summary>
    /// <returns>Whether this member continues, and so must reject the pre-vote.</returns>
    private bool PrevailOver(in Message preVote)
    {
        if (!IsFastPreCandidate || preVote.Term != Term.Next || _progressTracker.Find(preVote.From) is not { } rival)
            return false;

        bool isTie = preVote.Index == _log.Last && preVote.LogTerm == _log.LastTerm;
        if (isTie ? rival.Id.Value < Id.Value : _log.IsUpToDate(preVote.Index, preVote.LogTerm))
        {
            // Not BecomeFollower: the election timeout keeps running, in case the rival fails.
            Role = RaftRole.Follower;
            return false;
        }

        // The rival has ignored the first request if it still trusted the leader then.
        RepeatPreVote(rival);
        return true;
    }

    private void RepeatPreVote(Progress member)
    {
        if (member is { IsLearner: false, Vote: null } && member.Id != Id)
            Send(new Message { Type = MessageType.PreVote, To = member.Id, Term = Term.Next, Index = _log.Last, LogTerm = _log.LastTerm });
    }

    /// <summary>Whether an undecided election hinges on the lost leader's vote. Then no rival has a majority either.</summary>
    private bool IsFastElectionSplit()
    {
        // One of two voters is a candidate only if the other is back, and will vote.
        bool isSplit = InFastElection && Role == RaftRole.Candidate && _progressTracker.Voters > 2;
        for (int i = 0; isSplit && i < _progressTracker.Count; i++)
            isSplit = _progressTracker[i] is not { IsLearner: false, Vote: null } || _progressTracker[i].Id == _suspect;

        return isSplit;
    }
}
