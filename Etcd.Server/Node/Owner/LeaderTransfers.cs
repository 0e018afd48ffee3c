using Etcd.Protocol.Errors;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>Leadership transfers that callers of this member wait for. Only for the thread inside <see cref="RaftOwner"/>.</summary>
internal sealed class LeaderTransfers(NodeDependencies dependencies)
{
    private readonly IRaft _raft = dependencies.Raft;
    private readonly List<LeaderTransfer> _transfers = [];

    public void Add(LeaderTransfer transfer) => _transfers.Add(transfer);

    /// <summary>Adds a transfer and asks the leader for it.</summary>
    public void Begin(LeaderTransfer transfer)
    {
        Add(transfer);
        // Also sent if the target already leads: that cancels an earlier transfer.
        _raft.Step(new Message { Type = MessageType.TransferLeader, From = transfer.Target });
        EndReached();
    }

    /// <summary>Completes the transfers that have succeeded or timed out.</summary>
    public void EndReached()
    {
        if (_transfers.Count == 0)
            return;

        long now = dependencies.Clock.GetTimestamp();
        foreach (LeaderTransfer transfer in _transfers)
            transfer.Error = _raft.Leader == transfer.Target ? null : EtcdErrors.TimeoutLeaderTransfer;

        List<LeaderTransfer> ended = _transfers.FindAll(t => t.Error is null || t.Deadline < now);
        _transfers.RemoveAll(ended.Contains);
        CompletionBatch.Post(dependencies.CompletionScheduler, ended);
    }

    public void Fail(EtcdError why)
    {
        _transfers.ForEach(t => t.Error = why);
        CompletionBatch.Post(dependencies.CompletionScheduler, _transfers);
        _transfers.Clear();
    }
}
