using Etcd.Server.Membership.Changes;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Composition;

/// <summary>Notices that a member was removed from its cluster, either by applying its own removal or from a peer's response.</summary>
internal sealed class MemberRemoval(MemberContext context, MemberId self, MemberReplication replication, MemberChanges changes)
{
    // An election takes two timeouts if the first attempt fails.
    private const int ElectionTimeoutsToLeave = 4;

    private readonly TaskCompletionSource _removed = TaskSource.New();

    /// <summary>Completes when the member was removed and may stop.</summary>
    public Task Removed => _removed.Task;

    /// <summary>The node's failure or the removal, either of which ends the member; null while there is neither.</summary>
    public Exception? Failure => replication.Node.Failed.Exception?.GetBaseException()
        ?? (Removed.IsCompleted ? new WrongHistoryException(HistoryFault.Removed, $"member {self} was removed from the cluster") : null);

    /// <summary>Called when a peer responds that this member was removed.</summary>
    public void OnRemovedByPeer()
    {
        // Stop the node, because it may still have a quorum of others that do not know. The exception is a removal that a client has
        // requested through this member: that client is still owed a response.
        if ((replication.HasReplayed || replication.Node.IsCorrupt) && _removed.TrySetResult() && changes.OwnRemoval.IsCompleted)
            replication.Node.Stop();
    }

    /// <summary>Completes <see cref="Removed"/> soon after the member has applied its own removal.</summary>
    public async Task LeaveIfRemovedAsync()
    {
        try
        {
            await replication.Node.Removed.WaitAsync(context.Stopping);
            // Wait until another member confirms the removal. If that member had missed the commit, the last of two members would lack the
            // vote that it needs to find out. (In etcd, a removed leader continues to lead for a second.)
            var limit = TimeSpan.FromMilliseconds(1000 + (ElectionTimeoutsToLeave * context.Options.ElectionMilliseconds));
            await _removed.Task.WaitAtMostAsync(limit, context.Clock, context.Stopping);
            _removed.TrySetResult();
        }
        catch (OperationCanceledException)
        {
            // The member is stopping anyway.
        }
    }
}
