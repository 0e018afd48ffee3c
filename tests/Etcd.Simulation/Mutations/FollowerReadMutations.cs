using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Mutations;

/// <summary>A bug in the reads that need no heartbeats, which only three voters with the extensions have.</summary>
internal abstract class FollowerReadMutation : Mutation
{
    public override SwarmOptions Adjust(SwarmOptions options) =>
        options with { Members = 3, EtcdShare = 0, Clients = 10, ThinkMsMax = 50, TransferRate = 0.6 };
}

/// <summary>
/// A leader or learner that loses the first messages of a later term. That is no bug, since the network may lose them too. But it rarely does, and
/// a read's majority matters only while a deposed leader still leads.
/// </summary>
internal abstract class LateToLearnRaft(RaftNode inner) : WrappedRaft(inner)
{
    private const int LostMax = 200;

    private int _lost;

    public sealed override StepResult Step(in Message message)
    {
        if (message.Term > Term && (Role == RaftRole.Leader || Configuration.Learners.Contains(Id)) && ++_lost % LostMax != 0)
            return StepResult.Ignored;
        return Receive(message);
    }

    protected abstract StepResult Receive(in Message message);
}

/// <summary>Reads ignore the term: a follower also asks the previous leader, which answers, and the follower believes it.</summary>
internal sealed class ReadIgnoreTerm : FollowerReadMutation
{
    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : LateToLearnRaft(inner)
    {
        private MemberId _current;
        private MemberId _previous;

        public override void Ready(Ready into)
        {
            Inner.Ready(into);
            if (!Leader.IsNone && Leader != _current)
                (_previous, _current) = (_current, Leader);
            if (!_previous.IsNone && _previous != Id)
                into.Messages.AddRange(into.Messages.FindAll(static m => m.Type == MessageType.ReadIndex).Select(request => request with { To = _previous }));
        }

        protected override StepResult Receive(in Message message) => Inner.Step(message.Type switch
        {
            MessageType.ReadIndex => message with { LogTerm = Term },
            MessageType.ReadIndexResp => message with { Term = Term },
            _ => message,
        });
    }
}

/// <summary>A leader takes itself and an asking learner for a majority.</summary>
internal sealed class ReadCountLearner : FollowerReadMutation
{
    public override SwarmOptions Adjust(SwarmOptions options) => base.Adjust(options) with { MembershipRate = 0.6, DamageRate = 0, DiskLossRate = 0 };

    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : LateToLearnRaft(inner)
    {
        private readonly List<Message> _answers = [];
        private (Term Term, LogIndex Last) _elected;

        public override bool HasReady => _answers.Count > 0 || Inner.HasReady;

        protected override StepResult Receive(in Message message)
        {
            // To answer before the term's first commit would be a second bug.
            if (Role == RaftRole.Leader && _elected.Term != Term)
                _elected = (Term, LastIndex);
            bool mayAnswer = Role == RaftRole.Leader && !(Committed < _elected.Last);
            if (message.Type != MessageType.ReadIndex || !mayAnswer || message.LogTerm != Term || !Configuration.Learners.Contains(message.From))
                return Inner.Step(message);

            _answers.Add(new Message { Type = MessageType.ReadIndexResp, From = Id, To = message.From, Term = Term, Index = Committed, Context = message.Context });
            return StepResult.Accepted;
        }

        public override void Ready(Ready into)
        {
            Inner.Ready(into);
            into.Messages.AddRange(_answers);
            _answers.Clear();
        }
    }
}

/// <summary>A follower serves every second round of reads from the response to the round before, whose request preceded them.</summary>
internal sealed class ReadReuseRequest : FollowerReadMutation
{
    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : WrappedRaft(inner)
    {
        private readonly List<ReadState> _reads = [];
        private LogIndex? _earlier;

        public override bool HasReady => _reads.Count > 0 || Inner.HasReady;

        public override StepResult Step(in Message message)
        {
            if (message.Type != MessageType.ReadIndex || message.From != Id || Role != RaftRole.Follower || _earlier is not { } index)
                return Inner.Step(message);

            _earlier = null;
            _reads.Add(new ReadState(index, message.Context));
            return StepResult.Accepted;
        }

        public override void Ready(Ready into)
        {
            Inner.Ready(into);
            if (into.ReadStates is [.., var last])
                _earlier = last.Index;
            into.ReadStates.AddRange(_reads);
            _reads.Clear();
        }
    }
}
