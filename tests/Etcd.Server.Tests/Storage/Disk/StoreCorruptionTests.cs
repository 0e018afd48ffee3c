using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Corruption;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Tests.Io;
using Etcd.TestKit.Disk;
using Google.Protobuf;

namespace Etcd.Server.Tests.Storage.Disk;

/// <summary>
/// Goal: damage is found by whoever reads it and by the scrub, is told with file and offset, and what memory has is written again.
/// Method: bits are flipped in every kind of place of the files of a store that runs.
/// </summary>
public sealed class StoreCorruptionTests
{
    private const int Keys = 60;

    private readonly SimDisk _disk = new();

    public StoreCorruptionTests()
    {
        using var rig = new DiskRig(_disk) { Applied = 1 };
        for (int i = 0; i < Keys; i++)
            rig.Store.Put($"key{i:d2}", new string('v', 500), lease: i % 3);

        rig.Store.CompactNow(20);
        rig.Checkpoint();
    }

    [Fact]
    public void The_scrub_finds_a_flipped_bit_wherever_it_is_and_names_its_place() => ScrubFlippedBits(step: 7);

    [Fact]
    [Trait("Category", "CI")]
    public void The_scrub_finds_flipped_bits_in_many_more_places() => ScrubFlippedBits(step: 1);

    private void ScrubFlippedBits(int step)
    {
        foreach (string name in _disk.List(DiskRig.Folder).Where(n => n != "LOCK"))
        {
            string path = Path.Combine(DiskRig.Folder, name);
            int length = _disk.ReadAll(path).Length;
            for (int at = 0; at < length; at += step * (at is < 64 or > 29_000 ? 1 : 61))
            {
                using var rig = new DiskRig(_disk);
                _disk.FlipBits(path, at, 0x10);
                rig.Scrub();
                StoreCorruption found = Assert.Single(rig.Damages);
                Assert.Equal(path, found.File);
                Assert.InRange(found.Offset ?? 0, 0, at);
                Assert.Equal(found.IsLost, rig.Store.IsCorrupt);
                _disk.FlipBits(path, at, 0x10);
            }
        }
    }

    [Fact]
    public void A_scrub_of_a_whole_store_reads_everything_and_finds_nothing()
    {
        using var rig = new DiskRig(_disk);
        long bytes = _disk.List(DiskRig.Folder).Where(n => n != "LOCK").Sum(n => (long)_disk.ReadAll(DiskRig.Folder + "/" + n).Length);
        Assert.Equal(bytes, rig.Scrub());
        Assert.Equal(bytes, rig.Scrub());
        Assert.Equal(2, rig.Store.Scrubs);
        Assert.Empty(rig.Damages);
        Assert.False(rig.Store.IsCorrupt);
    }

    /// <summary>Who repairs the store must hear of it, or the records never come back.</summary>
    [Fact]
    public void Lost_records_are_reported_regardless_of_earlier_reports()
    {
        var told = new List<StoreCorruption>();
        var reports = new CorruptionReports { Found = told.Add };
        for (int at = 0; at < 5000; at++)
            reports.Report(new StoreException(StoreError.Corrupt, "index", "/s/1.seg", at), isLost: false);

        Assert.InRange(told.Count, 1, 2000);
        int before = told.Count;
        reports.Report(new StoreException(StoreError.Corrupt, "page", "/s/1.seg", 9000), isLost: true);
        reports.Report(new StoreException(StoreError.Corrupt, "page", "/s/1.seg", 9001), isLost: true);
        Assert.Equal(before + 1, told.Count);
        Assert.True(told[^1].IsLost);
    }

    [Fact]
    public void Reader_gets_an_error_for_lost_records_and_still_reads_the_rest()
    {
        using var rig = new DiskRig(_disk);
        FlipRecords();
        int lost = 0;
        for (int i = 0; i < Keys; i++)
        {
            try
            {
                Assert.True(rig.Store.TryGet(StoreTestExtensions.Bytes($"key{i:d2}"), out ReadOnlyMemory<byte> record, out _));
                Assert.Equal(500, KeyValueFields.Parse(record.Span).Value.Length);
            }
            catch (StoreException e)
            {
                Assert.Equal(StoreError.Corrupt, e.Error);
                lost++;
            }
        }

        // What is checked at once is lost at once: one page, of the store's four.
        Assert.InRange(lost, 1, Keys / 2);
        StoreCorruption found = Assert.Single(rig.Damages);
        Assert.EndsWith("0000000000000001.seg", found.File, StringComparison.Ordinal);
        Assert.True(found.IsLost);
        Assert.True(rig.Store.IsCorrupt);
    }

