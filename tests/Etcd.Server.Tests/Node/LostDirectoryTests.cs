using Etcd.Protocol.Errors;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Io;
using Etcd.Server.Node;
using Etcd.Server.Snapshots.Transfer;
using Etcd.Server.Tests.Archive;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Node;

/// <summary>
/// Goal: a member whose directories are deleted, moved or replaced acknowledges nothing more, and keeps its data available. Method: whole
/// members on simulated disks with Linux's rules. A tick is 100 ms of a fake clock.
/// </summary>
public sealed class LostDirectoryTests
{
    private const string Message = "the data directory was deleted, moved or replaced; ";

    public enum Mistake
    {
        Delete,
        Move,
        ReplaceByCopy,
    }

    public static MatrixTheoryData<string, Mistake> Mistakes => new(["/member", "/member/wal", "/member/store"], Enum.GetValues<Mistake>());

    [Theory]
    [MemberData(nameof(Mistakes))]
    public void A_lone_member_acknowledges_no_further_write_and_its_archive_gets_all_earlier_ones(string directory, Mistake mistake)
    {
        var archive = new SharedDisk();
        TestCluster cluster = WithLinuxRules(archive.Start());
        TestMember member = cluster.Elect();
        Write(cluster, member, 40);
        long revision = member.Store.CurrentRevision;

        Make(mistake, member.Disk, directory);
        Task unnoticed = member.Put("unnoticed");
        Tick(cluster, 100);

        Assert.Equal(EtcdErrors.Timeout, ErrorOf(unnoticed));
        Assert.Equal(EtcdErrors.MemberStalled, ErrorOf(member.Put("refused")));
        Assert.Equal((Outage.DataDirectory, 1), (member.Node.Outage, member.Told(Message)));
        Assert.Equal((revision, revision), (member.Store.CurrentRevision, archive.RevisionAt(ArchivePoint.End)));
        member.Stop();
        Assert.Equal(mistake == Mistake.ReplaceByCopy, member.Disk.DirectoryExists(directory));
    }

    [Theory]
    [MemberData(nameof(Mistakes))]
    public void An_idle_leader_hands_over_and_the_cluster_continues(string directory, Mistake mistake)
    {
        TestCluster cluster = WithLinuxRules(new TestCluster(3));
        TestMember lost = cluster.Elect();

        Make(mistake, lost.Disk, directory);
        Tick(cluster, 12);

        Assert.Equal(Outage.DataDirectory, lost.Node.Outage);
        Assert.NotEqual(lost, cluster.Leader);
        Write(cluster, cluster.Leader!, 10);
    }

    [Theory]
    [MemberData(nameof(Mistakes))]
    public void A_follower_no_longer_counts_toward_the_quorum(string directory, Mistake mistake)
    {
        TestCluster cluster = WithLinuxRules(new TestCluster(3));
        TestMember leader = cluster.Elect();
        TestMember[] followers = [.. cluster.Running.Where(m => m != leader)];
        followers[1].Crash();

        Make(mistake, followers[0].Disk, directory);
        Task put = leader.Put("k");
        Tick(cluster, 100);

        Assert.Equal(EtcdErrors.Timeout, ErrorOf(put));
        Assert.Null(leader.Get("k"));
    }

    [Theory]
    [InlineData(1, Mistake.Move)]
    [InlineData(3, Mistake.Move)]
    [InlineData(1, Mistake.ReplaceByCopy)]
    public void A_member_serves_again_when_its_directory_is_moved_back(int members, Mistake mistake)
    {
        TestCluster cluster = WithLinuxRules(new TestCluster(members));
        TestMember member = cluster.Elect();
        Make(mistake, member.Disk, "/member");

        // It fills the segment, so the log would begin the next one.
        _ = member.Put("large", new string('x', (int)TestMember.Wal.SegmentBytes));
        Tick(cluster, 100);
        if (members > 1)
            Write(cluster, cluster.Leader!, 5);

        member.Disk.DeleteTree("/member");
        member.Disk.Rename("/moved", "/member");
        member.Disk.SyncDirectory("/");
        Tick(cluster, 12);

        Write(cluster, member, 40);
        member.Crash();
        member.Boot();
        cluster.Elect();
        Assert.Equal("v", member.Get("key39"));
    }

