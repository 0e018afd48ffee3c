using Etcd.Server.Io;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.TestKit.Members;

/// <summary>Sends messages over the given transport. Requests to other members fail by default.</summary>
internal sealed class MemoryConnections(IPeerTransport peers) : IPeerConnections
{
    public IPeerCalls Calls { get; init; } = new UnreachablePeers();

    public PeerMetrics Metrics { get; } = new();

    public int ActivePeers => 0;

    public void Start(IPeerInbox inbox)
    {
    }

    public void Send(ReadOnlySpan<Message> messages) => peers.Send(messages);

    public void SendSnapshot(in Message message, ISnapshotContent content) => peers.SendSnapshot(message, content);

    public void SetPeers(IReadOnlyList<PeerAddress> members, IReadOnlyCollection<MemberId> removed) =>
        peers.SetPeers(members, removed);

    public TimeSpan? ActiveFor(MemberId member) => peers.ActiveFor(member);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
