using System.Runtime.InteropServices;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>Sends raft's messages. Only for the thread inside <see cref="RaftOwner"/>.</summary>
internal sealed class MessageSender(NodeSharedState shared, LeadershipChanges leadership)
{
    private readonly NodeDependencies _dependencies = shared.Dependencies;
    private readonly IRaft _raft = shared.Dependencies.Raft;
    private readonly MemberId _self = shared.Dependencies.Raft.Id;
    private readonly List<Message> _toPeers = [];

    /// <summary>Sends messages; those to this member itself (a candidate's own vote) are processed immediately.</summary>
    public void Send(List<Message> messages)
    {
        if (messages.Count == 0)
            return;

        bool plain = true;
        foreach (ref readonly Message message in CollectionsMarshal.AsSpan(messages))
            plain &= message.Type != MessageType.Snap && message.To != _self;

        if (plain)
        {
            _dependencies.Peers.Send(CollectionsMarshal.AsSpan(messages));
            return;
        }

        List<Message> own = [];
        foreach (Message message in messages)
        {
            if (message.To == _self)
            {
                own.Add(message);
            }
            else if (message.Type == MessageType.Snap)
            {
                shared.Exports.Add(message);
            }
            else
            {
                _toPeers.Add(message);
            }
        }

        _dependencies.Peers.Send(CollectionsMarshal.AsSpan(_toPeers));
        _toPeers.Clear();
        foreach (Message message in own)
            _raft.Step(message);

        leadership.Check();
    }
}
