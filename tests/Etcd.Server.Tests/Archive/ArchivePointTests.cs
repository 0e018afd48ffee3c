using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Io;
using Etcd.Server.Node;
using Etcd.Server.Tests.Node;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Archive;

/// <summary>Which points can be restored from an archive that is damaged or has ended, and how the others are refused.</summary>
public sealed class ArchivePointTests
{
    private readonly SharedDisk _archive = new();

    private string FirstTimeline => _archive.Reader().List()[^1].Name.ToString();

    [Theory]
    [InlineData(2, true)]
    [InlineData(2, false)]
    [InlineData(4, true)]
    [InlineData(4, false)]
    public void Lost_chunk_hides_later_entries_but_not_earlier_ones(int lost, bool isDeleted)
    {
        TestCluster cluster = _archive.Start(pace: TestCluster.QuickPace with { ChunksPerMerge = 60 });
        (long Revision, ArchivePoint Time)[] writes = [.. Enumerable.Range(0, 5).Select(_ => (cluster.WriteAndWait(), _archive.Now))];
        Timeline timeline = _archive.Reader().List()[0];
        string path = $"{SharedDisk.Folder}/{timeline.Name.Log}{timeline.Chunks.Single(p => p.Revision == writes[lost].Revision)}";
        if (isDeleted)
            _archive.Disk.DeleteFile(path);
        else
            _archive.Disk.FlipBits(path, 0, 0xff);

        (long before, ArchivePoint then) = writes[lost - 1];
        Assert.Contains(isDeleted ? "has a gap" : "is corrupt", Assert.Single(_archive.Verify()), StringComparison.Ordinal);
        Assert.EndsWith($"--to {before}", _archive.Refusal(ArchivePoint.End), StringComparison.Ordinal);
        Assert.EndsWith($"--to {before}", _archive.Refusal(writes[lost].Time), StringComparison.Ordinal);
        Assert.Equal(before, _archive.RevisionAt(ArchivePoint.AtRevision(before)));
        Assert.Equal(before, _archive.RevisionAt(then));
    }

    [Fact]
    public void Entries_before_the_corruption_in_a_chunk_are_used()
    {
        TestCluster cluster = _archive.Start();
        long[] revisions = [.. Enumerable.Range(0, 10).Select(i => cluster.Write($"key{i}"))];
        cluster.Wait(1);
        string path = _archive.Objects().Last(name => name.EndsWith(".wal.gz", StringComparison.Ordinal));
        _archive.Disk.FlipBits(path, _archive.Disk.ReadAll(path).Length - 30, 0xff);

        _archive.Refusal(ArchivePoint.End);
        Assert.Equal(revisions[5], _archive.RevisionAt(ArchivePoint.AtRevision(revisions[5])));
    }

    [Fact]
    public void Older_state_and_the_log_replace_a_corrupt_state()
    {
        TestCluster cluster = _archive.Start();
        cluster.Write();
        cluster.Idle(hours: 25);
        long last = cluster.WriteAndWait();
        Timeline timeline = _archive.Reader().List()[0];
        string part = FullStateManifest.PartName(timeline.Name, timeline.States[1], 0);
        _archive.Disk.FlipBits($"{SharedDisk.Folder}/{part}", 20, 0xff);

        RestoredPoint restored = _archive.Restore(ArchivePoint.End).Point;
        Assert.Equal(last, restored.Revision);
        Assert.Single(restored.Corruption);
        Assert.Equal(restored.Corruption, _archive.Verify());
    }

