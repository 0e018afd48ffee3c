using Etcd.Server.Raft;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Mutations;

/// <summary>A follower that its leader refuses campaigns as in a leadership transfer, which the others do not check.</summary>
internal sealed class DeposeAlone : Mutation
{
    public override bool BreaksOnlyLiveness => true;

    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : WrappedRaft(inner)
    {
        public override StepResult Step(in Message message) =>
            message is { Type: MessageType.Unreachable, Reject: true } && message.From == Leader && LeaderHasExtensions
                ? Inner.Step(new Message { Type = MessageType.TimeoutNow, From = Leader, Term = Term })
                : Inner.Step(message);
    }
}
