using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Node;

namespace Etcd.Server.Tests.Archive;

/// <summary>What is deleted from an archive, and what is left when the members had deleted their log before it was archived.</summary>
public sealed class RetentionTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Fact]
    public void What_is_too_old_goes_and_the_rest_can_be_restored_after_each_deletion()
    {
        var archive = new SharedDisk();
        var cluster = new TestCluster(1, archive.Open);
        TestMember member = cluster.Elect();
        for (int day = 0; day < 6; day++)
        {
            for (int i = 0; i < 10; i++)
            {
                member.Put($"day{day}", $"{i}");
                cluster.Tick(2);
            }

            cluster.Tick(20);
            cluster.Clock.Advance(Day);
        }

        Timeline before = Assert.Single(archive.Reader().List());
        Assert.True(before.States.Count >= 5);
        long now = cluster.Clock.GetUtcNow().ToUnixTimeSeconds();
        long keepFrom = now - (3 * 24 * 60 * 60);
        StateName oldest = before.States.Last(s => s.Second < keepFrom);
        using IArchiveTarget target = archive.Open(new MemberId(9));
        string[] expired = [.. Retention.Expired(target, before.Name, keepFrom, now)];
        Assert.NotEmpty(expired);
        foreach (string name in expired)
        {
            target.Delete(name);
            (RestoredPoint point, MvccStore restored) = archive.Restore(ArchivePoint.AtRevision(oldest.Revision + 1));
            Assert.Equal(oldest.Revision + 1, point.Revision);
            Assert.Equal(RestoredStore.KeysAt(member.Store, point.Revision), RestoredStore.KeysAt(restored, point.Revision));
        }

        Timeline after = Assert.Single(archive.Reader().List());
        Assert.Equal(oldest, after.States[0]);
        Assert.Equal(before.LastRevision, after.LastRevision);
        Assert.Empty(Retention.Expired(target, before.Name, keepFrom, now));

        // The member goes on with it. Without any write, it keeps the newest state however old that is.
        cluster.Clock.Advance(TimeSpan.FromDays(100));
        cluster.Tick(20);
        member.Put("last");
        cluster.Tick(20);
        Assert.Equal(member.Store.CurrentRevision, archive.Restore(ArchivePoint.End).Point.Revision);
        Assert.Single(archive.Reader().List());
    }

    [Fact]
    public void A_timeline_that_ended_before_the_limit_goes_as_a_whole_but_not_that_of_another_cluster()
    {
        var archive = new SharedDisk();
        _ = Run(archive, TimeSpan.Zero);
        TestCluster second = Run(archive, TimeSpan.FromDays(20));
        Timeline[] timelines = [.. archive.Reader().List()];
        Assert.Equal(2, timelines.Length);
        long now = second.Clock.GetUtcNow().ToUnixTimeSeconds();
        using IArchiveTarget target = archive.Open(new MemberId(9));
        Assert.Empty(Retention.Expired(target, timelines[0].Name with { ClusterId = 5 }, now - 1000, now));
        foreach (string name in Retention.Expired(target, timelines[0].Name, now - 1000, now).ToArray())
            target.Delete(name);

        Assert.Equal(timelines[0].Name, Assert.Single(archive.Reader().List()).Name);
        Assert.Equal([timelines[0].Name + "/"], target.List(""));

        static TestCluster Run(SharedDisk archive, TimeSpan later)
        {
            var cluster = new TestCluster(1, archive.Open);
            cluster.Clock.Advance(later);
            cluster.Elect().Put("k");
            cluster.Tick(30);
            return cluster;
        }
    }

    [Fact]
    public void A_damaged_end_does_not_keep_the_next_leader_from_archiving()
    {
        var archive = new SharedDisk();
        var cluster = new TestCluster(1, archive.Open);
        TestMember member = cluster.Elect();
        member.Put("k");
        cluster.Tick(20);
        Timeline damaged = Assert.Single(archive.Reader().List());
        archive.Disk.FlipBits($"/archive/{damaged.Name.Log}{damaged.End}", 30, 0xff);
        member.Crash();
        member.Boot();
        cluster.Elect();
        member.Put("k");
        cluster.Tick(30);
        Assert.Equal(1, member.Told("the archive's last timeline cannot be continued"));
        Assert.Equal(2, archive.Reader().List().Count);
        Assert.Equal(member.Store.CurrentRevision, archive.Restore(ArchivePoint.End).Point.Revision);
    }

    [Fact]
    public void A_log_that_was_deleted_before_it_was_archived_leaves_a_gap_that_is_told()
    {
        var archive = new SharedDisk();
        var cluster = new TestCluster(1, archive.Open);
        TestMember member = cluster.Elect();
        cluster.Tick(5);
        member.Put("k");
        cluster.Tick(20);
        long last = Assert.Single(archive.Reader().List()).LastRevision;

        archive.IsAway = true;
        string first = member.Disk.List(TestMember.Folders.Wal).First(name => name.EndsWith(".wal", StringComparison.Ordinal));
        while (member.Disk.FileExists($"{TestMember.Folders.Wal}/{first}"))
        {
            member.Put("k", new string('v', 2000));
            cluster.Tick();
        }

        long between = member.Store.CurrentRevision;
        archive.IsAway = false;
        cluster.Tick(30);
        member.Put("k");
        cluster.Tick(30);
        Assert.Equal(1, member.Told("the archive cannot be written"));
        Assert.Equal(1, member.Told("the archive is written again"));
        Timeline[] timelines = [.. archive.Reader().List()];
        Assert.Equal(2, timelines.Length);
        Assert.Equal(last, timelines[1].LastRevision);
        Assert.Equal(member.Store.CurrentRevision, archive.Restore(ArchivePoint.End).Point.Revision);
        Assert.Equal(last, archive.Restore(ArchivePoint.AtRevision(last)).Point.Revision);
        IOException refused = Assert.Throws<IOException>(() => archive.Restore(ArchivePoint.AtRevision(between - 5)));
        Assert.Contains($"it has revisions 1 to {last}, ", refused.Message, StringComparison.Ordinal);
    }
}
