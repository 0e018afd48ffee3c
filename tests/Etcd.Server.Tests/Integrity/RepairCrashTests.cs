using Etcd.Server.Tests.Node;
using Etcd.TestKit.Disk;
using static Etcd.Server.Tests.Integrity.CorruptibleCluster;

namespace Etcd.Server.Tests.Integrity;

/// <summary>Goal: a crash or a full disk during a repair leaves either the damaged state or the new one.</summary>
[Trait("Category", "CI")]
public sealed class RepairCrashTests
{
    public static TheoryData<CrashKind> Kinds => [CrashKind.NothingUnsynced, CrashKind.EverythingUnsynced, CrashKind.Torn];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_crash_at_any_operation_of_a_repair_leaves_the_corrupt_state_or_the_new_one(CrashKind kind)
    {
        bool crashed = true;
        int operation = 0;
        int damagedAgain = 0;
        for (; crashed; operation++)
        {
            Assert.True(operation < 300, "a repair ends");
            TestCluster cluster = Start(out TestMember damaged);
            FlipRecords(damaged);
            Break(cluster);
            damaged.Disk.CrashAtOperation = damaged.Disk.Operations + operation + 1;
            crashed = !Mends(cluster, damaged);
            damaged.Crash(kind);
            damaged.Boot();
            cluster.Tick(30);
            // The entry that hit the damage is replayed and hits it again, or the new state contains it.
            if (damaged.Node.IsCorrupt)
            {
                damagedAgain++;
                Assert.True(crashed);
                Assert.True(Mends(cluster, damaged));
            }

            cluster.Tick(2);
            AssertEqual(cluster);
            Restart(cluster, damaged);
            Assert.Null(damaged.Damage);
            AssertEqual(cluster);
        }

        Assert.True(operation > 10, $"only {operation} operations were seen");
        Assert.True(damagedAgain > 2, $"only {damagedAgain} of {operation} crashes left the damaged state");
    }

    [Fact]
    public void A_full_disk_under_a_repair_leaves_the_corrupt_state_until_there_is_room()
    {
        TestCluster cluster = Start(out TestMember damaged, sizeOfValues: 400_000, keys: 24);
        FlipRecords(damaged);
        // The cold records stay, so the installed state is larger than an import keeps in memory.
        Break(cluster, first: "cold7", last: "cold70");
        Task<bool> full = damaged.TakeStateOf(cluster.Leader!);
        damaged.Disk.CapacityBytes = damaged.Disk.UsedBytes + 100;
        cluster.Run();
        AggregateException failure = Assert.Throws<AggregateException>(() => Ended(full));
        Assert.Equal(Server.Io.FileSystemError.NoSpace, Assert.IsType<Server.Io.FileSystemException>(failure.InnerException).Error);
        Assert.True(damaged.Node.IsCorrupt);
        Assert.True(damaged.IsUp);
        Assert.Equal(1, damaged.TimesFull);
        damaged.Disk.CapacityBytes = long.MaxValue;
        Assert.True(Mends(cluster, damaged));
        AssertEqual(cluster);
    }

    [Fact]
    public void A_full_disk_under_the_install_of_a_snapshot_is_waited_for()
    {
        TestCluster cluster = Start(out _, sizeOfValues: 400_000, keys: 24);
        TestMember late = cluster.Members.Values.Last(m => m != cluster.Leader);
        late.Crash();
        for (int i = 0; i < 3 * TestCluster.CatchUpEntries; i++)
            Write(cluster, $"away{i}");

        // The received file fits on the disk; the store built from it does not.
        late.Disk.CapacityBytes = late.Disk.UsedBytes + 12_000_000;
        late.Boot();
        cluster.Tick(20);
        Assert.Equal(1, late.SnapshotsInstalled);
        Assert.True(late.TimesFull > 0);
        Assert.True(late.IsUp);
        cluster.Tick(30);
        Assert.True(late.Node.Applied < cluster.Leader!.Node.Applied);
        late.Disk.CapacityBytes = long.MaxValue;
        cluster.Tick(15);
        AssertEqual(cluster);
        Restart(cluster, late);
        AssertEqual(cluster);
    }
}
