using System.Security.Cryptography;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Snapshots.State;
using Etcd.Server.Wal;
using Etcd.TestKit.Disk;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Lifecycle.DisasterRecovery;

/// <summary>
/// Goal: after a crash during a recovery, a member has its old data or the whole new data, and never starts empty. Method: the power fails
/// at each operation in turn.
/// </summary>
public sealed class RecoveredDirectoryTests
{
    private static readonly ServerOptions Options = new() { DataDir = "/data" };
    private static readonly MemberFolders Folders = new MemberSettings(Options).Folders;
    private static readonly WalOptions Small = new() { SegmentBytes = 16 * 1024 };
    private static readonly MemberId Old = new(1);
    private static readonly RecoveryOrder Order = new(Member: 2, Cluster: 7) { Survivors = [Old.Value, 5] };

    [Theory]
    [InlineData(CrashKind.NothingUnsynced)]
    [InlineData(CrashKind.EverythingUnsynced)]
    [InlineData(CrashKind.Torn)]
    public void A_crash_leaves_the_old_data_or_the_new(CrashKind kind)
    {
        var bench = new StateHarness();
        bench.Put("a", "b");
        byte[] snapshot = bench.Export();
        HashSet<MemberId> outcomes = [];
        bool isDone = false;
        for (int operation = 1; !isDone; operation++)
        {
            var disk = new SimDisk(new SimDiskOptions { Seed = operation, CrashAtOperation = operation });
            bool hadData = false;
            bool isCommitted = false;
            try
            {
                MemberRecovery.Open(disk, Folders, new MemberBootstrap(Old, 7, [new Member(Old, ["https://a:1"], IsLearner: false, "a", [])]), Small).Dispose();
                hadData = true;
                RecoveredDirectory folder = FolderOn(disk);
                disk.Place(folder.Begin(), [.. snapshot, .. SHA256.HashData(snapshot)]);
                folder.Write(Order, margins: 1);
                folder.Commit();
                isCommitted = true;
                folder.Complete();
                isDone = true;
            }
            catch (SimulatedCrashException)
            {
                // What is left is looked at.
            }

            if (hadData)
                outcomes.Add(Start(disk.Crash(kind), isCommitted));
        }

        Assert.Equal(2, outcomes.Count);
    }

    private static MemberId Start(SimDisk disk, bool isCommitted)
    {
        FolderOn(disk).Complete();
        using RecoveredMember member = MemberRecovery.Open(disk, Folders, new MemberBootstrap(new MemberId(3), 7, []), Small);
        Assert.False(member.IsNew || (isCommitted && member.Id == Old));
        Assert.Equal(member.Id == Old ? ["member"] : ["member", "member.before-recovery"], disk.List("/data"));
        if (member.Id != Old)
        {
            Assert.True(member.Log.Applied.Value >= RecoveryOrder.Margin);
            Assert.True(disk.FileExists(member.Snapshots.DatabasePath(member.Log.Applied)));
        }

        return member.Id;
    }

    private static RecoveredDirectory FolderOn(SimDisk disk) =>
        new(new LifecycleDependencies(Options, disk, Calls: null!, Reports: null!, TimeProvider.System, NullLogger.Instance) { Wal = Small });
}
