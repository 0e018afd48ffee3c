using System.Text;
using Etcd.Server.Bolt;
using Etcd.Server.DataDirectory;
using Etcd.Server.DataDirectory.TakeOver;
using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Wal;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.DataDirectory.TakeOver;

/// <summary>
/// Goal: no folder is served with data missing. Method: folders that etcd 3.5, 3.6, 3.7 and an earlier version of this server have left, of
/// which it is known what must be found in them; the same with a part gone, damaged or from elsewhere; and the power failing at each operation.
/// </summary>
public sealed class TakeOverTests
{
    private const string Database = "/data/member/snap/db";
    private const string Kept = "/data/member/snap/db.etcd";
    private const string Segment = "/data/member/wal/0000000000000000-0000000000000000.wal";

    private static readonly ObservedMemberState Used = new(46, 3321364420, 23, 1, 1, "default 1");

    /// <summary>The metrics are those of the programs that have left the folders.</summary>
    [Theory]
    [InlineData("89f29ba", 12433, 4145871619, 2575, 1, 2, "default 1")]
    [InlineData("f1cf85a0", 106, 1874783692, 50, 1, 2, "default 1")]
    [InlineData("8fabe3d1", 23, 106225418, 23, 1, 2, "default 1")]
    [InlineData("4a210bdd", 1000000115, 1726322636, 10, 1, 2, "default 1")]
    [InlineData("6b9eacd3", 28, 3154229121, 18, 1, 3, "default 1")]
    [InlineData("e9e10dd7", 56, 1507619696, 24, 1, 2, "default 1")]
    [InlineData("etcd-restored", 43, 1792549605, 20, 1, 1, "default 0")]
    [InlineData("etcd-restored-then-used", 46, 3321364420, 23, 1, 1, "default 1")]
    [InlineData("etcd-cut-3.7.1", 265, 2713075548, 21, 1, 1, "default 1")]
    [InlineData("etcd-cut-3.6.14", 265, 301326857, 21, 1, 1, "default 1")]
    [InlineData("etcd-3.5.16-promoted", 12, 1435865299, 11, 0, 0, "b 1, default 1")]
    [InlineData("etcd-3.5.16-restored-of-three", 12, 1435865299, 11, 0, 0, "m1 0, m2 0, m3 0")]
    public void Data_directory_is_served_with_all_its_data(string name, long revision, uint hash, long keys, int leases, int users, string members)
    {
        SimDisk disk = RecordedDataDirectory.Load(name);
        var expected = new ObservedMemberState(revision, hash, keys, leases, users, members);
        Assert.Equal(expected, RecordedDataDirectory.Start(disk));
        // From its own store now.
        Assert.Equal(expected, RecordedDataDirectory.Start(disk));
    }

    [Fact]
    public void Voters_are_taken_from_the_log()
    {
        // The database of 3.5 still calls the promoted member a learner, and names the voters of the cluster before a restore.
        using RecoveredMember promoted = RecordedDataDirectory.Open(RecordedDataDirectory.Load("etcd-3.5.16-promoted"));
        Assert.Equal((2, 0), (promoted.Log.Configuration.Voters.Count, promoted.Log.Configuration.Learners.Count));
        using RecoveredMember restored = RecordedDataDirectory.Open(RecordedDataDirectory.Load("etcd-3.5.16-restored-of-three"));
        Assert.Equal(3, restored.Log.Configuration.Voters.Count);
        Assert.Contains(restored.Id, restored.Log.Configuration.Voters);
    }

