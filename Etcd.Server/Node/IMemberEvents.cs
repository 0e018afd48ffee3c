using Etcd.Protocol.Errors;
using Etcd.Server.Apply;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node;

/// <summary>
/// Events that a node, its state machine and its store report to their member. Handlers must return soon; any thread calls them
/// unless noted.
/// </summary>
internal interface IMemberEvents : IStateEvents
{
    /// <summary>Ignores all events.</summary>
    static new IMemberEvents None { get; } = new Silence();

    /// <summary><see cref="MemberNode.RunLogOnce"/> has something to do.</summary>
    void OnLogWork()
    {
    }

    /// <summary><see cref="MemberNode.RunApplyOnce"/> has something to do.</summary>
    void OnApplyWork()
    {
    }

    /// <summary>The log is durable up to here, and other members may rely on it. Log thread; not called for each entry.</summary>
    /// <param name="index">The last durable entry.</param>
    void OnLogDurable(LogIndex index)
    {
    }

    /// <summary>A received snapshot is about to replace the log. Log thread, which may block here.</summary>
    void BeforeSnapshotRecord()
    {
    }

    /// <summary>A received snapshot waits because the disk is full. Log thread.</summary>
    void OnSnapshotDiskFull()
    {
    }

    /// <summary>This member's quota is exhausted, and it is about to raise its alarm.</summary>
    void OnQuotaExceeded()
    {
    }

    /// <summary>Revoking an expired lease failed; it will be retried.</summary>
    void OnRevokeFailed(LeaseId lease, EtcdError error)
    {
    }

    /// <summary>The leader's snapshot is about to replace the state. Apply thread.</summary>
    /// <param name="snapshot">The snapshot.</param>
    /// <param name="applied">The index applied so far.</param>
    void OnSnapshotInstalling(Snapshot snapshot, LogIndex applied)
    {
    }

    /// <summary>The leader's snapshot has replaced the state. Apply thread.</summary>
    void OnSnapshotInstalled(Snapshot snapshot)
    {
    }

    /// <summary>A request exceeded the slow-request threshold. Called by the thread that executed it.</summary>
    void OnSlowRequest(in SlowRequest request)
    {
    }

    /// <summary>A read index request was not answered in time and is sent again.</summary>
    /// <param name="requestId">The id of the unanswered request.</param>
    void OnReadIndexRetried(ulong requestId)
    {
    }

    /// <summary>The member has begun to refuse calls, or the cause has changed.</summary>
    void OnOutage(Outage outage)
    {
    }

    /// <summary>The member serves calls again.</summary>
    void OnOutageEnded(TimeSpan duration)
    {
    }

    /// <summary>The leader refuses connections, and this member does not wait for the election timeout.</summary>
    void OnFastElection(MemberId leader)
    {
    }

    /// <summary>This member is unfit to lead, and begins to transfer leadership.</summary>
    void OnHandover(MemberId target, string cause)
    {
    }

    private sealed class Silence : IMemberEvents;
}