    [Fact]
    public void A_deletion_during_any_sync_neither_stops_the_member_nor_loses_a_write()
    {
        for (int fatal = 1; ; fatal++)
        {
            var cluster = new TestCluster(1);
            (TestMember member, int syncs, long revision) = (cluster[1], int.MinValue, 0);
            Restart(member, _ =>
            {
                if (++syncs != fatal)
                    return;

                revision = member.Store.CurrentRevision;
                member.Disk.DeleteTree("/member");
            });
            cluster.Elect();
            member.IsStoreStalled = true;
            syncs = 0;

            // Enough for a checkpoint and a new segment.
            int acknowledged = 0;
            for (int i = 0; i < 20; i++)
            {
                Task put = member.Put($"key{i}", new string('x', 4000));
                cluster.Run();
                acknowledged += put.IsCompletedSuccessfully ? 1 : 0;
                member.Member.Run(MemberStep.Store);
            }

            if (syncs < fatal)
                return;

            Tick(cluster, 12);
            Assert.Equal((Outage.DataDirectory, false), (member.Node.Outage, member.Node.Failed.IsCompleted));
            Task<ISnapshotContent> export = member.Node.ExportAsync();
            cluster.Run();
            Assert.True(export.IsCompletedSuccessfully);
            Assert.Equal((revision, revision), (1 + acknowledged, member.Store.CurrentRevision));
        }
    }

    [Fact]
    public void A_directory_that_cannot_be_looked_up_is_not_lost()
    {
        TestCluster cluster = WithLinuxRules(new TestCluster(1));
        TestMember member = cluster.Elect();
        member.Disk.Unreadable = "/member";
        Tick(cluster, 30);

        Write(cluster, member, 3);
        Assert.Equal(0, member.Told(Message));
    }

    [Fact]
    public void A_received_snapshot_does_not_recreate_the_directory()
    {
        var disk = new SimDisk();

        Assert.Throws<FileSystemException>(() => new SnapshotFolder(disk, "/member/snap").Begin());
        Assert.Empty(disk.List("/"));
    }

    private static TestCluster WithLinuxRules(TestCluster cluster)
    {
        foreach (TestMember member in cluster.Members.Values)
            Restart(member, syncing: null);

        cluster.Elect();
        Tick(cluster, 20);
        return cluster;
    }

    /// <summary>Also asks for the check of each second, as a real host does.</summary>
    private static void Tick(TestCluster cluster, int ticks)
    {
        for (int i = 0; i < ticks; i++)
        {
            foreach (TestMember member in cluster.Running.Where(_ => i % 10 == 9))
                member.Node.CheckDirectory();

            cluster.Tick();
        }
    }

    private static void Restart(TestMember member, Action<string>? syncing)
    {
        member.Disk = member.Disk.Crash(CrashKind.EverythingUnsynced, new SimDiskOptions { Rules = DiskRules.Linux, Syncing = syncing });
        member.Boot();
    }

    private static void Make(Mistake mistake, SimDisk disk, string directory)
    {
        if (mistake == Mistake.Delete)
            disk.DeleteTree(directory);
        else
            disk.Rename(directory, "/moved");

        if (mistake == Mistake.ReplaceByCopy)
            Copy(disk, "/moved", directory);
    }

    private static void Copy(SimDisk disk, string from, string to)
    {
        if (disk.FileExists(from))
        {
            disk.Place(to, disk.ReadAll(from));
            return;
        }

        disk.CreateDirectory(to);
        foreach (string name in disk.List(from))
            Copy(disk, $"{from}/{name}", $"{to}/{name}");
    }

    private static void Write(TestCluster cluster, TestMember member, int keys)
    {
        for (int i = 0; i < keys; i++)
        {
            Task put = member.Put($"key{i}");
            cluster.Run();
            Assert.True(put.IsCompletedSuccessfully, $"put {i}: {put.Exception}");
        }
    }

    private static EtcdError ErrorOf(Task call) => Assert.IsType<EtcdErrorException>(call.Exception?.InnerException).Error;
}
