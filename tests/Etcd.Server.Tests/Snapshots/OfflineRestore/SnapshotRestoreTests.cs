using Etcd.Server.DataDirectory;
using Etcd.Server.DataDirectory.TakeOver;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Server.Tests.Snapshots.State;
using Etcd.Server.Wal;
using Etcd.TestKit.Disk;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Snapshots.OfflineRestore;

/// <summary>
/// Goal: a member never begins empty where a snapshot was being restored. Method: the power fails at each operation of the command in turn,
/// and a member is started on what is left.
/// </summary>
public sealed class SnapshotRestoreTests
{
    private const string Backup = "/backup.db";
    private static readonly MemberFolders Folders = new("/data/member/wal", "/data/member/snap");
    private static readonly WalOptions Small = new() { SegmentBytes = 16 * 1024 };

    [Theory]
    [InlineData(CrashKind.NothingUnsynced, false)]
    [InlineData(CrashKind.NothingUnsynced, true)]
    [InlineData(CrashKind.EverythingUnsynced, false)]
    [InlineData(CrashKind.EverythingUnsynced, true)]
    [InlineData(CrashKind.Torn, false)]
    [InlineData(CrashKind.Torn, true)]
    public void Crash_leaves_a_complete_restore_or_a_directory_that_does_not_start(CrashKind kind, bool forEtcd)
    {
        var bench = new StateHarness();
        bench.Put("a", "b");
        byte[] backup = bench.Export();
        int refused = 0;
        bool isRestored = false;
        for (int operation = 1; !isRestored; operation++)
        {
            var disk = new SimDisk(new SimDiskOptions { Seed = operation, CrashAtOperation = operation });
            disk.Place(Backup, backup);
            try
            {
                SnapshotRestore.Run(
                    new RestoreOptions { File = Backup, DataDir = "/data", SkipHashCheck = true, ForEtcd = forEtcd }, disk, NullLogger.Instance, Small);
                isRestored = true;
            }
            catch (SimulatedCrashException)
            {
                // What is left of it is looked at.
            }

            refused += Starts(disk.Crash(kind)) ? 0 : 1;
        }

        Assert.True(refused > 3);
    }

    private static bool Starts(SimDisk disk)
    {
        // Before there is any of the content, nothing was restored.
        bool hasContent = disk.DirectoryExists(Folders.Snapshots)
            && disk.List(Folders.Snapshots).Any(name => !name.Contains(".snap.tmp", StringComparison.Ordinal));
        try
        {
            using RecoveredMember member = MemberRecovery.Open(disk, Folders, new MemberBootstrap(new MemberId(1), 7, []), Small);
            Assert.Equal(hasContent, member.Log.Snapshot is not null || member.Etcd is not null);
            return true;
        }
        catch (Exception e) when (e is WalException or TakeOverException)
        {
            Assert.True(hasContent);
            return false;
        }
    }
}
