using Etcd.Server.Node.Owner;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Requests;

/// <summary>Brings messages from other members to the owner of raft. Thread-safe.</summary>
internal sealed class PeerMessages(NodeSharedState shared, RaftOwner owner) : IPeerInbox
{
    /// <inheritdoc/>
    public void Deliver(in Message message)
    {
        if (TryAdd(message))
            owner.RunOnce();
    }

    /// <inheritdoc/>
    public void DeliverSnapshot(in Message message, string file)
    {
        if (message.Type == MessageType.Snap && message.Snapshot is not null)
        {
            Take(message, file);
        }
        else
        {
            shared.Log.Discard(file);
        }
    }

    /// <inheritdoc/>
    public void ReportUnreachable(MemberId member) => Take(new Message { Type = MessageType.Unreachable, From = member });

    /// <inheritdoc/>
    public void ReportInterrupted(MemberId member)
    {
        if (shared.End.Reason is not null)
            return;

        shared.Inbox.Interruptions.Enqueue(member);
        owner.RunOnce();
    }

    /// <inheritdoc/>
    public void ReportRefused(MemberId member) => Take(new Message { Type = MessageType.Unreachable, From = member, Reject = true });

    /// <inheritdoc/>
    public void ReportSnapshot(MemberId member, bool arrived) =>
        Take(new Message { Type = MessageType.SnapStatus, From = member, Reject = !arrived });

    // Local message types are valid only from this member itself.
    private bool TryAdd(in Message message) =>
        !message.Type.IsLocal() && message.Type != MessageType.Snap && shared.End.Reason is null && shared.Inbox.TryAdd(message);

    private void Take(in Message message, string? file = null)
    {
        if (shared.End.Reason is null)
        {
            shared.Inbox.Add(message, file);
            owner.RunOnce();
        }
    }
}
