using System.Text;
using Etcd.Server.Admission;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Storage.Disk;

/// <summary>Goal: a transaction of any size takes little memory, and has the same effect as with plenty. Method: two stores, one with a small budget.</summary>
public sealed class SpillTests
{
    private const int Keys = 3000;

    private static readonly MemoryBudget Small = new(4 << 20);

    private readonly MvccStore _roomy = new();
    private readonly SimDisk _disk = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_large_transaction_goes_to_the_disk_also_during_a_checkpoint(bool isWriting)
    {
        uint expected;
        using (var rig = new DiskRig(_disk, budget: Small))
        {
            Write(rig.Store, PutAll);
            rig.Applied = 1;
            if (isWriting)
                Assert.True(rig.TryBegin());

            long before = rig.Store.UnwrittenBytes;
            Write(rig.Store, txn =>
            {
                PutAll(txn);
                Assert.Equal(Keys - 1, txn.DeleteRange(Key(1), "\0"u8));
            });

            // Of 900 KB. The segment that was open at its start stays in memory.
            Assert.InRange(rig.Store.UnwrittenBytes - before, -before, 2 * Small.QueueBytes);

            rig.Applied = 2;
            rig.Checkpoint();
            expected = HashOf(_roomy);
            Assert.Equal(expected, HashOf(rig.Store));
        }

        using var again = new DiskRig(_disk.Crash(CrashKind.NothingUnsynced), budget: Small);
        Assert.Equal(expected, HashOf(again.Store));
    }

    [Fact]
    public void Transaction_stays_in_memory_on_a_full_disk_while_it_fits()
    {
        using var rig = new DiskRig(_disk, budget: Small);
        _disk.CapacityBytes = _disk.UsedBytes + 200_000;
        Write(rig.Store, PutAll);
        Assert.Equal(HashOf(_roomy), HashOf(rig.Store));

        WriteTxn txn = rig.Store.Begin();
        Assert.Contains("the disk is full", Assert.Throws<InsufficientMemoryException>(() =>
        {
            for (int i = 0; i < 10; i++)
                PutAll(txn);
        }).Message, StringComparison.Ordinal);
    }

    private static byte[] Key(int number) => Encoding.ASCII.GetBytes($"{number:D100}");

    private static void PutAll(WriteTxn txn)
    {
        for (int i = 0; i < Keys; i++)
            txn.Put(Key(i), new byte[i % 200], LeaseId.None);
    }

    private static uint HashOf(MvccStore store)
    {
        Assert.Equal(ReadStatus.Ok, store.HashKv(0, out HistoryHash hash, out _));
        return hash.Hash;
    }

    private void Write(MvccStore small, Action<WriteTxn> write)
    {
        foreach (MvccStore store in new[] { small, _roomy })
        {
            WriteTxn txn = store.Begin();
            write(txn);
            txn.End();
            store.Publish();
        }
    }
}
