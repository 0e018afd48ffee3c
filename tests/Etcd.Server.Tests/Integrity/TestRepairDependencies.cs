using Etcd.Server.Integrity;
using Etcd.Server.Node;
using Etcd.Server.Tests.Node;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Integrity;

internal static class TestRepairDependencies
{
    /// <summary>The parts of a member. A test that asks other members sets <see cref="RepairDependencies.Calls"/>.</summary>
    public static RepairDependencies Of(TestCluster cluster, TestMember member) => new()
    {
        Self = member.Id,
        Node = member.Node,
        Machine = member.Machine,
        Store = member.Store,
        Folder = member.Recovered.Store,
        Cluster = member.State,
        Peers = member,
        Calls = null!,
        Files = member.Disk,
        SnapshotFolder = TestMember.Folders.Snapshots,
        Hashes = new FakeHashes(),
        RequestTimeout = TimeSpan.FromSeconds(7),
        Metrics = new IntegrityMetrics(),
        Clock = cluster.Clock,
        Log = NullLogger.Instance,
    };
}
