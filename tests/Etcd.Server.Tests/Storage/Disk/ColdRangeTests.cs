using System.Globalization;
using System.Text;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Reads;
using Etcd.TestKit;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Storage.Disk;

/// <summary>
/// Goal: a long range over records that are on the disk only gives what a short one gives, at any revision and in any order, with few reads and
/// with memory for its records. Method: a store whose keys stand in the files in another order than their own, restarted, compared with what was put.
/// </summary>
public sealed class ColdRangeTests
{
    private const int Keys = 4000;

    // More than what is read in one go.
    private const int LargeBytes = RecordFetch.RunBytesMax + 50_000;

    private readonly SimDisk _disk = new();
    private readonly Dictionary<string, string> _first = [];
    private readonly Dictionary<string, string> _second = [];
    private readonly long _firstRevision;

    public ColdRangeTests()
    {
        using var rig = new DiskRig(_disk) { Applied = 1 };
        var random = new Random(5);
        Put(rig, random, _first);
        _firstRevision = rig.Store.CurrentRevision;
        foreach ((string key, string value) in _first)
            _second[key] = value;

        Put(rig, random, _second, keys => keys.Where(k => k % 3 != 0));
        rig.Checkpoint();
        _disk.KillProcess();
    }

    [Fact]
    public void Written_values_are_read_at_both_revisions()
    {
        using var rig = new DiskRig(_disk);
        Check(rig.Store, _second, 0);
        Check(rig.Store, _first, _firstRevision);
        // Again, with a part of it in the cache.
        Check(rig.Store, _second, 0);
        foreach (int limit in new[] { 1, RecordFetch.BatchMin - 1, RecordFetch.BatchMin, 100, RecordFetch.CachedMax, RecordFetch.CachedMax + 1 })
            Check(rig.Store, _first, _firstRevision, limit);
    }

    [Fact]
    public void Orders_by_value_are_right()
    {
        using var rig = new DiskRig(_disk);
        var result = new RangeResult();
        rig.Store.Range(All() with { SortTarget = RangeSortTarget.Value, SortOrder = RangeSortOrder.Descend }, result);
        string[] expected = [.. _second.Values.OrderDescending(StringComparer.Ordinal)];
        for (int i = 0; i < expected.Length; i++)
            Assert.Equal(expected[i], Encoding.ASCII.GetString(KeyValueFields.Parse(result.Kvs[i].Span).Value));
    }

    [Fact]
    public void Adjacent_records_are_read_together()
    {
        using var rig = new DiskRig(_disk);
        long before = _disk.Reads;
        var result = new RangeResult();
        rig.Store.Range(All(), result);
        Assert.Equal(Keys, result.Kvs.Length);
        long reads = _disk.Reads - before;
        long pages = _disk.List(DiskRig.Folder).Where(n => n.EndsWith(".seg", StringComparison.Ordinal))
            .Sum(n => _disk.ReadAll(DiskRig.Folder + "/" + n).Length / StoreFormat.PageBytes);
        Assert.True(reads < pages / 4, $"{reads} reads of {pages} pages");
    }

