using Etcd.Protocol.Mvccpb;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.TestKit;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Storage.Disk;

/// <summary>
/// Goal: keys that are carried into another history stay exactly as they are, and all members get the same hash. Method: two random histories
/// over the same keys and revisions are merged in memory, in files and on a full disk, then exported, compacted and reloaded.
/// </summary>
[Trait("Category", "CI")]
public sealed class ImportMergeTests
{
    private enum Place
    {
        Memory,
        Files,
        FullDisk,
    }

    [Theory]
    [Trait("Category", "Random")]
    [InlineData(15, 10)]
    [InlineData(1, 60_000)]
    public void Carried_keys_are_unchanged_wherever_the_state_is_stored(int seeds, int valueBytes) =>
        Seeded.Each(seeds, seed => Assert.Single(Enum.GetValues<Place>().Select(place => Merge(seed, valueBytes, place)).Distinct()));

    [Theory]
    [Trait("Category", "Random")]
    [InlineData(100, 10)]
    [InlineData(2, 60_000)]
    public void Carried_keys_are_unchanged_in_many_runs(int seeds, int valueBytes) =>
        Carried_keys_are_unchanged_wherever_the_state_is_stored(seeds, valueBytes);

    [Fact]
    public void Erasing_keys_does_not_grow_the_index()
    {
        string[] keys = [.. Enumerable.Range(0, 50_000).Select(static i => $"k{i}")];
        var snapshot = new MvccStore();
        foreach (string key in keys)
            snapshot.Put(key);

        StoreImport import = Import(snapshot, new StoreImport());
        long before = import.Index.Slabs.ReservedBytes;
        var merge = new ImportMerge(new MvccStore(), import);
        foreach (string key in keys)
            merge.Erase(StoreTestExtensions.Bytes(key));

        Assert.Equal(before, import.Index.Slabs.ReservedBytes);
    }

    private static HistoryHash Merge(int seed, int valueBytes, Place place)
    {
        var disk = new SimDisk();
        using var rig = new DiskRig(disk) { Applied = 1 };
        var snapshot = new MvccStore();
        // Every third snapshot is of the same history, and a few are empty.
        Write(snapshot, seed % 3 == 2 ? seed : seed + 1000, seed % 10 == 9 ? 0 : 150, valueBytes);
        Write(rig.Store, seed, seed % 2 == 0 ? 170 : 60, valueBytes);
        rig.Checkpoint();
        KeyValue[] carried = [.. All(rig.Store).Where(kv => kv.Lease != 0)];
        KeyValue[] expected =
            [.. carried.UnionBy(All(snapshot).Where(kv => kv.Lease == 0), kv => kv.Key).OrderBy(kv => kv.Key.ToStringUtf8(), StringComparer.Ordinal)];

        StoreImport import = Import(snapshot, rig.Store.NewImport(staysInMemory: place == Place.Memory));
        long capacity = disk.CapacityBytes;
        disk.CapacityBytes = place == Place.FullDisk ? disk.UsedBytes + 1_500_000 : capacity;
        var merge = new ImportMerge(rig.Store, import);
        foreach (KeyValue leased in All(snapshot).Where(kv => kv.Lease != 0).ExceptBy(carried.Select(kv => kv.Key), kv => kv.Key))
            merge.Erase(leased.Key.Span);
        merge.Carry(carried.Select(kv => kv.Key.Memory));
        rig.Store.Replace(import, snapshot.FinishedCompactRevision, 200);
        disk.CapacityBytes = capacity;
        Assert.Equal(expected, All(rig.Store));

        var receiver = new MvccStore();
        receiver.Replace(Import(rig.Store, new StoreImport()), snapshot.FinishedCompactRevision, 200);
        rig.Applied = 2;
        rig.TryBegin();
        rig.Store.RunDiskOnce();
        using var restarted = new DiskRig(disk.Crash(CrashKind.NothingUnsynced));
        Assert.Equal(2UL, restarted.Applied);
        restarted.Finish();
        return Assert.Single(new[] { receiver, restarted.Store }.Select(store =>
        {
            Assert.Equal(expected, All(store));
            // A put takes its create revision and version from the index.
            KeyValue first = carried[0];
            store.Put(first.Key.ToStringUtf8());
            KeyValue next = All(store).Single(kv => kv.Key == first.Key);
            Assert.Equal((first.CreateRevision, first.Version + 1), (next.CreateRevision, next.Version));
            Assert.Equal(ReadStatus.Ok, store.HashKv(0, out HistoryHash hash, out _));
            return hash;
        }).Distinct());
    }

    private static void Write(MvccStore store, int seed, int revisions, int valueBytes)
    {
        var random = new Random(seed);
        for (int i = 0; i < revisions; i++)
        {
            WriteTxn txn = store.Begin();
            foreach (int key in Enumerable.Range(random.Next(80), random.Next(1, 4)))
            {
                if (random.Next(5) == 0)
                    txn.DeleteRange(StoreTestExtensions.Bytes($"k{key}"), default);
                else
                    txn.Put(StoreTestExtensions.Bytes($"k{key}"), StoreTestExtensions.Bytes($"{seed} {i}".PadRight(valueBytes)), new LeaseId(random.Next(2)));
            }

            txn.End();
            store.Publish();
            if (i == 40)
                store.CompactNow(store.CurrentRevision);
        }
    }

    private static StoreImport Import(MvccStore from, StoreImport into)
    {
        using HistoryPin history = from.PinHistory();
        for (HistoryPin.HistoryReader reader = history.Read(); reader.MoveNext();)
            into.Add(reader.Revision, reader.IsTombstone, reader.Stored);
        return into;
    }

    private static KeyValue[] All(MvccStore store)
    {
        var result = new RangeResult();
        store.Range(new RangeQuery { Key = "\0"u8, RangeEnd = "\0"u8 }, result);
        return [.. result.Kvs.ToArray().Select(kv => KeyValue.Parser.ParseFrom(kv.Span))];
    }
}
