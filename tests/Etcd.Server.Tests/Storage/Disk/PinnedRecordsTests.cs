using System.Globalization;
using Etcd.Server.Storage;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Storage.Disk;

/// <summary>
/// Goal: a long answer that is read piece by piece is what it would be at once, whatever is written, compacted and given back to the disk in
/// between, and holds nothing when it is over. Method: a store with values of several pieces, most on the disk only; the same query with and
/// without a bound.
/// </summary>
public sealed class PinnedRecordsTests : IDisposable
{
    private const int Keys = 3000;
    private const int ValueBytes = 7000;

    private readonly SimDisk _disk = new();
    private readonly DiskRig _rig;

    public PinnedRecordsTests()
    {
        using (var first = new DiskRig(_disk) { Applied = 1 })
        {
            var random = new Random(3);
            int[] keys = [.. Enumerable.Range(0, Keys)];
            random.Shuffle(keys);
            foreach (int key in keys)
                first.Store.Put(Name(key), key.ToString(CultureInfo.InvariantCulture) + new string((char)('a' + (key % 26)), ValueBytes));

            first.Checkpoint();
            _disk.KillProcess();
        }

        _rig = new DiskRig(_disk) { Applied = 2 };
        for (int key = 0; key < Keys; key += 10)
            _rig.Store.Put(Name(key), "new" + new string('n', ValueBytes));
    }

    public static TheoryData<string, int, bool> Queries => new()
    {
        { "key", 0, false },
        { "key", Keys - 1, false },
        { "key", Keys, false },
        { "key", 0, true },
        { "mod", 0, true },
        { "version", Keys - 7, false },
    };

    public void Dispose() => _rig.Dispose();

    [Theory]
    [MemberData(nameof(Queries))]
    [Trait("Category", "CI")]
    public void Chunks_add_up_to_the_full_response(string target, int limit, bool descends)
    {
        RangeResult whole = Read(long.MaxValue, Query());
        RangeResult pinned = Read(PinnedRecords.ChunkBytes, Query());
        Assert.Equal((whole.Count, whole.More, whole.Revision), (pinned.Count, pinned.More, pinned.Revision));
        Assert.True(pinned.Kvs.IsEmpty);
        Assert.Equal((whole.Kvs.Length, whole.KvBytes), (pinned.Pinned!.Count, pinned.Pinned.Bytes));
        Same(whole, pinned.Pinned);

        RangeQuery Query() => All() with
        {
            Limit = limit,
            SortTarget = target switch { "key" => RangeSortTarget.Key, "mod" => RangeSortTarget.Mod, _ => RangeSortTarget.Version },
            SortOrder = descends ? RangeSortOrder.Descend : RangeSortOrder.Ascend,
        };
    }

    [Fact]
    public void Concurrent_changes_do_not_affect_a_pinned_response()
    {
        RangeResult whole = Read(long.MaxValue, All());
        byte[][] expected = [.. whole.Kvs.ToArray().Select(kv => kv.ToArray())];
        whole.Clear();
        RangeResult pinned = Read(PinnedRecords.ChunkBytes, All());
        var piece = new RangeResult();
        int at = 0;
        for (int round = 0; pinned.Pinned!.ReadNext(piece); round++)
        {
            foreach (ReadOnlyMemory<byte> kv in piece.Kvs)
                Assert.True(kv.Span.SequenceEqual(expected[at]), $"record {at++} after {round} compactions");

            piece.Clear();
            for (int key = 0; key < Keys; key++)
                _rig.Store.Put(Name(key), "later");

            _rig.Store.Compact(_rig.Store.CurrentRevision);
            _rig.Applied++;
            _rig.Store.Defragment();
            _rig.Checkpoint();
        }

        Assert.Equal(Keys, at);
        Assert.True(_disk.OpenFiles > 2, "the old files are held");
        int releases = _rig.Releases;
        Read(1, All()).Clear();
        Assert.Equal(releases + 1, _rig.Releases);
        pinned.Clear();
        _rig.Finish();
        Assert.InRange(_disk.OpenFiles, 1, 2);
    }

    [Fact]
    [Trait("Category", "CI")]
    public void Many_small_records_are_read_at_once()
    {
        const int More = (2 * PinnedRecords.ItemsMax) + 5;
        for (int i = 0; i < More; i++)
            _rig.Store.Put("small" + i.ToString("d6", CultureInfo.InvariantCulture), "s");

        foreach (int limit in new[] { 0, PinnedRecords.ItemsMax - 1, PinnedRecords.ItemsMax, PinnedRecords.ItemsMax + 1, More - 1, More, More + 1 })
        {
            RangeResult whole = Read(long.MaxValue, Small());
            RangeResult bounded = Read(PinnedRecords.ChunkBytes, Small());
            Assert.Null(bounded.Pinned);
            Assert.Equal(
                (whole.Count, whole.More, whole.KvBytes, whole.Kvs.Length), (bounded.Count, bounded.More, bounded.KvBytes, bounded.Kvs.Length));
            Assert.True(whole.Kvs[^1].Span.SequenceEqual(bounded.Kvs[^1].Span));

            RangeQuery Small() => new() { Key = "small"u8, RangeEnd = "smalm"u8, Limit = limit };
        }
    }

    [Fact]
    public void Pinned_response_needs_memory_for_only_one_chunk()
    {
        RangeResult pinned = Read(PinnedRecords.ChunkBytes, All());
        var piece = new RangeResult();
        Assert.True(pinned.Pinned!.ReadNext(piece));
        Assert.InRange(piece.KvBytes, PinnedRecords.ChunkBytes * 0.95, PinnedRecords.ChunkBytes);
        pinned.Clear();
    }

    private static string Name(int key) => "k" + key.ToString("d5", CultureInfo.InvariantCulture);

    private static RangeQuery All() => new() { Key = "\0"u8, RangeEnd = "\0"u8 };

    private static void Same(RangeResult whole, PinnedRecords pinned)
    {
        int at = 0;
        var piece = new RangeResult();
        for (; pinned.ReadNext(piece); piece.Clear())
        {
            foreach (ReadOnlyMemory<byte> kv in piece.Kvs)
                Assert.True(kv.Span.SequenceEqual(whole.Kvs[at++].Span), $"record {at - 1}");
        }

        Assert.Equal(whole.Kvs.Length, at);
        pinned.Dispose();
    }

    private RangeResult Read(long bytesMax, in RangeQuery query)
    {
        var result = new RangeResult { BytesMax = bytesMax };
        Assert.Equal(ReadStatus.Ok, _rig.Store.Range(query, result));
        return result;
    }
}
