using Etcd.Server.Raft;
using Etcd.Server.Tests.Node;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Archive;

/// <summary>Goal: the archive stops a member whose history lacks its writes, and no other. Method: stepped members with old volumes.</summary>
public sealed class ArchiveCheckTests
{
    private readonly SharedDisk _archive = new();

    [Theory]
    [InlineData(0)]
    [InlineData(40)]
    public void An_old_volume_stops_once_the_archive_responds_even_if_its_log_has_become_longer(int writesMeanwhile)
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
        for (int i = 0; i < writesMeanwhile; i++)
            cluster.Write();

        _archive.IsAway = false;

        Exception failure = Assert.Throws<InvalidOperationException>(() => cluster.Wait(40));
        Assert.Equal(HistoryFault.BehindArchive, Assert.IsType<WrongHistoryException>(failure.InnerException).Fault);
        Assert.Single(_archive.Reader().List());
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
}
