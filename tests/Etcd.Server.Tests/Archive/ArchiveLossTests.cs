using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Commands;
using Etcd.Server.Tests.Node;
using Google.Protobuf;

namespace Etcd.Server.Tests.Archive;

/// <summary>What members do when the archive lacks something, or is about to.</summary>
public sealed class ArchiveLossTests
{
    private const string NotShared = "a member does not share this archive";

    private readonly SharedDisk _archive = new();

    [Theory]
    [InlineData("")]
    [InlineData(".db.gz")]
    [InlineData(".wal.gz")]
    [InlineData("1.json")]
    public void The_leader_notices_deleted_objects_within_a_minute_and_makes_a_full_copy(string ending)
    {
        TestCluster cluster = _archive.Start();
        long last = cluster.WriteAndWait();
        // The folders stay, so that writes succeed as they do in an emptied bucket.
        foreach (string path in _archive.Objects().Where(path => path.EndsWith(ending, StringComparison.Ordinal)).ToArray())
            _archive.Disk.DeleteFile(path);

        _archive.Refusal(ArchivePoint.End);
        cluster.Wait(60);

        Assert.NotEqual(0, cluster[1].Told("the archive has lost data"));
        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.End));
        Assert.InRange(StatusOf(cluster[1]).RestorableAge!.Value, 0, 16);
    }

    [Fact]
    public void A_vanished_root_is_not_created_again_by_any_member_even_after_a_restart()
    {
        TestCluster cluster = _archive.Start(3);
        cluster.Wait(5);
        _archive.Disk.Rename(SharedDisk.Folder, "/unmounted");
        long last = cluster.Write();
        cluster.Wait(5);
        TestMember first = cluster.Elect();
        Assert.Equal(double.PositiveInfinity, StatusOf(first).RestorableAge);
        Assert.NotEqual(0, first.Told("the archive cannot be written"));

        foreach (TestMember member in cluster.Members.Values)
            member.Stop();

        foreach (TestMember member in cluster.Members.Values.Where(m => m != first))
            member.Boot();

        cluster.Wait(10);
        Assert.False(_archive.Disk.DirectoryExists(SharedDisk.Folder));

        _archive.Disk.Rename("/unmounted", SharedDisk.Folder);
        cluster.Wait(35);
        Assert.Equal(last, Assert.Single(_archive.Reader().List()).LastRevision);
    }

    [Fact]
    public void Nothing_is_written_to_the_empty_directory_that_an_unmount_leaves()
    {
        _archive.Empty();
        _archive.IsMountPoint = true;
        TestCluster cluster = _archive.Start();
        _archive.Empty();
        _archive.IsMountPoint = false;
        cluster.Write();
        cluster.Wait(20);

        Assert.Empty(_archive.Objects());
        Assert.Equal(double.PositiveInfinity, StatusOf(cluster[1]).RestorableAge);
    }

    [Fact]
    public void A_slow_clock_causes_no_endless_full_copies()
    {
        TestCluster cluster = _archive.Start();
        cluster.Write();
        cluster[1].Stop();
        cluster[1].Clock.Error = TimeSpan.FromDays(-3);
        cluster[1].Boot();
        for (int i = 0; i < 5; i++)
            cluster.WriteAndWait();

        Assert.Equal(2, Assert.Single(_archive.Reader().List()).States.Count);
    }

    [Fact]
    public void The_restorable_age_grows_while_the_archive_is_away()
    {
        TestCluster cluster = _archive.Start(3);
        _archive.IsAway = true;
        cluster.Wait(40);

        Assert.InRange(Assert.Single(cluster.Running.Select(m => StatusOf(m).RestorableAge), age => age is not null)!.Value, 40, 43);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 2)]
    public void The_leader_names_members_with_a_separate_directory_within_a_minute(bool isShared, int warnings)
    {
        var cluster = new TestCluster(3, member => (isShared ? _archive : new SharedDisk()).Open(member));
        cluster.Announce();
        cluster.Wait(55);

        Assert.Equal(warnings, cluster.Elect().Told(NotShared));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Any_member_archives_the_last_writes_when_it_stops(bool isLeader)
    {
        TestCluster cluster = _archive.Start(3);
        long last = Enumerable.Range(0, 50).Max(_ => cluster.Write());
        Assert.Equal(1, _archive.RevisionAt(ArchivePoint.End));

        cluster.Running.First(m => m == cluster.Leader == isLeader).Stop();
        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.End));
    }

    [Fact]
    public void A_member_that_stops_before_its_first_state_writes_it()
    {
        var cluster = new TestCluster(1, _archive.Open, _archive.Clock);
        long last = cluster.Write();
        Assert.Empty(_archive.Reader().List());

        cluster[1].Stop();
        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.End));
    }

    [Fact]
    public void A_stop_says_so_if_the_archive_is_away()
    {
        TestCluster cluster = _archive.Start();
        _archive.IsAway = true;
        cluster.Write();
        cluster[1].Stop();

        Assert.Equal(1, cluster[1].Told("stopping before the archive has the last writes"));
    }

    [Fact]
    public void Corrupt_tail_does_not_keep_the_next_leader_from_archiving()
    {
        var cluster = new TestCluster(1, _archive.Open, _archive.Clock);
        TestMember member = cluster.Elect();
        member.Put("k");
        cluster.Tick(20);
        Timeline damaged = Assert.Single(_archive.Reader().List());
        _archive.Disk.FlipBits($"/archive/{damaged.Name.Log}{damaged.End}", 30, 0xff);
        member.Crash();
        member.Boot();
        cluster.Elect();
        member.Put("k");
        cluster.Tick(30);
        Assert.Equal(1, member.Told("the archive's last timeline cannot be continued"));
        Assert.Equal(2, _archive.Reader().List().Count);
        Assert.Equal(member.Store.CurrentRevision, _archive.Restore(ArchivePoint.End).Point.Revision);
    }

    [Fact]
    public void A_log_that_was_deleted_before_it_was_archived_leaves_a_gap_that_is_told()
    {
        var cluster = new TestCluster(1, _archive.Open, _archive.Clock);
        TestMember member = cluster.Elect();
        cluster.Tick(5);
        member.Put("k");
        cluster.Tick(20);
        long last = Assert.Single(_archive.Reader().List()).LastRevision;

        _archive.IsAway = true;
        string first = member.Disk.List(TestMember.Folders.Wal).First(name => name.EndsWith(".wal", StringComparison.Ordinal));
        while (member.Disk.FileExists($"{TestMember.Folders.Wal}/{first}"))
        {
            member.Put("k", new string('v', 2000));
            cluster.Tick();
        }

        long between = member.Store.CurrentRevision;
        _archive.IsAway = false;
        cluster.Tick(30);
        member.Put("k");
        cluster.Tick(30);
        Assert.Single(_archive.Reader().Lineages());
        Assert.Equal(1, member.Told("the archive cannot be written"));
        Assert.Equal(1, member.Told("the archive is written again"));
        Timeline[] timelines = [.. _archive.Reader().List()];
        Assert.Equal(2, timelines.Length);
        Assert.Equal(last, timelines[1].LastRevision);
        Assert.Equal(member.Store.CurrentRevision, _archive.Restore(ArchivePoint.End).Point.Revision);
        Assert.Equal(last, _archive.Restore(ArchivePoint.AtRevision(last)).Point.Revision);
        IOException refused = Assert.Throws<IOException>(() => _archive.Restore(ArchivePoint.AtRevision(between - 5)));
        Assert.Contains($"it has revisions 1 to {last}, ", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Marks_do_not_starve_a_full_copy_to_a_slow_archive()
    {
        TestCluster cluster = _archive.Start(pace: new ArchiveOptions());
        var txn = new TxnRequest();
        txn.Success.AddRange(Enumerable.Range(0, 2000).Select(i => new RequestOp { RequestPut = new() { Key = ByteString.CopyFromUtf8($"{i}") } }));
        for (int i = 0; i < 20; i++)
            _ = cluster[1].Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Txn, txn.ToByteArray()));

        cluster.Wait(2);
        List<string> written = [];
        _archive.Writing = name =>
        {
            written.Add(name);
            if (written.Count < 30)
                _archive.Clock.Advance(TimeSpan.FromSeconds(2));
        };
        _archive.Clock.Advance(TimeSpan.FromDays(1));
        cluster.Wait(2);
        Assert.InRange(written.FindIndex(name => name.EndsWith(".db.gz", StringComparison.Ordinal)), 0, 5);
    }

    private static ArchiveStatus StatusOf(TestMember member) => member.Member.ArchiveWriter!.Status;
}
