using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Mutations;

/// <summary>A deposed leader passes a bound proposal on like a plain one, although its origin will repeat it.</summary>
internal sealed class ForwardBound : Mutation
{
    public override Message Receive(SimMemberProcess simMemberProcess, Message message) =>
        message.Type == MessageType.BoundProp && message.LogTerm != simMemberProcess.Raft.Term ? message with { Type = MessageType.Prop } : message;
}

/// <summary>A member forwards writes as etcd does, so those that are lost with a leader time out.</summary>
internal sealed class NeverRepeat : Mutation
{
    public override bool BreaksOnlyLiveness => true;

    public override SwarmOptions Adjust(SwarmOptions options) => options with { RetryingClients = 0 };

    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : WrappedRaft(inner)
    {
        public override bool LeaderHasExtensions => false;
    }
}

/// <summary>A new leader does not look for duplicates among the unapplied entries of earlier leaders.</summary>
internal sealed class OverlookInherited : Mutation
{
    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : WrappedRaft(inner)
    {
        public override ReadOnlySpan<Entry> EntriesFrom(LogIndex from)
        {
            while (Inner.EntriesFrom(from) is [var first, ..] && first.Term != Term)
                from = from.Next;

            return Inner.EntriesFrom(from);
        }
    }
}