    [Fact]
    public void A_response_takes_the_memory_of_its_records()
    {
        using var rig = new DiskRig(_disk);
        var result = new RangeResult();
        rig.Store.Range(All() with { CountOnly = true }, result);
        // Not at once: a collection that another test causes may empty the pools in the middle of it.
        long took = Allocations.OfTheLeastBatch(1, () =>
        {
            result = new RangeResult();
            rig.Store.Range(All(), result);
        });
        // What is read in one go may be more than a pool has; the list of keys grows by doubling.
        long bound = result.KvBytes + (2 * RecordFetch.RunBytesMax) + (400L * Keys);
        Assert.True(took < bound, $"{took} bytes for {result.KvBytes} of records");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Nonblocking_read_succeeds_only_without_disk_access(bool isCached)
    {
        using var rig = new DiskRig(_disk);
        _disk.IsCached = isCached;
        var result = new RangeResult();
        foreach (string name in _second.Keys)
        {
            var query = new RangeQuery { Key = Encoding.ASCII.GetBytes(name) };
            long before = _disk.Reads;
            bool answered = rig.Store.TryRangeWithoutWaiting(query, int.MaxValue, result);
            Assert.Equal(before, _disk.Reads);

            Assert.True(rig.Store.TryGet(query.Key, out ReadOnlyMemory<byte> record, out _));
            Assert.Equal(answered, _disk.Reads == before);
            if (answered)
                Assert.Equal(record, Assert.Single(result.Kvs.ToArray()));

            // The store's cache has room for all, but neither cache is asked for more than two pages.
            bool isShort = record.Length <= StoreFormat.PageBytes;
            Assert.True(answered || !isCached || !isShort);
            Assert.True(rig.Store.TryRangeWithoutWaiting(query, record.Length, result) || !isShort);
            Assert.False(rig.Store.TryRangeWithoutWaiting(query, record.Length - 1, result));
        }
    }

    [Fact]
    [Trait("Category", "Random")]
    public void Nonblocking_read_matches_a_blocking_read() => Seeded.EachRandom(1, random =>
    {
        using var rig = new DiskRig(_disk);
        _disk.IsCached = true;
        long now = rig.Store.CurrentRevision;
        RangeResult expected = new(), actual = new();
        foreach (string name in _second.Where(pair => pair.Value.Length < 1000).Select(pair => pair.Key))
        {
            var query = new RangeQuery
            {
                Key = Encoding.ASCII.GetBytes(random.Next(10) == 0 ? "missing" : name),
                RangeEnd = random.Next(10) == 0 ? "a"u8 : default,
                Revision = random.Next(10) == 0 ? _firstRevision : -random.Next(2),
                Limit = random.Next(3),
                KeysOnly = random.Next(4) == 0,
                CountOnly = random.Next(4) == 0,
                SortTarget = (RangeSortTarget)random.Next(5),
                SortOrder = (RangeSortOrder)random.Next(3),
                MinModRevision = random.Next(2) * random.NextInt64(now),
                MaxCreateRevision = random.Next(2) * random.NextInt64(now),
            };
            bool answered = rig.Store.TryRangeWithoutWaiting(query, int.MaxValue, actual);
            Assert.Equal(query.RangeEnd.IsEmpty && query.Revision <= 0 && query.SortTarget != RangeSortTarget.Value, answered);
            rig.Store.Range(query, expected);
            if (answered)
                Assert.Equal(Text(expected), Text(actual));
        }

        static string Text(RangeResult result) =>
            $"{result.Revision} {result.Count} {result.More} {result.KvBytes} {string.Join(' ', result.Kvs.ToArray().Select(kv => Convert.ToHexString(kv.Span)))}";
    });

    [Fact]
    public void Nonblocking_read_leaves_a_corrupt_page_to_a_blocking_read()
    {
        _disk.FlipBits(FirstFile(), 100_000, 4);
        using var rig = new DiskRig(_disk);
        _disk.IsCached = true;
        var result = new RangeResult();
        byte[][] refused =
        [
            .. _second.Where(pair => pair.Value.Length < 1000).Select(pair => Encoding.ASCII.GetBytes(pair.Key))
                .Where(key => !rig.Store.TryRangeWithoutWaiting(new RangeQuery { Key = key }, int.MaxValue, result)),
        ];
        Assert.NotEmpty(refused);
        Assert.All(refused, key => Assert.Equal(StoreError.Corrupt, Assert.Throws<StoreException>(() => rig.Store.Range(new RangeQuery { Key = key }, result)).Error));
    }

    [Fact]
    public void A_hash_reads_each_run_once()
    {
        using var rig = new DiskRig(_disk);
        long before = _disk.Reads;
        Assert.Equal(ReadStatus.Ok, rig.Store.HashKv(0, out _, out _));
        Assert.InRange(_disk.Reads - before, 1, rig.Store.Log.Segments.Length);
    }

    [Fact]
    public void A_corrupt_page_is_found_by_a_long_range_and_named()
    {
        string path = FirstFile();
        _disk.FlipBits(path, 100_000, 4);
        using var rig = new DiskRig(_disk);
        StoreException found = Assert.Throws<StoreException>(() => rig.Store.Range(All() with { Revision = _firstRevision }, new RangeResult()));
        Assert.Equal((StoreError.Corrupt, path), (found.Error, found.File));
        Assert.InRange(100_000 - found.Offset!.Value, 0, StoreFormat.PageBytes - 1);
    }

    private static RangeQuery All() => new() { Key = "\0"u8, RangeEnd = "\0"u8 };

    private string FirstFile() => Path.Combine(DiskRig.Folder, _disk.List(DiskRig.Folder).First(n => n.EndsWith(".seg", StringComparison.Ordinal)));

    private static void Put(DiskRig rig, Random random, Dictionary<string, string> into, Func<IEnumerable<int>, IEnumerable<int>>? choose = null)
    {
        int[] keys = [.. Enumerable.Range(0, Keys)];
        random.Shuffle(keys);
        foreach (int key in choose?.Invoke(keys) ?? keys)
        {
            int bytes = random.Next(1000) == 0 ? LargeBytes : random.Next(50) == 0 ? random.Next(20_000) : random.Next(300);
            string name = "k" + key.ToString("d5", CultureInfo.InvariantCulture);
            string value = key.ToString(CultureInfo.InvariantCulture) + new string((char)('a' + random.Next(26)), bytes);
            rig.Store.Put(name, value);
            into[name] = value;
        }
    }

    private static void Check(MvccStore store, Dictionary<string, string> expected, long revision, int limit = 0)
    {
        var result = new RangeResult();
        Assert.Equal(ReadStatus.Ok, store.Range(All() with { Revision = revision, Limit = limit }, result));
        Assert.Equal(limit > 0 ? limit : expected.Count, result.Kvs.Length);
        string? before = null;
        foreach (ReadOnlyMemory<byte> kv in result.Kvs)
        {
            var fields = KeyValueFields.Parse(kv.Span);
            string key = Encoding.ASCII.GetString(fields.Key);
            Assert.True(string.CompareOrdinal(before, key) < 0, $"{key} behind {before}");
            Assert.True(expected[key] == Encoding.ASCII.GetString(fields.Value), $"the value of {key} at {revision}");
            before = key;
        }
    }
}
