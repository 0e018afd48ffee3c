using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Apply;
using Etcd.Server.Auth;
using Etcd.Server.Node;
using Etcd.Server.Raft;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Mutations;

/// <summary>Injects one bug into a correct member by wrapping its parts. The checkers must find it. This base class changes nothing.</summary>
internal class Mutation
{
    public static Mutation None { get; } = new();

    /// <summary>Whether a member without data starts at once, as if it had never had any.</summary>
    public virtual bool ForgetsLosses => false;

    /// <summary>Whether only seeds with a lasting fault can find it.</summary>
    public virtual bool BreaksOnlyLiveness => false;

    /// <summary>Changes the options of a run, so that it fails for this bug and for no side effect of the wrapper.</summary>
    public virtual SwarmOptions Adjust(SwarmOptions options) => options;

    /// <summary>Wraps the raft core.</summary>
    public virtual IRaft Wrap(Machine machine, RaftNode raft) => raft;

    /// <summary>Wraps the log.</summary>
    public virtual ILogStore Wrap(Machine machine, ILogStore log) => log;

    /// <summary>Wraps the state machine.</summary>
    public virtual IStateMachine Wrap(Machine machine, IStateMachine state, AuthStore auth) => state;

    /// <summary>Changes a message that a member receives.</summary>
    public virtual Message Receive(SimMemberProcess simMemberProcess, Message message) => message;

    /// <summary>Changes the responses of a watch stream on their way to the client.</summary>
    /// <param name="responses">The responses that wait for the client, first one first.</param>
    public virtual void Send(List<WatchResponse> responses)
    {
    }
}