    [Fact]
    public void Unreadable_sector_counts_as_corruption()
    {
        var files = new ObservedFiles(_disk);
        using var rig = new DiskRig(files);
        files.Fails = true;
        StoreException found = Assert.Throws<StoreException>(() => rig.Store.HashKv(0, out _, out _));
        Assert.Equal((StoreError.Corrupt, true), (found.Error, found.Message.Contains("input/output error", StringComparison.Ordinal)));
        Assert.True(Assert.Single(rig.Damages).IsLost);
    }

    [Theory]
    [InlineData(9)]
    [InlineData(20)]
    [InlineData(-1)]
    public void Corrupt_data_is_rewritten_from_memory(int at)
    {
        string path = Path.Combine(DiskRig.Folder, "0000000000000001.seg");
        using (var rig = new DiskRig(_disk))
        {
            uint before = Hash(rig);
            _disk.FlipBits(path, at < 0 ? _disk.ReadAll(path).Length + at : at, 1);
            rig.Scrub();
            StoreCorruption found = Assert.Single(rig.Damages);
            Assert.False(found.IsLost);
            rig.Store.RewriteFile(found.File);
            rig.Finish();
            Assert.False(_disk.FileExists(path));
            Assert.False(rig.Store.IsDefragmenting);
            Assert.Equal(before, Hash(rig));
            rig.Scrub();
            Assert.Single(rig.Damages);
        }

        using var again = new DiskRig(_disk);
        again.Scrub();
        Assert.Empty(again.Damages);
    }

    [Fact]
    public void Records_that_are_still_in_memory_are_written_again()
    {
        using var rig = new DiskRig(_disk);
        rig.Store.Put("new", new string('n', 9000));
        rig.Store.Defragment();
        rig.Applied = 2;
        rig.Checkpoint();
        string path = Path.Combine(DiskRig.Folder, _disk.List(DiskRig.Folder).Last(n => n.EndsWith(".seg", StringComparison.Ordinal)));
        byte[] bytes = _disk.ReadAll(path);
        _disk.FlipBits(path, bytes.AsSpan().LastIndexOf("nnnnnnnn"u8), 1);
        rig.Scrub();
        StoreCorruption found = Assert.Single(rig.Damages);
        Assert.False(found.IsLost);
        rig.Store.RewriteFile(found.File);
        rig.Finish();
        using var again = new DiskRig(_disk.Crash(CrashKind.NothingUnsynced));
        again.Scrub();
        Assert.Empty(again.Damages);
        Assert.True(again.Store.TryGet("new"u8, out _, out _));
    }

    [Theory]
    [InlineData("MANIFEST")]
    [InlineData("MANIFEST.copy")]
    public void A_corrupt_manifest_is_replaced_by_the_next_checkpoint(string name)
    {
        using var rig = new DiskRig(_disk);
        _disk.FlipBits(DiskRig.Folder + "/" + name, 40, 1);
        rig.Scrub();
        StoreCorruption found = Assert.Single(rig.Damages);
        Assert.Equal((Path.Combine(DiskRig.Folder, name), false), (found.File, found.IsLost));
        rig.Store.RewriteFile(found.File);
        rig.Finish();
        rig.Scrub();
        Assert.Single(rig.Damages);
        Assert.Equal(_disk.ReadAll(DiskRig.Folder + "/MANIFEST"), _disk.ReadAll(DiskRig.Folder + "/MANIFEST.copy"));

        // It keeps its name: what is found in it later is something new.
        _disk.FlipBits(DiskRig.Folder + "/" + name, 40, 1);
        rig.Scrub();
        Assert.Equal([found, found], rig.Damages);
    }

    /// <summary>A crash between the two manifests leaves a copy that is older, and the files that only this one names go with the next start.</summary>
    [Fact]
    public void Manifest_copy_is_intact_after_any_crash_and_restart()
    {
        bool crashed = true;
        for (int operation = 1; crashed; operation++)
        {
            Assert.True(operation < 1000, "a checkpoint ends");
            SimDisk disk = _disk.Crash(CrashKind.EverythingUnsynced);
            var rig = new DiskRig(disk);
            // More than what is there, which is written again with it: its file goes.
            rig.Store.Put("new", new string('n', 100_000));
            rig.Applied = 2;
            disk.CrashAtOperation = disk.Operations + operation;
            crashed = Crashes(rig);
            disk = disk.Crash(CrashKind.EverythingUnsynced);
            ulong applied;
            using (var started = new DiskRig(disk))
                applied = started.Applied;

            disk.FlipBits(DiskRig.Folder + "/MANIFEST", 40, 1);
            using var copy = new DiskRig(disk);
            Assert.Equal(applied, copy.Applied);
            copy.Scrub();
            Assert.Empty(copy.Damages);
        }
    }

