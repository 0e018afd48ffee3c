using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Commands;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Node;
using Etcd.TestKit;
using Etcd.TestKit.Disk;
using Google.Protobuf;

namespace Etcd.Server.Tests.Archive;

/// <summary>The archive of members and disks whose power fails, on one thread and with one clock: a run is the same each time.</summary>
public sealed class ArchiveCrashTests
{
    private const int Keys = 12;

    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "CI")]
    public void Every_revision_and_second_is_restorable_despite_faults() => Seeded.EachRandom(2, Run);

    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "CI")]
    public void Hundreds_of_restores_succeed_despite_faults() => Seeded.EachRandom(12, Run);

    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "Slow")]
    public void A_thousand_restores_succeed_despite_faults() => Seeded.EachRandom(72, Run);

    private static void Run(Random random)
    {
        var archive = new SharedDisk();
        var cluster = new TestCluster(3, archive.Open, archive.Clock);
        cluster.Announce();
        // The first state. Only what comes after it can be restored.
        Settle(cluster, archive);
        for (int i = 0; i < 150; i++)
        {
            Disturb(cluster, archive, random);
            Write(cluster, random);
            cluster.Tick(random.Next(8));
        }

        archive.Disk.CrashAtOperation = 0;
        if (archive.Disk.HasCrashed)
            archive.Disk = archive.Disk.Crash(CrashKind.Torn);

        foreach (TestMember down in cluster.Members.Values.Where(m => !m.IsUp))
            down.Boot();

        cluster.Heal();
        cluster.Elect();
        Settle(cluster, archive);
        cluster.Wait(2);
        CheckRevisions(cluster.Elect().Store, archive, random);
        CheckSeconds(cluster.Elect().Store, archive, random);
    }

    /// <summary>Waits until the archive has everything.</summary>
    private static void Settle(TestCluster cluster, SharedDisk archive)
    {
        for (int i = 0; i < 500; i++)
        {
            cluster.Tick();
            if (cluster.Leader is { } leader && archive.Reader().List() is [var newest, ..] && newest.LastRevision == leader.Store.CurrentRevision
                && newest.End?.Last == leader.Node.Applied)
            {
                return;
            }
        }

        Assert.Fail("the archive does not catch up");
    }

    private static void Disturb(TestCluster cluster, SharedDisk archive, Random random)
    {
        TestMember[] up = [.. cluster.Running];
        switch (random.Next(30))
        {
            case 0 when up.Length == 3:
                up[random.Next(3)].Crash((CrashKind)random.Next(3));
                break;
            case 1 or 2 when up.Length < 3:
                cluster.Members.Values.First(m => !m.IsUp).Boot();
                break;
            case 3 when cluster.Leader is { } leader:
                // It believes to lead until its election timeout, and writes on.
                cluster.Isolate(leader);
                break;
            case 4 or 5:
                cluster.Heal();
                break;
            case 6:
                archive.Disk.CrashAtOperation = archive.Disk.Operations + random.Next(1, 30);
                break;
            default:
                break;
        }

        if (archive.Disk.HasCrashed)
            archive.Disk = archive.Disk.Crash((CrashKind)random.Next(3));
    }

    private static void Write(TestCluster cluster, Random random)
    {
        TestMember[] up = [.. cluster.Running];
        TestMember member = up[random.Next(up.Length)];
        var key = ByteString.CopyFromUtf8("k" + random.Next(Keys));
        _ = member.Node.ProposeAsync(random.Next(4) == 0
            ? RaftCommand.Create(RaftCommandKind.DeleteRange, new DeleteRangeRequest { Key = key }.ToByteArray())
            : RaftCommand.Create(RaftCommandKind.Put, new PutRequest { Key = key, Value = ByteString.CopyFrom(new byte[random.Next(100)]) }.ToByteArray()));
        cluster.Run();
    }

    private static void CheckRevisions(MvccStore lived, SharedDisk archive, Random random)
    {
        long first = archive.Reader().List()[0].States[0].Revision;
        for (int i = 0; i < 10; i++)
        {
            long revision = i == 0 ? lived.CurrentRevision : random.NextInt64(first, lived.CurrentRevision + 1);
            (RestoredPoint point, MvccStore restored) = archive.Restore(ArchivePoint.AtRevision(revision));
            Assert.Equal((revision, revision), (point.Revision, restored.CurrentRevision));
            Assert.Equal(RestoredStore.KeysAt(lived, revision), RestoredStore.KeysAt(restored, revision));
        }
    }

    private static void CheckSeconds(MvccStore lived, SharedDisk archive, Random random)
    {
        Timeline[] timelines = [.. archive.Reader().List()];
        for (int i = 0; i < 10; i++)
        {
            // Between two timelines there may be a gap.
            long second = random.NextInt64(timelines[0].States[0].Second + 1, timelines[0].LastSecond + 1);
            (RestoredPoint point, MvccStore restored) = archive.Restore(ArchivePoint.At(DateTimeOffset.FromUnixTimeSeconds(second)));
            // Members know no time before the first write; the store was empty then, which is revision 1.
            Assert.Equal(Math.Max(1, lived.RevisionAt(second).Revision), point.Revision);
            Assert.Equal(RestoredStore.KeysAt(lived, point.Revision), RestoredStore.KeysAt(restored, restored.CurrentRevision));
        }
    }
}
