using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Checkers;

namespace Etcd.Simulation.Members;

/// <summary>Wraps a member's log to observe what is written and when it becomes durable, and to let disk faults block it.</summary>
internal sealed class ObservedLogStore(MemberId member, ILogStore inner, ConsensusChecker checker, Action<BlockingCall> block) : ILogStore
{
    public void Append(HardState? hardState, ReadOnlySpan<Entry> entries)
    {
        block(BlockingCall.Write);
        // Observe before the write: if the power fails during it, the entries may still be on the disk.
        checker.OnAppend(member, hardState, entries);
        inner.Append(hardState, entries);
    }

    public void SaveSnapshot(Snapshot snapshot)
    {
        block(BlockingCall.Write);
        block(BlockingCall.Sync);
        checker.OnSnapshotSaved(member, snapshot.Index, snapshot.Term);
        inner.SaveSnapshot(snapshot);
        checker.OnSynced(member);
    }

    public void Sync()
    {
        block(BlockingCall.Sync);
        inner.Sync();
        checker.OnSynced(member);
    }

    /// <summary>Preallocating files helps real disks; on a simulated one it only costs time.</summary>
    public bool PrepareAhead() => false;
}