    [Fact]
    public void A_file_that_is_missing_is_not_waited_for_when_its_state_was_replaced()
    {
        string path = Path.Combine(DiskRig.Folder, "0000000000000001.seg");
        _disk.DeleteFile(path);
        using (var rig = new DiskRig(_disk, loads: false))
            rig.Taken.NoteCorruption(new StoreCorruption(path, null, "missing", IsLost: true));

        using var again = new DiskRig(_disk, loads: false) { Applied = 2 };
        Assert.NotNull(again.Taken.KnownCorruption);
        again.Store.Replace(again.Store.NewImport(), finishedCompact: -1, scheduledCompact: -1);
        again.Checkpoint();
        again.Taken.ForgetCorruption(isWhole: false);
        Assert.False(_disk.FileExists(DiskRig.Folder + "/DAMAGE"));
    }

    /// <summary>A note of damage in the head of a file, whose first runs do not count any more, ended each start.</summary>
    [Theory]
    [InlineData(null)]
    [InlineData(0)]
    [InlineData(30)]
    public void Known_corrupt_location_before_the_live_data_is_checked(int? offset)
    {
        using var rig = new DiskRig(_disk);
        // Small runs are written again with what follows them, behind their first place.
        for (int i = 1; i < 4; i++)
        {
            rig.Store.Put("more", new string('m', 100_000 * i));
            rig.Applied++;
            rig.Checkpoint();
        }

        string path = Assert.Single(_disk.List(DiskRig.Folder), n => n.EndsWith(".seg", StringComparison.Ordinal));
        rig.Store.CheckFirst(new StoreCorruption(Path.Combine(DiskRig.Folder, path), offset, "input/output error", IsLost: true));
        rig.Scrub();
        Assert.Empty(rig.Damages);
    }

    [Fact]
    public void A_corrupt_store_takes_writes_and_checkpoints_and_leaves_copying_and_compaction_alone()
    {
        using (var rig = new DiskRig(_disk))
        {
            FlipRecords();
            rig.Store.Defragment();
            // Those without a lease: of the others the lease is read when they are overwritten.
            for (int i = 0; i < Keys - 5; i += 3)
                rig.Store.Put($"key{i:d2}", "short");

            // Nobody has read the damage yet: the copy and the hash of the compaction do.
            rig.Store.Compact(rig.Store.CurrentRevision);
            rig.Store.Publish();
            rig.Applied = 5;
            rig.Finish();
            Assert.True(rig.Store.IsCorrupt);
            Assert.False(rig.Store.IsDefragmenting);
            rig.Checkpoint();
            Assert.Equal(5UL, rig.Durable);
            Assert.True(_disk.FileExists(DiskRig.Folder + "/0000000000000001.seg"));
        }

        using var again = new DiskRig(_disk);
        Assert.True(again.Store.TryGet("key03"u8, out ReadOnlyMemory<byte> record, out _));
        Assert.Equal(5, KeyValueFields.Parse(record.Span).Value.Length);
    }

    [Fact]
    public void Replacement_state_is_intact_and_the_corrupt_files_are_deleted()
    {
        using (var rig = new DiskRig(_disk))
        {
            FlipRecords();
            rig.Scrub();
            rig.Taken.NoteCorruption(Assert.Single(rig.Damages));
            Assert.True(_disk.FileExists(DiskRig.Folder + "/DAMAGE"));
            rig.Taken.ForgetCorruption(isWhole: false);
            Assert.True(_disk.FileExists(DiskRig.Folder + "/DAMAGE"));
            // A batch that met the damage half way is given up.
            rig.Store.Begin().Put("never"u8, "seen"u8, LeaseId.None);
            rig.Store.Abandon();
            Assert.False(rig.Step());
            StoreImport import = rig.Store.NewImport();
            for (int i = 0; i < 10; i++)
                import.Add(new Revision(100 + i, 0), isTombstone: false, Record($"k{i}", 100 + i));

            rig.Store.Replace(import, finishedCompact: -1, scheduledCompact: -1);
            Assert.False(rig.Store.IsCorrupt);
            Assert.False(rig.Store.TryGet("never"u8, out _, out _));
            rig.Applied = 9;
            rig.Checkpoint();
            Assert.False(_disk.FileExists(DiskRig.Folder + "/0000000000000001.seg"));
            Assert.False(_disk.FileExists(DiskRig.Folder + "/DAMAGE"));
        }

        using var again = new DiskRig(_disk);
        Assert.Equal(109, again.Store.CurrentRevision);
        again.Scrub();
        Assert.Empty(again.Damages);
    }

