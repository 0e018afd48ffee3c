using Etcd.Server.Archive.Reading;
using Etcd.Server.Tests.Node;

namespace Etcd.Server.Tests.Archive;

/// <summary>A lineage may begin at a leader's first entry, which proves nothing to the next leader. The cluster must still have one history.</summary>
public sealed class IdleClusterArchiveTests
{
    private readonly SharedDisk _archive = new();

    public static TheoryData<int> Delays => [.. Enumerable.Range(0, 25)];

    [Theory]
    [MemberData(nameof(Delays))]
    public void Leader_changes_before_the_first_write_leave_one_history(int ticks)
    {
        _archive.IsAway = true;
        TestCluster cluster = _archive.Start(3);
        cluster.Write();
        TestMember first = ChangeLeader(cluster, cluster.Running.First(member => member != cluster.Elect()));
        _archive.IsAway = false;
        for (int waited = 0; _archive.Reader().AllLineages().Count == 0; waited++)
        {
            Assert.True(waited < 600, "no timeline begins");
            cluster.Tick();
        }

        cluster.Tick(ticks);
        ChangeLeader(cluster, cluster.Running.First(member => member != first));
        cluster.Wait(3);
        ChangeLeader(cluster, first);
        cluster.Wait(3);
        long last = cluster.WriteAndWait();

        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.End));
        Assert.Null(first.Member.Api.Metrics.ArchiveConflict());
    }

    private static TestMember ChangeLeader(TestCluster cluster, TestMember next)
    {
        _ = cluster.Elect().Node.TransferLeadershipAsync(next.Id, TimeSpan.FromSeconds(7));
        cluster.Run();
        Assert.Same(next, cluster.Elect());
        return next;
    }
}