    [Fact]
    public void Etcd_database_is_kept_and_its_replacement_identifies_the_owner()
    {
        SimDisk disk = RecordedDataDirectory.Load("etcd-restored-then-used");
        byte[] database = disk.ReadAll(Database);
        RecordedDataDirectory.Start(disk);
        Assert.Equal(database, disk.ReadAll(Kept));
        Assert.StartsWith("This is no etcd database", Encoding.ASCII.GetString(disk.ReadAll(Database)), StringComparison.Ordinal);
        RecordedDataDirectory.Start(disk);
        Assert.Equal(["db", "db.etcd"], disk.List(RecordedDataDirectory.Folders.Snapshots).Where(n => n.StartsWith("db", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(CrashKind.NothingUnsynced)]
    [InlineData(CrashKind.EverythingUnsynced)]
    [InlineData(CrashKind.Torn)]
    [Trait("Category", "CI")]
    public void Takeover_restarts_after_a_crash_at_any_point(CrashKind kind)
    {
        bool isWhole = false;
        for (int operation = 1; !isWhole; operation++)
        {
            SimDisk disk = RecordedDataDirectory.Load("etcd-restored-then-used", new SimDiskOptions { Seed = operation });
            disk.CrashAtOperation = disk.Operations + operation;
            try
            {
                RecordedDataDirectory.Start(disk);
                isWhole = true;
                Assert.True(operation > 30);
            }
            catch (SimulatedCrashException)
            {
                // What is left of it is looked at.
            }

            SimDisk after = disk.Crash(kind);
            Assert.Equal(Used, RecordedDataDirectory.Start(after));
            Assert.True(after.FileExists(Kept), $"etcd's file is gone after a crash at operation {operation}");
            Assert.Equal(Used, RecordedDataDirectory.Start(after));
        }
    }

    [Fact]
    public void A_full_disk_changes_nothing()
    {
        SimDisk disk = WithRoomInLog();
        disk.CapacityBytes = disk.UsedBytes + 600;
        Assert.Contains("Free disk space", Assert.Throws<TakeOverException>(() => RecordedDataDirectory.Open(disk)).Message, StringComparison.Ordinal);
        disk.CapacityBytes = long.MaxValue;
        Assert.Equal(Used, RecordedDataDirectory.Start(disk));
    }

    [Fact]
    public void Leftovers_of_an_interrupted_start_use_no_space_in_the_next()
    {
        SimDisk disk = WithRoomInLog();
        disk.CreateDirectoryDurably(RecordedDataDirectory.Folders.Store);
        disk.Place(RecordedDataDirectory.Folders.Store + "/0000000000000001.seg", new byte[100_000]);
        disk.CapacityBytes = disk.UsedBytes + 600;
        Assert.Equal(Used, RecordedDataDirectory.Start(disk));
    }

    [Fact]
    public void Unsupported_data_directory_is_refused_with_the_cause_and_left_unchanged()
    {
        Refused("page 3", "snapshot restore", disk => disk.FlipBits(Database, (3 * 4096) + 8, 0xff));
        Refused("this is not a bbolt database", "snapshot restore", disk => disk.Place(Database, new byte[8192]));
        Refused("but no log in", "snapshot restore", disk => disk.DeleteFile(Segment));
        Refused("truncated", "snapshot restore", disk => Cut(disk, entries: 5));
        Refused("belong to different", "snapshot restore", disk => disk.Place(Database, RecordedDataDirectory.Load("etcd-3.5.16-restored-of-three").ReadAll(Database)));
        Refused("continues from a state at index 1, which is missing", "snapshot restore", disk => disk.DeleteFile(Database));
        Refused("the log in", "snapshot restore", disk => disk.FlipBits(Segment, 100, 1));
    }

    /// <summary>etcd makes its database before it looks for its cluster, and before its log.</summary>
    [Theory]
    [InlineData(false, "meta")]
    [InlineData(false, "key", "meta")]
    [InlineData(true, "meta")]
    public void Failed_etcd_start_does_not_prevent_a_takeover(bool hasLog, params string[] buckets)
    {
        var disk = new SimDisk();
        disk.CreateDirectoryDurably(RecordedDataDirectory.Folders.Snapshots);
        using var database = new MemoryStream();
        new BoltWriter(buckets.Select(name => BoltBucket.Of(name, []))).WriteTo(database);
        disk.Place(Database, database.ToArray());
        var bootstrap = new MemberBootstrap(new MemberId(1), 7, [new Member(new MemberId(1), ["http://m1:2380"], IsLearner: false, "m1", [])]);
        if (hasLog)
            WriteAheadLog.Create(disk, RecordedDataDirectory.Folders.Wal, new MemberMetadata(bootstrap.Id, bootstrap.ClusterId).Encode(), RecordedDataDirectory.Options).Dispose();

        using RecoveredMember member = MemberRecovery.Open(disk, RecordedDataDirectory.Folders, bootstrap, RecordedDataDirectory.Options);
        Assert.True(member.IsNew);
        Assert.Equal("m1 0", RecordedDataDirectory.Apply(member).Members);
    }

    [Fact]
    public void A_directory_without_a_database_of_etcds_starts_on_a_full_disk()
    {
        SimDisk disk = RecordedDataDirectory.Load("89f29ba");
        using (RecoveredMember member = RecordedDataDirectory.Open(disk))
        {
            disk.CapacityBytes = disk.UsedBytes;
            RecordedDataDirectory.Apply(member);
        }

        Assert.False(disk.FileExists(Database));
        disk.CapacityBytes = long.MaxValue;
        RecordedDataDirectory.Start(disk);
        Assert.True(disk.FileExists(Database));
    }

    [Fact]
    public void A_running_etcd_is_left_alone()
    {
        SimDisk disk = RecordedDataDirectory.Load("etcd-restored");
        using IDataFile held = disk.OpenLocked(Segment, FileOpenMode.ReadWrite);
        Assert.Equal(WalError.Locked, Assert.Throws<WalException>(() => RecordedDataDirectory.Open(disk)).Error);
    }

    /// <summary>What an earlier version did: it began with nothing beside etcd's database, and went on.</summary>
    [Fact]
    public void Store_that_started_empty_does_not_take_precedence_over_etcd_state()
    {
        SimDisk disk = RecordedDataDirectory.Load("etcd-restored-then-used");
        byte[] database = disk.ReadAll(Database);
        disk.DeleteFile(Database);
        RecordedDataDirectory.BeginWithNothing(disk);
        disk.Place(Database, database);
        Assert.Equal(Used, RecordedDataDirectory.Start(disk));
    }

    /// <summary>Transactions make revisions too: after enough of them the store has as many as the backup had.</summary>
    [Fact]
    public void Etcd_state_wins_over_a_store_that_started_empty_even_after_many_transactions()
    {
        const int Transactions = 100;
        SimDisk disk = RecordedDataDirectory.Load("etcd-restored");
        RecordedDataDirectory.AppendTransactions(disk, Transactions);
        byte[] database = disk.ReadAll(Database);
        disk.DeleteFile(Database);
        RecordedDataDirectory.BeginWithNothing(disk);
        disk.Place(Database, database);
        ObservedMemberState memberState = RecordedDataDirectory.Start(disk);
        Assert.Equal((43 + Transactions, 20 + Transactions), (memberState.Revision, memberState.Keys));
    }

    [Fact]
    [Trait("Category", "CI")]
    public void Store_with_more_data_takes_precedence_over_an_etcd_database_that_started_empty()
    {
        SimDisk disk = RecordedDataDirectory.Load("89f29ba");
        ObservedMemberState own = RecordedDataDirectory.Start(disk);
        // Of another cluster, or older: whichever it is, this is not what clients have written.
        disk.Place(Database, RecordedDataDirectory.Load("etcd-cut-3.7.1").ReadAll(Database));
        Assert.Equal(own, RecordedDataDirectory.Start(disk));
        Assert.True(disk.FileExists(Kept));
    }

    private static void Refused(string cause, string remedy, Action<SimDisk> change)
    {
        SimDisk disk = RecordedDataDirectory.Load("etcd-restored-then-used");
        change(disk);
        long before = disk.Operations;
        IOException refusal = Assert.ThrowsAny<IOException>(() => RecordedDataDirectory.Open(disk).Dispose());
        Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
        Assert.Contains(remedy, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, disk.Operations);
    }

    /// <summary>A folder whose log is as long as it was made: nothing has to be found for it on a full disk.</summary>
    private static SimDisk WithRoomInLog()
    {
        SimDisk disk = RecordedDataDirectory.Load("etcd-restored-then-used");
        byte[] log = disk.ReadAll(Segment);
        Array.Resize(ref log, (int)RecordedDataDirectory.Options.SegmentBytes);
        disk.Place(Segment, log);
        return disk;
    }

    /// <summary>Leaves the first entries of a log only.</summary>
    private static void Cut(SimDisk disk, int entries)
    {
        byte[] log = disk.ReadAll(Segment);
        disk.Place(Segment, log[..LogBytes.EndOfEntry(log, entries)]);
    }
}
