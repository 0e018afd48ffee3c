using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Keeps the transport's list of peers in sync with the membership. Only for the thread inside <see cref="RaftOwner"/>.
/// </summary>
internal sealed class PeerList(NodeSharedState shared)
{
    private readonly NodeDependencies _dependencies = shared.Dependencies;
    private readonly MemberId _self = shared.Dependencies.Raft.Id;

    /// <summary>Whether old entries are still being applied. True until the first step has connected the peers.</summary>
    public bool IsReplaying { get; private set; } = true;

    /// <summary>Passes the members to the transport, but not while old membership changes are still being replayed.</summary>
    public void Update()
    {
        ClusterState.Snapshot now = _dependencies.Cluster.Current;
        if (now.Removed.Contains(_self))
            shared.End.SetRemoved();

        // A corrupt state is not replayed: it must come from the other members, so connect to those that are known.
        IsReplaying = shared.Progress.Applied < shared.RecoveredThrough && !shared.Progress.IsCorrupt;
        if (IsReplaying)
            return;

        IEnumerable<PeerAddress> peers = now.Members.Where(m => m.Id != _self).Select(m => new PeerAddress(m.Id, m.PeerUrls));
        if (now.Find(_self) is null)
        {
            // This member is joining and does not know the membership yet.
            peers = peers.Concat(_dependencies.KnownPeers.Where(p => now.Find(p.Member) is null && !now.Removed.Contains(p.Member)));
        }

        _dependencies.Peers.SetPeers([.. peers], now.Removed);
    }
}
