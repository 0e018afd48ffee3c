using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Mutations;

/// <summary>A leader confirms every second batch of renewals with the round before, which began before these renewals arrived.</summary>
internal sealed class RenewWithEarlierRound : Mutation
{
    // Without other clients, only the rule for leases can find it.
    public override SwarmOptions Adjust(SwarmOptions options) => new()
    {
        FaultSeconds = options.FaultSeconds,
        Clients = 0,
        LeaseHolders = 3,
        PauseRate = 0.5,
        PauseMsMax = 6000,
    };

    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : LateToLearnRaft(inner)
    {
        private readonly List<ReadState> _reads = [];
        private LogIndex? _earlier;

        public override bool HasReady => _reads.Count > 0 || Inner.HasReady;

        public override void Ready(Ready into)
        {
            Inner.Ready(into);
            if (into.ReadStates is [.., var last])
                _earlier = last.Index;
            into.ReadStates.AddRange(_reads);
            _reads.Clear();
        }

        protected override StepResult Receive(in Message message)
        {
            if (message.Type != MessageType.ReadIndex || message.From != Id || Role != RaftRole.Leader || _earlier is not { } index)
                return Inner.Step(message);

            _earlier = null;
            _reads.Add(new ReadState(index, message.Context));
            return StepResult.Accepted;
        }
    }
}
