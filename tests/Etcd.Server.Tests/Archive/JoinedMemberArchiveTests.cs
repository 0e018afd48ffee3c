using Etcd.Server.Archive.Reading;
using Etcd.Server.Commands;
using Etcd.Server.Tests.Node;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Archive;

/// <summary>A member whose log begins at a snapshot has no entry to compare with the archive, and must still continue its cluster's lineage.</summary>
public sealed class JoinedMemberArchiveTests
{
    private readonly SharedDisk _archive = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_that_leads_right_after_joining_continues_the_lineage(bool crashesFirst)
    {
        TestCluster cluster = StartWithShortLog();
        long archived = cluster.WriteAndWait();
        TestMember joined = Join(cluster);
        if (crashesFirst)
        {
            joined.Crash();
            joined.Boot();
        }

        MakeLeader(cluster, joined);
        long last = cluster.WriteAndWait();

        Assert.Single(_archive.Reader().Lineages());
        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.End));
        Assert.Equal(archived, _archive.RevisionAt(ArchivePoint.AtRevision(archived)));
    }

    [Fact]
    public void A_member_that_joins_during_an_archive_outage_continues_the_lineage()
    {
        TestCluster cluster = StartWithShortLog();
        _archive.IsAway = true;
        cluster.WriteAndWait();
        MakeLeader(cluster, Join(cluster));

        _archive.IsAway = false;
        cluster.Wait(5);
        long last = cluster.WriteAndWait();

        Assert.Single(_archive.Reader().Lineages());
        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.End));
    }

    [Fact]
    public void A_member_that_joins_right_after_a_forced_start_continues_its_branch()
    {
        TestCluster cluster = StartWithShortLog();
        cluster[1].Stop();
        cluster[1].Boot(forced: true);

        MakeLeader(cluster, Join(cluster));
        cluster.Wait(15);
        long last = cluster.WriteAndWait();

        Assert.Equal(2, _archive.Reader().Lineages().Count);
        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.End with { Lineage = cluster[1].Member.ArchiveWriter!.Lineage }));
    }

    [Fact]
    public void A_member_that_joins_a_copy_does_not_write_to_the_lineage_of_the_running_original()
    {
        TestCluster original = StartWithShortLog();
        var copy = new TestCluster(1, clock: _archive.Clock);
        copy[1].Crash();
        SimDisk volume = original[1].Disk;
        original[1].Crash();
        (copy.Archive, copy[1].Disk) = (_archive.Open, volume.Crash(CrashKind.NothingUnsynced));
        original[1].Boot();
        long last = original.WriteAndWait();
        _archive.IsAway = true;
        copy[1].Boot();
        for (int i = 0; i < 5 * TestCluster.CatchUpEntries; i++)
            copy.Write();

        MakeLeader(copy, Join(copy));
        _archive.IsAway = false;
        for (int i = 0; i < 200; i++)
        {
            original.Tick();
            copy.Tick();
        }

        Assert.Single(_archive.Reader().Lineages()[0].Timelines);
        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.End with { Lineage = original[1].Member.ArchiveWriter!.Lineage }));
        Assert.NotNull(original[1].Member.Api.Metrics.ArchiveConflict());
    }

    private static TestMember Join(TestCluster cluster)
    {
        _ = cluster.Elect().Node.ProposeConfChangeAsync(ConfChangeCommand.Add(TestCluster.NewMember(2)));
        cluster.Run();
        TestMember joined = cluster.Join(TestCluster.NewMember(2));
        cluster.Tick(3);
        Assert.Equal(1, joined.SnapshotsInstalled);
        return joined;
    }

    private static void MakeLeader(TestCluster cluster, TestMember member)
    {
        _ = cluster.Elect().Node.TransferLeadershipAsync(member.Id, TimeSpan.FromSeconds(7));
        cluster.Wait(2);
        Assert.Same(member, cluster.Elect());
    }

    /// <summary>Starts one member, and writes until a new one needs a snapshot.</summary>
    private TestCluster StartWithShortLog()
    {
        TestCluster cluster = _archive.Start();
        for (int i = 0; i < 5 * TestCluster.CatchUpEntries; i++)
            cluster.Write();

        cluster.Wait(2);
        return cluster;
    }
}
