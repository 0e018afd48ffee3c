using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Raft;
using Etcd.Simulation.Volumes;
using Etcd.TestKit.Disk;

namespace Etcd.Simulation.Mutations;

/// <summary>A bug that only <see cref="VolumePhase"/> can find. This base class changes nothing.</summary>
internal class VolumeMutation : Mutation
{
    public virtual bool ComparesTerms => true;

    public virtual bool ChecksForCopy => true;

    public virtual void BeforeStart(SimDisk disk)
    {
    }

    /// <summary>Changes a message after the checker has seen it.</summary>
    public virtual Message Receive(IRaft raft, Message message) => message;
}

/// <summary>A restart clears the proof against the member's data.</summary>
internal sealed class ForgetProof : VolumeMutation
{
    public override void BeforeStart(SimDisk disk)
    {
        if (disk.Unreadable is null)
            new FirstStarts(disk, Host.MemberDirectory, syncs: true).Acquit();
    }
}

/// <summary>A follower overlooks that a heartbeat commits an entry that it has lost.</summary>
internal sealed class OverlookRollback : VolumeMutation
{
    public override Message Receive(IRaft raft, Message message) =>
        message.Type == MessageType.Heartbeat && message.Commit > raft.LastIndex ? message with { Commit = default, LogTerm = default } : message;
}

/// <summary>A follower reads a heartbeat's commit index as one too high, and so misses an entry that never existed.</summary>
internal sealed class CondemnHealthy : VolumeMutation
{
    public override Message Receive(IRaft raft, Message message) =>
        message.Type == MessageType.Heartbeat && message.Commit == raft.LastIndex ? message with { Commit = message.Commit.Next } : message;
}

/// <summary>Members admit peers without comparing their committed terms.</summary>
internal sealed class AdmitAnyHistory : VolumeMutation
{
    public override bool ComparesTerms => false;
}

/// <summary>A member starts without comparing its flags with its data.</summary>
internal sealed class StartCopy : VolumeMutation
{
    public override bool ChecksForCopy => false;
}

/// <summary>Files that the member cannot read pass for missing.</summary>
internal sealed class UnreadableAsEmpty : VolumeMutation
{
    public override void BeforeStart(SimDisk disk) => disk.HidesUnreadable = true;
}
