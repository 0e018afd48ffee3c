using Etcd.Server.Lifecycle;
using Etcd.Server.Raft;
using Etcd.Server.Tests.Node;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Archive;

/// <summary>Goal: the archive stops a member whose history lacks its writes, and no other. Method: stepped members with old volumes.</summary>
public sealed class ArchiveStartupCheckTests
{
    private readonly SharedDisk _archive = new();

    [Fact]
    public void An_old_volume_stops_once_the_archive_responds()
    {
        TestCluster cluster = RollBackWhileArchiveIsAway();
        _archive.IsAway = false;

        Exception failure = Assert.Throws<InvalidOperationException>(() => cluster.Wait(40));

        Assert.Equal(HistoryFault.BehindArchive, Assert.IsType<WrongHistoryException>(failure.InnerException).Fault);
        Assert.Single(_archive.Reader().List());
    }

    [Fact]
    public void An_old_volume_that_has_served_keeps_serving_and_alerts_and_both_histories_stay_restorable()
    {
        TestCluster cluster = RollBackWhileArchiveIsAway();
        cluster.Wait(2);
        for (int i = 0; i < 40; i++)
            cluster.Write();

        _archive.IsAway = false;
        cluster.Wait(40);

        Assert.Equal(42, cluster.Write());
        Assert.Equal(StartRecords.ArchiveConflict, cluster[1].Member.Api.Metrics.Origin()?.Kind);
        Assert.Equal(2, _archive.Reader().List().Count);
        Assert.Empty(_archive.Verify());
    }

    [Fact]
    public void A_member_that_only_lags_continues_however_long_it_is_cut_off()
    {
        TestCluster cluster = _archive.Start(3);
        cluster.Wait(5);
        TestMember follower = cluster.Running.First(m => m != cluster.Leader);
        Assert.NotNull(follower.Member.ArchiveWriter!.Lineage);
        follower.Crash();
        cluster.Isolate(follower);
        long revision = cluster.WriteAndWait();
        follower.Boot();
        cluster.Wait(120);
        cluster.Heal();
        cluster.Wait(5);

        Assert.True(follower.Member.ArchiveWriter!.Checked.IsCompleted);
        Assert.Equal(revision, follower.Member.Revision);
    }

    private TestCluster RollBackWhileArchiveIsAway()
    {
        TestCluster cluster = _archive.Start();
        cluster[1].Stop();
        SimDisk old = cluster[1].Disk.Image(CrashKind.NothingUnsynced);

        // Both histories continue with the same term, at the same index.
        cluster[1].Boot();
        cluster.WriteAndWait("later");
        cluster[1].Stop();
        (cluster[1].Disk, _archive.IsAway) = (old, true);
        cluster[1].Boot();
        return cluster;
    }
}
