using Etcd.Server.Io;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage.Disk;
using Etcd.Simulation.Network;

namespace Etcd.Simulation.Members;

/// <summary>The network endpoint of one process.</summary>
internal sealed class SimPeers(Machine machine, SimMemberProcess simMemberProcess, SimCluster cluster) : IPeerConnections
{
    private readonly SimNetwork _network = cluster.Network;
    private readonly HashSet<MemberId> _known = [];
    private readonly HashSet<MemberId> _heard = [];
    private readonly HashSet<MemberId> _removed = [];

    public IPeerCalls Calls { get; } = new SimPeerCalls(simMemberProcess, cluster);

    public PeerMetrics Metrics { get; } = new();

    public int ActivePeers => _known.Count(member => ActiveFor(member) is not null);

    public bool IsReceivingSnapshotFrom(MemberId member) => _network.IsSendingSnapshot(member, machine.Id);

    public void Start(IPeerInbox inbox)
    {
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    public void Send(ReadOnlySpan<Message> messages)
    {
        foreach (ref readonly Message message in messages)
        {
            cluster.History.Failover.OnSend(message);
            if (machine.CanSend(simMemberProcess) && Reaches(message.To))
                _network.Send(machine, simMemberProcess, message);
        }
    }

    public void SendSnapshot(in Message message, ISnapshotContent content)
    {
        if (!machine.CanSend(simMemberProcess) || !Reaches(message.To))
        {
            content.Dispose();
            MemberId to = message.To;
            ((INetworkMember)machine).After(simMemberProcess, 1, inbox => inbox.ReportSnapshot(to, false));
            return;
        }

        _network.SendSnapshot(machine, simMemberProcess, message, () => Written(content));
    }

    /// <summary>The snapshot's bytes; null if the sender finds its store damaged.</summary>
    public static byte[]? Written(ISnapshotContent content)
    {
        using (content)
        {
            try
            {
                var written = new MemoryStream(checked((int)content.Length));
                content.WriteTo(written);
                Invariant.Check(written.Length == content.Length, "a snapshot is as long as it says");
                return written.ToArray();
            }
            catch (StoreException)
            {
                return null;
            }
        }
    }

    public void SetPeers(IReadOnlyList<PeerAddress> peers, IReadOnlyCollection<MemberId> removed)
    {
        _known.Clear();
        _known.UnionWith(peers.Select(static peer => peer.Member));
        _removed.UnionWith(removed);
    }

    public TimeSpan? ActiveFor(MemberId member) =>
        _known.Contains(member) && _network.ActiveFor(machine.Id, member) is { } ticks ? TimeSpan.FromTicks(ticks) : null;

    /// <summary>
    /// Whether messages from a member are accepted. Removed members are answered with "gone". Unknown ones are accepted and answered, because their
    /// requests carry their URLs (etcd's X-PeerURLs): a member that was down may not know a new member that has become leader.
    /// </summary>
    public bool Takes(MemberId from)
    {
        if (_removed.Contains(from))
            return false;

        _heard.Add(from);
        return true;
    }

    private bool Reaches(MemberId member) => _known.Contains(member) || (_heard.Contains(member) && !_removed.Contains(member));
}
