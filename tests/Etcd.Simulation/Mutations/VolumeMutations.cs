using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle;
using Etcd.Server.Peers;
using Etcd.Server.Raft;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Volumes;
using Etcd.TestKit.Disk;

namespace Etcd.Simulation.Mutations;

/// <summary>A bug that only <see cref="VolumePhase"/> can find. This base class changes nothing.</summary>
internal class VolumeMutation : Mutation
{
    public virtual bool ComparesTerms => true;

    public virtual LifecycleDecision Decide(ServerOptions flags, LifecycleFacts lifecycleFacts) => LifecycleRules.Decide(flags, lifecycleFacts);

    public virtual SenderProcess CheckProcess(string sender, string connected, string? responding) => PeerAdmission.CheckProcess(sender, connected, responding);

    public virtual bool ProvesCopy(bool isProven, long refusedFor) => isProven;

    public virtual void BeforeStart(SimDisk disk)
    {
    }

    public virtual void OnArchived(HostProcess writer, string name)
    {
    }

    /// <summary>Whether a process sees an object of the archive.</summary>
    public virtual bool Lists(HostProcess reader, string name) => true;

    /// <summary>Changes a message after the checker has seen it.</summary>
    public virtual Message Receive(IRaft raft, Message message) => message;
}

/// <summary>A restart clears one kind of proof against the member's data.</summary>
internal sealed class ForgetProof(HistoryFault fault) : VolumeMutation
{
    public override void BeforeStart(SimDisk disk)
    {
        if (disk.Unreadable is null && new StartRecords(disk, Host.MemberDirectory, syncs: true) is var records && records.HistoryVerdict?.Fault == fault)
            records.ClearVerdict();
    }
}

/// <summary>A follower overlooks that a heartbeat commits an entry that it has lost.</summary>
internal sealed class OverlookRollback : VolumeMutation
{
    public override Message Receive(IRaft raft, Message message) =>
        message.Type == MessageType.Heartbeat && message.Commit > raft.LastIndex ? message with { Commit = default, LogTerm = default } : message;
}

/// <summary>A follower reads a heartbeat's commit index as one too high, and so misses an entry that never existed.</summary>
internal sealed class RejectHealthyData : VolumeMutation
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
    public override LifecycleDecision Decide(ServerOptions flags, LifecycleFacts lifecycleFacts) => base.Decide(flags, lifecycleFacts is OpenedDataFacts open ? open with { PeerUrlChange = null } : lifecycleFacts);
}

/// <summary>A member does not compare its history with peers that refuse it, or that its data does not know.</summary>
internal sealed class IgnoreUnknownPeers : VolumeMutation
{
    public override LifecycleDecision Decide(ServerOptions flags, LifecycleFacts lifecycleFacts) => base.Decide(flags, lifecycleFacts is OpenedDataFacts open ? open with { Peers = [] } : lifecycleFacts);
}

/// <summary>A member takes itself for a copy if a peer still receives from its last process after 15 s.</summary>
internal sealed class TimeAsProof : VolumeMutation
{
    public override SenderProcess CheckProcess(string sender, string connected, string? responding) => SenderProcess.Unknown;

    public override bool ProvesCopy(bool isProven, long refusedFor) => refusedFor > 15 * Scheduler.Second;
}

/// <summary>Files that the member cannot read pass for missing.</summary>
internal sealed class UnreadableAsEmpty : VolumeMutation
{
    public override void BeforeStart(SimDisk disk) => disk.HidesUnreadable = true;
}