    [Fact]
    public void Known_corruption_is_remembered_until_its_file_is_gone()
    {
        using (var rig = new DiskRig(_disk))
        {
            FlipRecords();
            rig.Scrub();
            rig.Taken.NoteCorruption(rig.Damages[0]);
        }

        using (var rig = new DiskRig(_disk))
        {
            StoreCorruption known = rig.Taken.KnownCorruption!;
            Assert.EndsWith("0000000000000001.seg", known.File, StringComparison.Ordinal);
            Assert.InRange(known.Offset!.Value, 24, 5000);
            Assert.Contains("checksum mismatch", known.Reason, StringComparison.Ordinal);
            rig.Store.Replace(rig.Store.NewImport(), finishedCompact: -1, scheduledCompact: -1);
            Assert.False(rig.Taken.WasRepaired);
            rig.Applied = 3;
            rig.Checkpoint();
        }

        // What follows from the repair is not done yet.
        using (var rig = new DiskRig(_disk))
        {
            Assert.Null(rig.Taken.KnownCorruption);
            Assert.True(rig.Taken.WasRepaired);
            rig.Taken.ForgetCorruption(isWhole: false);
            Assert.False(_disk.FileExists(DiskRig.Folder + "/DAMAGE"));
        }

        using var healed = new DiskRig(_disk);
        Assert.False(healed.Taken.WasRepaired);
    }

    [Fact]
    public void Corruption_in_a_replaced_state_affects_only_its_readers()
    {
        using var rig = new DiskRig(_disk);
        using HistoryPin old = rig.Store.PinHistory();
        rig.Store.Replace(rig.Store.NewImport(), finishedCompact: -1, scheduledCompact: -1);
        FlipRecords();
        Assert.Throws<StoreException>(() => ReadAll(old));
        Assert.False(rig.Store.IsCorrupt);
        Assert.Empty(rig.Damages);
    }

    [Fact]
    public void A_full_disk_for_the_copy_of_the_manifest_leaves_the_manifest_and_no_old_copy()
    {
        using (var rig = new DiskRig(_disk))
        {
            rig.Store.Put("one", "more");
            rig.Applied = 2;
            rig.TryBegin();
            // Room for the records and one manifest beside those that are there.
            int manifest = _disk.ReadAll(DiskRig.Folder + "/MANIFEST").Length;
            for (int room = 0; room < 3 * manifest && rig.Durable != 2; room += 16)
            {
                rig.TryBegin();
                _disk.CapacityBytes = _disk.UsedBytes + room;
                rig.Finish();
            }

            Assert.Equal(2UL, rig.Durable);
        }

        _disk.CapacityBytes = long.MaxValue;
        using var again = new DiskRig(_disk);
        Assert.Equal(2UL, again.Applied);
        Assert.True(again.Store.TryGet("one"u8, out _, out _));
        if (_disk.FileExists(DiskRig.Folder + "/MANIFEST.copy"))
            Assert.Equal(_disk.ReadAll(DiskRig.Folder + "/MANIFEST"), _disk.ReadAll(DiskRig.Folder + "/MANIFEST.copy"));
    }

    [Fact]
    public void A_hash_can_be_cancelled()
    {
        using var rig = new DiskRig(_disk);
        using var cancelled = new CancellationTokenSource();
        cancelled.Cancel();
        Assert.Throws<OperationCanceledException>(() => rig.Store.HashKv(0, readsValues: true, cancelled.Token, out _, out _));
        Assert.Equal(ReadStatus.Ok, rig.Store.HashKv(0, readsValues: true, CancellationToken.None, out _, out _));
    }

    private static bool Crashes(DiskRig rig)
    {
        try
        {
            rig.Checkpoint();
            return false;
        }
        catch (SimulatedCrashException)
        {
            return true;
        }
    }

    private static void ReadAll(HistoryPin history)
    {
        for (HistoryPin.HistoryReader reader = history.Read(); reader.MoveNext();)
            Assert.False(reader.Stored.IsEmpty);
    }

    private static uint Hash(DiskRig rig)
    {
        rig.Store.HashKv(0, out HistoryHash hash, out _);
        return hash.Hash;
    }

    private static byte[] Record(string key, long revision) => new Protocol.Mvccpb.KeyValue
    {
        Key = ByteString.CopyFromUtf8(key),
        CreateRevision = revision,
        ModRevision = revision,
        Version = 1,
    }.ToByteArray();

    // Behind the head of the file: in the first page of records.
    private void FlipRecords() => _disk.FlipBits(DiskRig.Folder + "/0000000000000001.seg", 4000, 4);
}
