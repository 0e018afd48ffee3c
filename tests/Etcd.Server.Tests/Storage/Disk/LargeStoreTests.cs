using Etcd.Server.Bolt;
using Etcd.Server.Io;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Tests.Io;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Storage.Disk;

/// <summary>
/// Goal: routine work does not read the whole store, and the writer thread does not wait for the disk to free space. Method: a restarted
/// store of large values on a disk that counts bytes, compared with the same history in memory.
/// </summary>
public sealed class LargeStoreTests : IDisposable
{
    private const string File = DiskRig.Folder + "/0000000000000001.seg";

    private readonly SimDisk _disk = new();
    private readonly MvccStore _inMemory = new();
    private readonly ObservedFiles _files;
    private readonly DiskRig _rig;

    public LargeStoreTests()
    {
        using (var first = new DiskRig(_disk) { Applied = 1 })
        {
            Fill(first.Store);
            first.Checkpoint();
        }

        Fill(_inMemory);
        _disk.KillProcess();
        _files = new ObservedFiles(_disk);
        _rig = new DiskRig(_files);
        _files.ReadBytes = 0;
    }

    [Fact]
    public void Members_compare_hashes_and_compact_without_reading_values()
    {
        AssertSameHash(0);
        foreach (long revision in new[] { 40, 80 })
        {
            _inMemory.CompactNow(revision);
            _rig.Store.CompactNow(revision);
            AssertSameHash(revision);
            AssertSameHash(300);
        }

        Assert.InRange(_files.ReadBytes, 1, _rig.Store.SizeInUseBytes / 100);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    [Trait("Category", "CI")]
    public void A_corrupt_or_missing_trailer_is_bypassed(int offset)
    {
        ExtentPlace first = _rig.Taken.Current!.Extents[0].Place;
        ExtentPlace last = _rig.Taken.Current.Extents[^1].Place;
        _disk.FlipBits(File, first.Offset + first.DataBytes + first.IndexBytes + offset, 1);
        using (IDataFile file = _disk.Open(File, FileOpenMode.ReadWrite))
            file.SetLength(last.Offset + last.DataBytes + last.IndexBytes + offset);

        AssertSameHash(0);

        Assert.True(_files.ReadBytes > first.DataBytes + last.DataBytes);
        Assert.Empty(_rig.Damages);
    }

    [Fact]
    public void The_hash_that_a_client_requests_still_finds_corrupt_values()
    {
        _disk.FlipBits(File, 4000, 1);

        Assert.Throws<StoreException>(() => _rig.Store.HashKv(0, out _, out _));
    }

    [Fact]
    public void A_snapshot_reads_values_once_and_is_little_larger_than_they_are()
    {
        using HistoryPin history = _rig.Store.PinHistory();
        var writer = new BoltWriter([new BoltBucket("key", () => new HistoryCursor(history))]);
        Assert.Equal(0, _files.ReadBytes);

        writer.WriteTo(Stream.Null);

        Assert.InRange(writer.Length, _files.ReadBytes, _files.ReadBytes * 1.08);
    }

    [Fact]
    public void Deleted_files_are_closed_by_the_disk_thread()
    {
        using (_rig.Store.PinHistory())
        {
            _rig.Store.CompactNow(_rig.Store.CurrentRevision);
            _rig.Finish();
            Assert.False(_disk.FileExists(File));
        }

        int open = _disk.OpenFiles;
        _rig.Store.Finish();
        Assert.Equal(open, _disk.OpenFiles);
        Assert.True(_rig.Store.RunDiskOnce());
        Assert.Equal(open - 1, _disk.OpenFiles);
    }

    public void Dispose() => _rig.Dispose();

    private static void Fill(MvccStore store)
    {
        var random = new Random(1);
        for (int i = 0; i < 500; i++)
        {
            string key = $"key{random.Next(30)}";
            if (i % 7 == 0)
                store.Delete(key);
            else
                store.Put(key, random.GetHexString(random.Next(2000, 20_000)));
        }
    }

    private void AssertSameHash(long revision)
    {
        _inMemory.HashKv(revision, out HistoryHash expected, out _);
        Assert.Equal(ReadStatus.Ok, _rig.Store.HashKv(revision, readsValues: false, CancellationToken.None, out HistoryHash actual, out _));
        Assert.Equal(expected, actual);
    }
}
