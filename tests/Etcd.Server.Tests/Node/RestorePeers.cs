using Etcd.Server.Primitives;
using Etcd.Server.Tests.LiveRestore;
using Etcd.TestKit.Members;

namespace Etcd.Server.Tests.Node;

/// <summary>Passes the snapshot of a live restore to the other members of a <see cref="TestCluster"/>.</summary>
internal sealed class RestorePeers(TestCluster cluster) : UnreachablePeers
{
    public override Task HoldStateAsync(IReadOnlyList<string> urls, PreparedStateName name, long bytes, Func<Stream> open, CancellationToken cancellation)
    {
        byte[] content = new byte[bytes];
        using (Stream state = open())
            state.ReadExactly(content);

        TestMember other = cluster.Running.Single(m => TestCluster.NewMember(m.Id.Value).PeerUrls[0] == urls[0]);
        return other.InOrder(() => other.Member.PeerServices.HoldStateAsync(name, bytes, SavedSnapshot.Pieces(content), cancellation));
    }
}
