using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.RaftWire;
using Etcd.Server.Wal;
using Etcd.TestKit;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Wal;

/// <summary>Goal: whoever follows a log that is being written gets each committed entry once, and nothing else.</summary>
public sealed class WalTailReaderTests
{
    private const string Folder = "/wal";

    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "CI")]
    public void The_committed_entries_come_in_order_however_the_log_is_written() => Seeded.EachRandom(20, random =>
    {
        var disk = new SimDisk();
        using var log = WriteAheadLog.Create(disk, Folder, new byte[] { 1 }, new WalOptions { SegmentBytes = 8192, BufferBytes = 4096 });
        using var tail = new WalTailReader(disk, Folder, new LogIndex(1));
        var entries = new List<Entry>();
        var found = new List<byte[]>();
        ulong commit = 0;
        for (ulong term = 1; term < 200; term++)
        {
            // A new leader replaces what is not committed.
            if (random.Next(3) == 0)
                entries.RemoveRange((int)commit, entries.Count - (int)commit);

            Entry[] added = [.. Enumerable.Range(entries.Count + 1, random.Next(1, 5)).Select(i =>
                new Entry(new Term(term), new LogIndex((ulong)i), EntryType.Normal, RandomBytes(random)))];
            entries.AddRange(added);
            log.Append(new HardState(new Term(term), MemberId.None, new LogIndex(commit)), added);
            log.Sync();
            commit = (ulong)random.NextInt64((long)commit, entries.Count + 1);
            if (random.Next(2) == 0)
                Take(tail, new LogIndex(commit), random.Next(1, 3000), found);
        }

        while (found.Count < (int)commit)
            Take(tail, new LogIndex(commit), 1000, found);

        Assert.Equal(entries.Take((int)commit).Select(e => e.Data.ToArray()), found);
        Assert.True(disk.List(Folder).Count > 3);
    });

    [Fact]
    public void A_log_that_was_deleted_before_it_was_read_is_refused()
    {
        var disk = new SimDisk();
        using var log = WriteAheadLog.Create(disk, Folder, new byte[] { 1 }, new WalOptions { SegmentBytes = 8192, BufferBytes = 4096 });
        using var tail = new WalTailReader(disk, Folder, new LogIndex(1));
        ulong last = 0;
        while (disk.List(Folder).Count(name => name.EndsWith(".wal", StringComparison.Ordinal)) < 4)
        {
            last++;
            log.Append(new HardState(new Term(1), MemberId.None, new LogIndex(last - 1)), [new Entry(new Term(1), new LogIndex(last), EntryType.Normal, new byte[500])]);
            log.Sync();
        }

        log.ReleaseLockTo(new LogIndex(last));
        Assert.NotEmpty(WalPurge.RunOnce(disk, Folder, 1));
        // The first file is still open. The one after it is gone.
        WalException refused = Assert.Throws<WalException>(() => tail.Read(new LogIndex(last), int.MaxValue));
        Assert.Equal(WalError.FileNotFound, refused.Error);
        Assert.Equal(WalError.FileNotFound, Assert.Throws<WalException>(() => new WalTailReader(disk, Folder, new LogIndex(1))).Error);
    }

    private static void Take(WalTailReader tail, LogIndex committed, int bytes, List<byte[]> found)
    {
        tail.Read(committed, bytes);
        LogIndex last = tail.Final < committed ? tail.Final : committed;
        for (LogIndex index = tail.Entries.First; index <= last; index = index.Next)
        {
            Assert.True(EntryCodec.TryRead(tail.Entries[index], out Entry entry));
            Assert.Equal((ulong)found.Count + 1, entry.Index.Value);
            found.Add(entry.Data.ToArray());
        }

        if (last >= tail.Entries.First)
            tail.Entries.DropThrough(last);
    }

    private static byte[] RandomBytes(Random random)
    {
        byte[] bytes = new byte[random.Next(1, 400)];
        random.NextBytes(bytes);
        return bytes;
    }
}
