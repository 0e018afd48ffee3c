using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Mutations;

/// <summary>A member proposes its clients' requests only while its log is idle, which a slow disk under load never is.</summary>
internal sealed class ProposeWhenIdle : Mutation
{
    public override bool BreaksOnlyLiveness => true;

    // With the extensions, a follower's proposals bypass its raft core.
    public override SwarmOptions Adjust(SwarmOptions options) => options with { EtcdShare = 1 };

    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : WrappedRaft(inner)
    {
        private LogIndex _durable = inner.LastIndex;

        public override StepResult Step(in Message message) =>
            message.Type == MessageType.Prop && (message.From == Id || message.From.IsNone) && _durable < LastIndex
                ? StepResult.Dropped
                : Inner.Step(message);

        public override void OnAppended(LogIndex index, Term term)
        {
            _durable = index;
            Inner.OnAppended(index, term);
        }
    }
}

/// <summary>A leader never hands over, however sick it is.</summary>
internal sealed class KeepLeading : Mutation
{
    public override bool BreaksOnlyLiveness => true;

    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : WrappedRaft(inner)
    {
        public override StepResult Step(in Message message) =>
            message.Type == MessageType.TransferLeader ? StepResult.Ignored : Inner.Step(message);
    }
}

/// <summary>A leader trims its log while it sends a snapshot, so that the receiver needs another one.</summary>
internal sealed class TrimDuringSnapshot : Mutation
{
    public override bool BreaksOnlyLiveness => true;

    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : WrappedRaft(inner)
    {
        private const ulong RetainedEntries = 50;

        private readonly List<MemberProgress> _progress = [];

        public override void OnApplied(LogIndex index)
        {
            Inner.OnApplied(index);
            Inner.CopyProgress(_progress);
            if (index.Value > ForgottenIndex.Value + RetainedEntries && _progress.Exists(static p => p.State == ProgressState.Snapshot))
                Inner.Forget(new LogIndex(index.Value - RetainedEntries));
        }
    }
}
