using System.Reflection;
using Etcd.Server.DataDirectory;
using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Wal;
using Etcd.TestKit;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.DataDirectory.TakeOver;

/// <summary>
/// Goal: a log of our own that is cut short or gone does not pass for a shorter one. Method: a member with a hundred entries and no checkpoint,
/// whose log loses its end in all the ways that it can.
/// </summary>
public sealed class LogLossCheckTests
{
    private const int Entries = 100;
    private const string Segment = "/data/member/wal/0000000000000000-0000000000000000.wal";
    private const string End = "/data/member/store/LOG-END";

    private static readonly MemberBootstrap Bootstrap = new(
        new MemberId(1), 7, [new Member(new MemberId(1), ["http://m1:2380"], IsLearner: false, "m1", [])]);

    [Theory]
    [InlineData(24)]
    [InlineData(99)]
    public void A_log_that_is_cut_short_is_refused(int left)
    {
        SimDisk disk = Written();
        byte[] log = disk.ReadAll(Segment);
        disk.Place(Segment, log[..LogBytes.EndOfEntry(log, left)]);
        long before = disk.Operations;
        WalException refusal = Assert.Throws<WalException>(() => Open(disk));
        Assert.Equal(WalError.CutShort, refusal.Error);
        Assert.Contains($"ends at index {left}, but according to {RecordedDataDirectory.Folders.Store} it had reached {Entries}", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("snapshot export", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, disk.Operations);
    }

    [Fact]
    public void A_log_that_is_gone_is_refused()
    {
        SimDisk disk = Written();
        disk.DeleteFile(Segment);
        long before = disk.Operations;
        Assert.Contains($"had reached index {Entries}", Assert.Throws<WalException>(() => Open(disk)).Message, StringComparison.Ordinal);
        Assert.Equal(before, disk.Operations);
    }

    [Fact]
    public void Truncated_log_without_a_log_end_file_still_starts()
    {
        SimDisk disk = Written();
        disk.DeleteFile(End);
        byte[] log = disk.ReadAll(Segment);
        disk.Place(Segment, log[..LogBytes.EndOfEntry(log, 24)]);
        using RecoveredMember member = Open(disk);
        Assert.Equal(24, member.Log.Entries.Count);
    }

    [Fact]
    public void A_proof_that_cannot_be_read_proves_nothing()
    {
        IFileSystem files = DispatchProxy.Create<IFileSystem, BadSector>();
        Assert.Equal(LogIndex.Zero, LogEndFile.Read(files, "/data/member/store"));
    }

    [Theory]
    [Trait("Category", "Random")]
    [InlineData(CrashKind.NothingUnsynced)]
    [InlineData(CrashKind.EverythingUnsynced)]
    [InlineData(CrashKind.Torn)]
    public void Member_starts_after_a_torn_last_write(CrashKind kind) => Seeded.Each(50, seed =>
    {
        SimDisk disk = Written(seed);
        using (RecoveredMember member = Open(disk))
        {
            // Never synced, and never noted.
            member.Wal.Append(null, [Entry(Entries + 1, 3000), Entry(Entries + 2, 3000)]);
        }

        using RecoveredMember after = Open(disk.Crash(kind));
        Assert.InRange(after.Log.Entries.Count, Entries, Entries + 2);
    });

    private static SimDisk Written(int seed = 1)
    {
        var disk = new SimDisk(new SimDiskOptions { Seed = seed });
        using (RecoveredMember member = Open(disk))
        {
            for (int index = 2; index <= Entries; index++)
            {
                member.Wal.Append(new HardState(new Term(1), MemberId.None, new LogIndex((ulong)index - 1)), [Entry(index, 10)]);
                member.Wal.Sync();
            }

            member.End.Record(new LogIndex(Entries));
        }

        disk.KillProcess();
        return disk;
    }

    private static Entry Entry(int index, int bytes) =>
        new(new Term(1), new LogIndex((ulong)index), EntryType.Normal, Enumerable.Repeat((byte)7, bytes).ToArray());

    private static RecoveredMember Open(SimDisk disk) => MemberRecovery.Open(disk, RecordedDataDirectory.Folders, Bootstrap, RecordedDataDirectory.Options);

    /// <summary>A disk that has the file and cannot read it.</summary>
    public class BadSector : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod!.Name == nameof(IFileSystem.FileExists)
            ? true
            : throw new FileSystemException(FileSystemError.Device, "read", End, "Input/output error");
    }
}
