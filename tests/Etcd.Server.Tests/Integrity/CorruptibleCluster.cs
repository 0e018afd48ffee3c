using System.Globalization;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Raft;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Node;
using Etcd.TestKit.Disk;
using Google.Protobuf;

namespace Etcd.Server.Tests.Integrity;

/// <summary>Clusters whose records are only on simulated disks, and ways to damage them.</summary>
internal static class CorruptibleCluster
{
    public const int Keys = 40;

    // The continuation runs on another thread.
    public static bool Ended(Task<bool> task) => task.Wait(Patience) && task.Result;

    public static bool IsGivenUp(Task<bool> task) => task.Wait(Patience) && !task.Result;

    public static bool Mends(TestCluster cluster, TestMember damaged)
    {
        try
        {
            Task<bool> mended = damaged.TakeStateOf(cluster.Leader!);
            cluster.Run();
            return damaged.IsUp && Ended(mended);
        }
        catch (SimulatedCrashException)
        {
            return false;
        }
    }

    /// <summary>Three members with records on their disks that none of them has in memory.</summary>
    public static TestCluster Start(out TestMember follower, int sizeOfValues = 900, int keys = Keys)
    {
        var cluster = new TestCluster(3);
        Fill(cluster, sizeOfValues, keys);
        TestMember leader = cluster.Leader!;
        follower = cluster.Members.Values.First(m => m != leader);
        Restart(cluster, follower);
        return cluster;
    }

    public static void Fill(TestCluster cluster, int sizeOfValues = 900, int keys = Keys)
    {
        cluster.Elect();
        for (int i = 0; i < keys; i++)
        {
            cluster.Leader!.Put("cold" + i.ToString(CultureInfo.InvariantCulture), new string('c', sizeOfValues));
            cluster.Run();
        }

        // Those of the last checkpoint are in the log as well; a restart reads the earlier ones from the files only.
        for (int i = 0; i < TestCluster.CheckpointEntries + 1; i++)
            Write(cluster, $"warm{i}");

        cluster.Tick(2);
    }

    public static void Write(TestCluster cluster, string key, bool run = true)
    {
        cluster.Elect().Put(key, "value of " + key);
        if (run)
            cluster.Run();
    }

    /// <summary>Applies an entry that reads every cold record.</summary>
    public static void Break(TestCluster cluster, string first = "cold", string last = "cole")
    {
        ProposeToNeedAll(cluster, first, last);
        cluster.Tick(2);
    }

    // Members on which nobody waits read values to compare them, and not to answer with them.
    public static void ProposeToNeedAll(TestCluster cluster, string first, string last)
    {
        var key = ByteString.CopyFromUtf8(first);
        var end = ByteString.CopyFromUtf8(last);
        var txn = new TxnRequest
        {
            Compare =
            {
                new Compare { Key = key, RangeEnd = end, Target = Compare.Types.CompareTarget.Value, Result = Compare.Types.CompareResult.NotEqual, Value = ByteString.Empty },
            },
            Success = { new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = key, RangeEnd = end } } },
        };
        _ = cluster.Leader!.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Txn, txn.ToByteArray()));
    }

    public static void Restart(TestCluster cluster, TestMember member)
    {
        member.Crash();
        member.Boot();
        cluster.Elect();
        cluster.Tick(3);
    }

    public static string[] Segments(TestMember member) =>
        [.. member.Disk.List(TestMember.Folders.Store).Where(n => n.EndsWith(".seg", StringComparison.Ordinal))];

    public static IReadOnlyList<MemberProgress> ProgressOf(TestMember member) => member.Node.ProgressAsync().Result;

    // Wherever the record stands: what a later run has in its place counts no more than the rest.
    public static void FlipRecords(TestMember member)
    {
        foreach (string name in Segments(member))
        {
            string path = Path.Combine(TestMember.Folders.Store, name);
            byte[] bytes = member.Disk.ReadAll(path);
            for (int at = bytes.AsSpan().IndexOf("cold7"u8); at >= 0 && at + 60 < bytes.Length;)
            {
                member.Disk.FlipBits(path, at + 50, 2);
                int next = bytes.AsSpan(at + 1).IndexOf("cold7"u8);
                at = next < 0 ? -1 : at + 1 + next;
            }
        }
    }

    public static void Damage(TestMember member, string damage)
    {
        // A file that had lost its name may be back.
        foreach (string name in Segments(member))
        {
            string path = Path.Combine(TestMember.Folders.Store, name);
            switch (damage)
            {
                case "index":
                    member.Disk.FlipBits(path, member.Disk.ReadAll(path).Length - 3, 2);
                    break;
                case "head":
                    member.Disk.FlipBits(path, 3, 2);
                    break;
                default:
                    member.Disk.DeleteFile(path);
                    break;
            }
        }
    }

    public static bool Reads(HistoryPin pinned)
    {
        HistoryPin.HistoryReader reader = pinned.Read();
        Assert.True(reader.MoveNext());
        try
        {
            return !reader.Stored.IsEmpty;
        }
        catch (EtcdErrorException e) when (e.Error == EtcdErrors.Stopped)
        {
            return false;
        }
    }

    public static void ReadAll(TestMember member) =>
        member.Store.Range(new RangeQuery { Key = "cold"u8, RangeEnd = "cole"u8 }, new RangeResult());

    public static void AssertEqual(TestCluster cluster)
    {
        TestMember leader = cluster.Leader!;
        leader.Store.HashKv(0, out HistoryHash expected, out long revision);
        foreach (TestMember member in cluster.Members.Values)
        {
            member.Store.HashKv(0, out HistoryHash hash, out long own);
            Assert.Equal((leader.Node.Applied, revision, expected), (member.Node.Applied, own, hash));
        }
    }
}
