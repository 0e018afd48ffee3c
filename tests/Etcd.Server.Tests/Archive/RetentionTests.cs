using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Node;

namespace Etcd.Server.Tests.Archive;

/// <summary>What is deleted from an archive, and what must survive.</summary>
public sealed class RetentionTests
{
    private const string Deleting = "deleting from the archive";
    private static readonly ArchiveOptions TwoDays = TestCluster.QuickPace with { Retention = TimeSpan.FromDays(2) };

    private readonly SharedDisk _archive = new();

    [Fact]
    public void Expired_objects_are_deleted_and_the_rest_stays_restorable_after_each_deletion()
    {
        TestCluster cluster = _archive.Start();
        long[] revisions = WriteDaily(cluster, days: 5);
        var oldest = ArchivePoint.At(_archive.Clock.GetUtcNow() - TwoDays.Retention);
        TimelineName name = Assert.Single(_archive.Reader().List()).Name;
        using IArchiveTarget target = _archive.Open(new MemberId(9));

        foreach (string expired in Expired(name))
        {
            target.Delete(expired);
            if (!expired.StartsWith(name.Marks, StringComparison.Ordinal))
                Assert.Equal(revisions[3], _archive.RevisionAt(oldest));
        }

        Assert.Contains("does not have revision", _archive.Refusal(ArchivePoint.AtRevision(revisions[1])), StringComparison.Ordinal);
        Assert.Empty(Expired(name));
        Assert.Empty(_archive.Verify());

        string[] Expired(TimelineName own) => [.. Retention.Expired(target, own, own, TwoDays.Retention, _archive.Now.Second).SelectMany(d => d.Objects)];
    }

    [Fact]
    public void A_quiet_cluster_keeps_its_newest_state_however_old()
    {
        TestCluster cluster = _archive.Start(pace: TwoDays);
        long last = cluster.Write();
        cluster.Idle(hours: 100);

        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.End));
        Assert.InRange(_archive.Objects().Count(), 1, 60);
    }

    [Fact]
    public void The_backup_of_a_lost_cluster_ages_from_when_it_was_replaced()
    {
        long last = _archive.Start().WriteAndWait();
        string[] backup = [.. _archive.Objects()];
        _archive.Clock.Advance(TimeSpan.FromDays(33));

        TestCluster empty = _archive.Start(pace: TwoDays);
        empty.Idle(hours: 47);
        Assert.Empty(backup.Except(_archive.Objects()));
        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.AtRevision(last) with { Timeline = _archive.Reader().List()[^1].Name.ToString() }));
        Assert.Equal(0, empty[1].Told(Deleting));

        empty.Idle(hours: 3);
        Assert.Single(_archive.Disk.List(SharedDisk.Folder));
        Assert.NotEqual(0, empty[1].Told(Deleting));
    }

    [Fact]
    public void Timelines_with_another_cluster_id_stay()
    {
        TestCluster cluster = _archive.Start(pace: TwoDays);
        using IArchiveTarget target = _archive.Open(new MemberId(9));
        var other = new TimelineName(_archive.Clock.GetUtcNow().AddDays(-9), ClusterId: 5, new MemberId(1));
        Timeline.Begin(target, other);
        cluster.Idle(hours: 55);

        Assert.NotNull(target.Read(other.Description));
    }

    [Theory]
    [InlineData(365)]
    [InlineData(-365)]
    [Trait("Category", "CI")]
    public void A_wrong_clock_expires_nothing(int days)
    {
        TestCluster cluster = _archive.Start();
        long[] before = WriteDaily(cluster, days: 2);
        cluster.RestoreLive(_archive.SnapshotAt(ArchivePoint.End));
        cluster.Wait(2);
        cluster[1].Crash();
        cluster[1].Clock.Error = TimeSpan.FromDays(days);
        cluster[1].Boot();
        long[] during = WriteDaily(cluster, days: 2);
        cluster[1].Clock.Error = default;
        WriteDaily(cluster, days: 1);

        Assert.All([1, .. before, .. during], (long revision) => Assert.Equal(revision, _archive.RevisionAt(ArchivePoint.AtRevision(revision))));
    }

    [Fact]
    public void A_timeline_that_a_restore_ended_goes_after_the_period_across_restarts()
    {
        TestCluster cluster = _archive.Start(pace: TwoDays);
        cluster.RestoreLive(_archive.SnapshotAt(ArchivePoint.End));
        cluster.Wait(2);
        cluster.Idle(hours: 46);
        Assert.Equal(2, _archive.Reader().List().Count);

        cluster[1].Stop();
        cluster[1].Boot();
        cluster.Wait(3);
        cluster.Idle(hours: 4);
        Assert.Single(_archive.Disk.List(SharedDisk.Folder));
        Assert.Empty(_archive.Verify());
    }

    private static long[] WriteDaily(TestCluster cluster, int days)
    {
        long[] revisions = new long[days];
        for (int day = 0; day < days; day++)
        {
            revisions[day] = cluster.WriteAndWait();
            cluster.Idle(hours: 24);
        }

        return revisions;
    }
}
