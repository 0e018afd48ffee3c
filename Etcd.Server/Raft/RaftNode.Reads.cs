using Etcd.Server.Primitives;
using Etcd.Server.Raft.Tracker;

namespace Etcd.Server.Raft;

/// <content>Linearizable reads (raft thesis 6.4). If the leader is deposed, its reads get no response: retry with another context.</content>
internal sealed partial class RaftNode
{
    private StepResult ReadIndex(in Message message, bool mine)
    {
        if (Role != RaftRole.Leader)
            return Forward(mine && LeaderHasExtensions ? message with { LogTerm = Term } : message, mine);

        if (!mine && _progressTracker.Find(message.From) is null)
            return StepResult.Ignored;

        MemberId from = mine ? Id : message.From;
        if (_reads.IsFull)
            return StepResult.Dropped;

        if (!HasCommittedInTerm)
        {
            // Until this term has a committed entry, the leader does not know what earlier leaders committed (raft thesis 6.4, step 1).
            _reads.Postpone(from, message.Context);
            return StepResult.Accepted;
        }

        var read = new Read(from, message.Context, _log.Committed);
        if (!mine && ConfirmsItself(message))
            Answer(read);
        else
            TakeRead(read);
        return StepResult.Accepted;
    }

    /// <summary>
    /// Whether the asking follower and this leader are a majority that was in this term after the read began, as a round of heartbeats would
    /// show. docs/internals/raft.md has the argument.
    /// </summary>
    private bool ConfirmsItself(in Message request) =>
        _options.Extensions && request.LogTerm == Term && _progressTracker.Voters == 3 && _progressTracker.IsVoter(request.From);

    private void TakeRead(in Read read)
    {
        if (_progressTracker.IsSoleVoter(Id))
        {
            Answer(read);
            return;
        }

        _reads.Add(read);
        _progressTracker.Find(Id)!.AcknowledgedMark = _reads.Newest;
        BroadcastHeartbeat();
    }

    private void OnMark(Progress from, ReadOnlySpan<byte> mark)
    {
        ulong number = _reads.Read(mark);
        if (number > from.AcknowledgedMark)
        {
            from.AcknowledgedMark = number;
            AnswerConfirmedReads();
        }
    }

    private void AnswerConfirmedReads()
    {
        ulong confirmed = _progressTracker.MarkOfMajority();
        while (_reads.TryTakeConfirmed(confirmed, out Read read))
            Answer(read);
    }

    private void ReleasePostponedReads()
    {
        while (_reads.TryTakePostponed(out Read read))
            TakeRead(read with { Index = _log.Committed });
    }

    private void Answer(in Read read)
    {
        if (read.From == Id)
        {
            _readStates.Add(new ReadState(read.Index, read.Context));
        }
        else
        {
            Send(new Message { Type = MessageType.ReadIndexResp, To = read.From, Index = read.Index, Context = read.Context });
        }
    }
}