    [Fact]
    public void The_quiet_time_before_a_disk_loss_is_restorable_but_not_a_time_when_the_archive_was_away()
    {
        TestCluster cluster = _archive.Start();
        long last = cluster.Write();
        cluster.Wait(30);
        ArchivePoint quiet = _archive.Now;
        _archive.IsAway = true;
        cluster.WriteAndWait();
        ArchivePoint away = _archive.Now;
        _archive.IsAway = false;
        Assert.StartsWith($"the archive does not have {away}", _archive.Refusal(away), StringComparison.Ordinal);

        TestCluster empty = _archive.Start();
        Assert.Equal(last, _archive.RevisionAt(quiet with { Timeline = FirstTimeline }));
        Assert.Contains(FirstTimeline, _archive.Refusal(quiet with { Lineage = empty[1].Member.ArchiveWriter!.Lineage }), StringComparison.Ordinal);
        Assert.Contains("is ambiguous", _archive.Refusal(ArchivePoint.End), StringComparison.Ordinal);
        Assert.EndsWith("is in the future", _archive.Refusal(ArchivePoint.At(_archive.Clock.GetUtcNow().AddHours(23))), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("runs")]
    [InlineData("dies")]
    [InlineData("stops")]
    public void Every_revision_after_live_restores_is_restorable_whether_the_leader(string fate)
    {
        TestCluster cluster = _archive.Start(3);
        byte[] snapshot = _archive.SnapshotAt(ArchivePoint.End);
        // No time passes, so the archive sees none of this before the leader's fate.
        long[] revisions = [cluster.Write(), cluster.RestoreLive(snapshot).Revision, cluster.Write(), cluster.RestoreLive(snapshot).Revision, cluster.Write()];
        if (fate == "dies")
            cluster.Elect().Crash();

        if (fate == "stops")
            cluster.Elect().Stop();
        else
            cluster.Wait(8);

        Assert.All(revisions, revision => Assert.Equal(revision, _archive.RevisionAt(ArchivePoint.AtRevision(revision))));
        Assert.Equal(revisions[^1], _archive.RevisionAt(ArchivePoint.End));
        Assert.Empty(_archive.Verify());
        cluster.Wait(20);
        Assert.All(cluster.Running, member => Assert.Equal(0, member.Store.OpenReads));
    }

    [Fact]
    public void The_state_before_a_live_restore_is_not_passed_off_as_the_newest()
    {
        TestCluster cluster = _archive.Start();
        cluster.Write();
        SwitchedState switched = cluster.RestoreLive(_archive.SnapshotAt(ArchivePoint.End));
        cluster.Wait(3);
        _archive.Disk.DeleteTree($"{SharedDisk.Folder}/{_archive.Reader().List()[0].Name}");

        Assert.Contains($"ask for revision {switched.ReplacedRevision}", _archive.Refusal(ArchivePoint.End), StringComparison.Ordinal);
        _archive.Refusal(_archive.Now);
        Assert.Contains("the restored state is missing", Assert.Single(_archive.Verify()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(365)]
    [InlineData(-365)]
    public void A_time_is_refused_only_where_a_wrong_clock_makes_it_uncertain(int days)
    {
        TestCluster cluster = _archive.Start();
        (long Revision, ArchivePoint Time) before = (cluster.WriteAndWait(), _archive.Now);
        cluster[1].Clock.Error = TimeSpan.FromDays(days);
        cluster.WriteAndWait();
        ArchivePoint during = _archive.Now;
        cluster[1].Clock.Error = default;
        (long Revision, ArchivePoint Time) after = (cluster.WriteAndWait(), _archive.Now);

        Assert.Equal(before.Revision, _archive.RevisionAt(before.Time));
        Assert.Equal(after.Revision, _archive.RevisionAt(after.Time));
        Assert.Contains("clock was wrong", _archive.Refusal(during), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(60)]
    [InlineData(-60)]
    public void A_time_is_refused_where_a_follower_and_the_leader_disagree(int minutes)
    {
        TestCluster cluster = _archive.Start(3);
        long before = cluster.WriteAndWait();
        cluster.Idle(hours: 3);
        cluster.Wait(2);
        DateTimeOffset written = _archive.Clock.GetUtcNow();
        TestMember follower = cluster.Running.First(m => m != cluster.Leader);
        follower.Clock.Error = TimeSpan.FromMinutes(minutes);
        cluster.Finish(follower.Put("k"));
        cluster.Wait(5);
        cluster.Idle(hours: 3);

        Assert.Contains("clock was wrong", _archive.Refusal(ArchivePoint.At(written.AddMinutes(minutes / 2))), StringComparison.Ordinal);
        Assert.Equal(before, _archive.RevisionAt(ArchivePoint.At(written.AddMinutes(-90))));
        Assert.Equal(before + 1, _archive.RevisionAt(ArchivePoint.At(written.AddMinutes(90))));
    }

    [Fact]
    public void A_timeline_without_marks_holds_only_until_another_cluster_begins()
    {
        long last = _archive.Start().WriteAndWait();
        foreach (string path in _archive.Objects().Where(path => _archive.Disk.ReadAll(path).Length == 0).ToArray())
            _archive.Disk.DeleteFile(path);

        ArchivePoint quiet = _archive.Now;
        _archive.Start();
        _archive.Clock.Advance(TimeSpan.FromMinutes(5));

        Assert.Equal(last, _archive.RevisionAt(quiet with { Timeline = FirstTimeline }));
        Assert.Contains("is ambiguous", _archive.Refusal(_archive.Now), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(100, 50, 1_000_000_103, 1_000_000_050, 1)]
    [InlineData(100, 50, 2_000_000_103, 2_000_000_050, 1)]
    [InlineData(101, 51, 1_000_000_103, 1_000_000_050, 2)]
    [InlineData(110, 50, 1_000_000_103, 1_000_000_050, 2)]
    [InlineData(110, 60, 103, 50, 2)]
    [InlineData(100, 50, 9000, 7000, 1)]
    public void A_lineage_of_an_earlier_release_has_two_ends_if_it_went_on_after_a_recovery(long index, long revision, long nextIndex, long nextRevision, int ends)
    {
        static Timeline At(long index, long revision) => new(new(DateTimeOffset.FromUnixTimeSeconds(index), 1, new(1)), [new(new((ulong)index), revision, 1, new(1))], []);
        Timeline left = At(index, revision);

        Assert.Equal(ends, Branches.OpenEnds([new Lineage(left.Name, [left, At(nextIndex, nextRevision)])]).Length);
    }

    [Fact]
    public void A_verification_misses_no_timeline_between_two_others()
    {
        TestCluster cluster = _archive.Start();
        byte[] snapshot = _archive.SnapshotAt(ArchivePoint.End);
        cluster.RestoreLive(snapshot);
        cluster.RestoreLive(snapshot);
        cluster.Wait(3);
        TimelineName middle = _archive.Reader().List()[1].Name;
        _archive.Disk.DeleteTree($"{SharedDisk.Folder}/{middle}");

        Assert.Equal([$"timeline {middle} is missing in the archive"], _archive.Verify());
    }

    [Fact]
    public void Writes_of_a_copy_while_the_original_was_stopped_are_not_in_the_originals_history()
    {
        TestCluster cluster = _archive.Start();
        cluster[1].Stop();
        SimDisk original = cluster[1].Disk.Crash(CrashKind.NothingUnsynced);
        cluster[1].Crash();
        cluster[1].Boot();
        cluster.WriteAndWait("copy");
        ArchivePoint drill = _archive.Now;
        cluster[1].Stop();
        cluster[1].Disk = original;
        cluster[1].Boot(forced: true);
        cluster.Wait(4);

        _archive.Refusal(drill with { Lineage = cluster[1].Member.ArchiveWriter!.Lineage });
    }

    [Fact]
    public void A_cluster_on_a_copy_of_the_data_directory_does_not_mix_into_the_original()
    {
        TestCluster original = _archive.Start();
        long shared = original.WriteAndWait();
        var copy = new TestCluster(1, _archive.Open, _archive.Clock);
        original[1].Stop();
        SimDisk disk = original[1].Disk;
        (original[1].Disk, copy[1].Disk) = (disk.Crash(CrashKind.NothingUnsynced), disk.Crash(CrashKind.NothingUnsynced));
        original[1].Boot();
        original.Wait(2);
        copy[1].Boot();
        copy.WriteAndWait("copy");
        original.Wait(20);

        Assert.Equal(1, original[1].Told("a copy of this cluster's data directory"));
        Assert.Equal(shared, _archive.RevisionAt(ArchivePoint.End with { Lineage = original[1].Member.ArchiveWriter!.Lineage }));
        _archive.Refusal(ArchivePoint.AtRevision(shared + 1));
    }
}
