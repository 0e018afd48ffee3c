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

    private static readonly Found Used = new(46, 3321364420, 23, 1, 1, "default 1");

    /// <summary>The metrics are those of the programs that have left the folders.</summary>
    [Theory]
    [InlineData("89f29ba", 12433, 4145871619, 2575, 1, 2, "default 1")]
    [InlineData("f1cf85a0", 106, 1874783692, 50, 1, 2, "default 1")]
    [InlineData("8fabe3d1", 23, 106225418, 23, 1, 2, "default 1")]
    [InlineData("4a210bdd", 1000000115, 1726322636, 10, 1, 2, "default 1")]
    [InlineData("6b9eacd3", 28, 3154229121, 18, 1, 3, "default 1")]
    [InlineData("etcd-restored", 43, 1792549605, 20, 1, 1, "default 0")]
    [InlineData("etcd-restored-then-used", 46, 3321364420, 23, 1, 1, "default 1")]
    [InlineData("etcd-cut-3.7.1", 265, 2713075548, 21, 1, 1, "default 1")]
    [InlineData("etcd-cut-3.6.14", 265, 301326857, 21, 1, 1, "default 1")]
    [InlineData("etcd-3.5.16-promoted", 12, 1435865299, 11, 0, 0, "b 1, default 1")]
    [InlineData("etcd-3.5.16-restored-of-three", 12, 1435865299, 11, 0, 0, "m1 0, m2 0, m3 0")]
    public void A_folder_is_served_whole(string name, long revision, uint hash, long keys, int leases, int users, string members)
    {
        SimDisk disk = LeftFolder.Load(name);
        var expected = new Found(revision, hash, keys, leases, users, members);
        Assert.Equal(expected, LeftFolder.Start(disk));
        // From its own store now.
        Assert.Equal(expected, LeftFolder.Start(disk));
    }

    [Fact]
    public void Who_votes_is_what_the_log_says()
    {
        // The database of 3.5 still calls the promoted member a learner, and names the voters of the cluster before a restore.
        using RecoveredMember promoted = LeftFolder.Open(LeftFolder.Load("etcd-3.5.16-promoted"));
        Assert.Equal((2, 0), (promoted.Log.Configuration.Voters.Count, promoted.Log.Configuration.Learners.Count));
        using RecoveredMember restored = LeftFolder.Open(LeftFolder.Load("etcd-3.5.16-restored-of-three"));
        Assert.Equal(3, restored.Log.Configuration.Voters.Count);
        Assert.Contains(restored.Id, restored.Log.Configuration.Voters);
    }

    [Fact]
    public void Etcds_file_stays_and_what_takes_its_place_says_whose_folder_it_is()
    {
        SimDisk disk = LeftFolder.Load("etcd-restored-then-used");
        byte[] database = disk.ReadAll(Database);
        LeftFolder.Start(disk);
        Assert.Equal(database, disk.ReadAll(Kept));
        Assert.StartsWith("This is no etcd database", Encoding.ASCII.GetString(disk.ReadAll(Database)), StringComparison.Ordinal);
        LeftFolder.Start(disk);
        Assert.Equal(["db", "db.etcd"], disk.List(LeftFolder.Folders.Snapshots).Where(n => n.StartsWith("db", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(CrashKind.NothingUnsynced)]
    [InlineData(CrashKind.EverythingUnsynced)]
    [InlineData(CrashKind.Torn)]
    [Trait("Category", "CI")]
    public void A_crash_at_any_moment_begins_it_again(CrashKind kind)
    {
        bool isWhole = false;
        for (int operation = 1; !isWhole; operation++)
        {
            SimDisk disk = LeftFolder.Load("etcd-restored-then-used", new SimDiskOptions { Seed = operation });
            disk.CrashAtOperation = disk.Operations + operation;
            try
            {
                LeftFolder.Start(disk);
                isWhole = true;
                Assert.True(operation > 30);
            }
            catch (SimulatedCrashException)
            {
                // What is left of it is looked at.
            }

            SimDisk after = disk.Crash(kind);
            Assert.Equal(Used, LeftFolder.Start(after));
            Assert.True(after.FileExists(Kept), $"etcd's file is gone after a crash at operation {operation}");
            Assert.Equal(Used, LeftFolder.Start(after));
        }
    }

    [Fact]
    public void A_full_disk_changes_nothing()
    {
        SimDisk disk = WithRoomInLog();
        disk.CapacityBytes = disk.UsedBytes + 600;
        Assert.Contains("Free disk space", Assert.Throws<TakeOverException>(() => LeftFolder.Open(disk)).Message, StringComparison.Ordinal);
        disk.CapacityBytes = long.MaxValue;
        Assert.Equal(Used, LeftFolder.Start(disk));
    }

    [Fact]
    public void What_a_start_that_was_cut_off_has_written_takes_no_room_from_the_next()
    {
        SimDisk disk = WithRoomInLog();
        disk.CreateDirectoryDurably(LeftFolder.Folders.Store);
        disk.Place(LeftFolder.Folders.Store + "/0000000000000001.seg", new byte[100_000]);
        disk.CapacityBytes = disk.UsedBytes + 600;
        Assert.Equal(Used, LeftFolder.Start(disk));
    }

    [Fact]
    public void What_cannot_be_taken_over_is_refused_with_the_cause_and_nothing_is_written()
    {
        Refused("page 3", "snapshot restore", disk => disk.FlipBits(Database, (3 * 4096) + 8, 0xff));
        Refused("this is not a bbolt database", "snapshot restore", disk => disk.Place(Database, new byte[8192]));
        Refused("but no log in", "snapshot restore", disk => disk.DeleteFile(Segment));
        Refused("truncated", "snapshot restore", disk => Cut(disk, entries: 5));
        Refused("belong to different", "snapshot restore", disk => disk.Place(Database, LeftFolder.Load("etcd-3.5.16-restored-of-three").ReadAll(Database)));
        Refused("continues from a state at index 1, which is missing", "snapshot restore", disk => disk.DeleteFile(Database));
        Refused("the log in", "snapshot restore", disk => disk.FlipBits(Segment, 100, 1));
    }

    /// <summary>etcd makes its database before it looks for its cluster, and before its log.</summary>
    [Theory]
    [InlineData(false, "meta")]
    [InlineData(false, "key", "meta")]
    [InlineData(true, "meta")]
    public void A_start_of_etcds_that_failed_is_no_obstacle(bool hasLog, params string[] buckets)
    {
        var disk = new SimDisk();
        disk.CreateDirectoryDurably(LeftFolder.Folders.Snapshots);
        using var database = new MemoryStream();
        new BoltWriter(buckets.Select(name => BoltBucket.Of(name, []))).WriteTo(database);
        disk.Place(Database, database.ToArray());
        var bootstrap = new MemberBootstrap(new MemberId(1), 7, [new Member(new MemberId(1), ["http://m1:2380"], IsLearner: false, "m1", [])]);
        if (hasLog)
            WriteAheadLog.Create(disk, LeftFolder.Folders.Wal, new MemberMetadata(bootstrap.Id, bootstrap.ClusterId).Encode(), LeftFolder.Options).Dispose();

        using RecoveredMember member = MemberRecovery.Open(disk, LeftFolder.Folders, bootstrap, LeftFolder.Options);
        Assert.True(member.IsNew);
        Assert.Equal("m1 0", LeftFolder.Apply(member).Members);
    }

    [Fact]
    public void A_folder_without_a_database_of_etcds_starts_on_a_full_disk()
    {
        SimDisk disk = LeftFolder.Load("89f29ba");
        using (RecoveredMember member = LeftFolder.Open(disk))
        {
            disk.CapacityBytes = disk.UsedBytes;
            LeftFolder.Apply(member);
        }

        Assert.False(disk.FileExists(Database));
        disk.CapacityBytes = long.MaxValue;
        LeftFolder.Start(disk);
        Assert.True(disk.FileExists(Database));
    }

    [Fact]
    public void A_running_etcd_is_left_alone()
    {
        SimDisk disk = LeftFolder.Load("etcd-restored");
        using IDataFile held = disk.OpenLocked(Segment, FileOpenMode.ReadWrite);
        Assert.Equal(WalError.Locked, Assert.Throws<WalException>(() => LeftFolder.Open(disk)).Error);
    }

    /// <summary>What an earlier version did: it began with nothing beside etcd's database, and went on.</summary>
    [Fact]
    public void A_store_that_was_begun_with_nothing_does_not_count_before_etcds_state()
    {
        SimDisk disk = LeftFolder.Load("etcd-restored-then-used");
        byte[] database = disk.ReadAll(Database);
        disk.DeleteFile(Database);
        LeftFolder.BeginWithNothing(disk);
        disk.Place(Database, database);
        Assert.Equal(Used, LeftFolder.Start(disk));
    }

    /// <summary>Transactions make revisions too: after enough of them the store has as many as the backup had.</summary>
    [Fact]
    public void Nor_does_it_after_as_many_transactions_as_the_backup_has_revisions()
    {
        const int Transactions = 100;
        SimDisk disk = LeftFolder.Load("etcd-restored");
        LeftFolder.AppendTransactions(disk, Transactions);
        byte[] database = disk.ReadAll(Database);
        disk.DeleteFile(Database);
        LeftFolder.BeginWithNothing(disk);
        disk.Place(Database, database);
        Found found = LeftFolder.Start(disk);
        Assert.Equal((43 + Transactions, 20 + Transactions), (found.Revision, found.Keys));
    }

    [Fact]
    public void A_store_with_more_in_it_counts_before_a_database_that_etcd_began_with_nothing()
    {
        SimDisk disk = LeftFolder.Load("89f29ba");
        Found own = LeftFolder.Start(disk);
        // Of another cluster, or older: whichever it is, this is not what clients have written.
        disk.Place(Database, LeftFolder.Load("etcd-cut-3.7.1").ReadAll(Database));
        Assert.Equal(own, LeftFolder.Start(disk));
        Assert.True(disk.FileExists(Kept));
    }

    private static void Refused(string cause, string remedy, Action<SimDisk> change)
    {
        SimDisk disk = LeftFolder.Load("etcd-restored-then-used");
        change(disk);
        long before = disk.Operations;
        IOException refusal = Assert.ThrowsAny<IOException>(() => LeftFolder.Open(disk).Dispose());
        Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
        Assert.Contains(remedy, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, disk.Operations);
    }

    /// <summary>A folder whose log is as long as it was made: nothing has to be found for it on a full disk.</summary>
    private static SimDisk WithRoomInLog()
    {
        SimDisk disk = LeftFolder.Load("etcd-restored-then-used");
        byte[] log = disk.ReadAll(Segment);
        Array.Resize(ref log, (int)LeftFolder.Options.SegmentBytes);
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
