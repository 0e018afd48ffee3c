using Etcd.Server.Commands;
using Etcd.Server.DataDirectory;
using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots;
using Etcd.Server.Wal;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.DataDirectory;

/// <summary>What a member starts from: a bootstrap, a log, a snapshot and a log, and what is not to be started from.</summary>
public sealed class MemberRecoveryTests
{
    private static readonly MemberFolders Folders = new("/data/member/wal", "/data/member/snap");
    private static readonly WalOptions Options = new() { SegmentBytes = 16 * 1024 };
    private static readonly ConfState Voters = new([new MemberId(1), new MemberId(2)], []);

    private readonly SimDisk _disk = new();

    [Fact]
    public void A_new_clusters_log_begins_with_its_members_ascending()
    {
        RecoveredMember found = Open(Bootstrap(9, 30, 5, 9));
        Assert.True(found.IsNew);
        Assert.Equal((new MemberId(9), 77UL), (found.Id, found.ClusterId));
        Assert.Equal(new HardState(new Term(1), MemberId.None, new LogIndex(3)), found.Log.HardState);
        ConfChangeCommand[] changes = [.. found.Log.Entries.Select(e => ConfChangeCommand.Decode(e.Data.Span))];
        Assert.Equal([5UL, 9UL, 30UL], changes.Select(c => c.Id.Value));
        Assert.All(changes, c => Assert.Equal(ConfChangeKind.AddVoter, c.Kind));
        Assert.All(found.Log.Entries, e => Assert.Equal((new Term(1), EntryType.ConfChange), (e.Term, e.Type)));
        Assert.Equal([1UL, 2UL, 3UL], found.Log.Entries.Select(e => e.Index.Value));
        Assert.Empty(found.Log.Configuration.Voters);
        found.Dispose();

        RecoveredMember again = Open(Bootstrap(1));
        Assert.False(again.IsNew);
        Assert.Equal((new MemberId(9), 77UL), (again.Id, again.ClusterId));
        Assert.Equal(found.Log.Entries.Select(e => e.Data.ToArray()), again.Log.Entries.Select(e => e.Data.ToArray()));
        again.Dispose();
    }

    [Fact]
    public void A_member_that_joins_begins_with_nothing()
    {
        RecoveredMember found = Open(Bootstrap(4));
        Assert.True(found.IsNew);
        Assert.Equal(new MemberId(4), found.Id);
        Assert.Empty(found.Log.Entries);
        Assert.True(found.Log.HardState.IsEmpty);
        found.Dispose();
    }

    [Fact]
    public void A_snapshot_counts_from_its_record_in_the_log_on()
    {
        RecoveredMember found = Open(Bootstrap(1, 1, 2));
        Receive(found.Snapshots, 10);
        found.Dispose();
        // Its files are there and the log does not know it: the log goes on alone, and the leader will send it again.
        found = Open(Bootstrap(1));
        Assert.Null(found.Log.Snapshot);
        Assert.Equal(2, found.Log.Entries.Count);
        Receive(found.Snapshots, 10);
        Mark(found.Wal, 10);
        found.Dispose();
        // The log knows it, and not yet that it is committed.
        found = Open(Bootstrap(1));
        Assert.Null(found.Log.Snapshot);
        Receive(found.Snapshots, 10);
        Mark(found.Wal, 10);
        found.Wal.Append(new HardState(new Term(2), MemberId.None, new LogIndex(10)), [Entry(2, 11), Entry(2, 12)]);
        found.Wal.Sync();
        found.Dispose();
        found = Open(Bootstrap(1));
        Assert.Equal(new LogIndex(10), found.Log.Snapshot!.Index);
        Assert.Equal(new LogIndex(10), found.Log.Applied);
        Assert.Equal(Voters.Voters, found.Log.Configuration.Voters);
        Assert.Equal([11UL, 12UL], found.Log.Entries.Select(e => e.Index.Value));
        found.Dispose();
    }

    [Fact]
    public void Missing_snapshot_that_the_log_needs_is_not_skipped()
    {
        RecoveredMember found = Open(Bootstrap(1, 1, 2));
        Receive(found.Snapshots, 10);
        Mark(found.Wal, 10);
        found.Wal.Append(new HardState(new Term(2), MemberId.None, new LogIndex(10)), [Entry(2, 11)]);
        found.Wal.Sync();
        string database = found.Snapshots.DatabasePath(new LogIndex(10));
        found.Dispose();
        _disk.DeleteFile(database);
        Assert.Throws<WalException>(() => Open(Bootstrap(1)));
    }

    [Theory]
    [InlineData(CrashKind.NothingUnsynced, 2)]
    [InlineData(CrashKind.EverythingUnsynced, 2)]
    [InlineData(CrashKind.Torn, 1)]
    [InlineData(CrashKind.Torn, 2)]
    [InlineData(CrashKind.Torn, 7)]
    [Trait("Category", "CI")]
    public void Crash_during_bootstrap_repeats_the_bootstrap(CrashKind kind, int members)
    {
        MemberBootstrap bootstrap = Bootstrap(1, [.. Enumerable.Range(1, members).Select(static n => (ulong)n)]);
        bool isWhole = false;
        for (int operation = 1; !isWhole; operation++)
        {
            // What a torn write leaves is drawn, so each operation fails several times.
            for (int draw = 0; draw < 10; draw++)
            {
                var disk = new SimDisk(new SimDiskOptions { Seed = (operation * 10) + draw, CrashAtOperation = operation });
                try
                {
                    MemberRecovery.Open(disk, Folders, bootstrap, Options).Dispose();
                    isWhole = true;
                    Assert.True(operation > 10);
                }
                catch (SimulatedCrashException)
                {
                }

                RecoveredMember after = MemberRecovery.Open(disk.Crash(kind), Folders, bootstrap, Options);
                Assert.Equal(members, after.Log.Entries.Count);
                Assert.Equal(new HardState(new Term(1), MemberId.None, new LogIndex((ulong)members)), after.Log.HardState);
                after.Dispose();
            }
        }
    }

    [Fact]
    public void A_forced_new_cluster_keeps_what_the_log_holds_and_removes_all_others()
    {
        RecoveredMember found = Open(Bootstrap(2, 1, 2, 3));
        Entry learner = new(new Term(4), new LogIndex(4), EntryType.ConfChange, ConfChangeCommand.Add(NewMember(9, isLearner: true)).Encode());
        found.Wal.Append(new HardState(new Term(5), new MemberId(1), new LogIndex(5)), [learner, Entry(4, 5), Entry(5, 6), Entry(5, 7)]);
        found.Wal.Sync();
        found.Dispose();

        RecoveredMember forced = Open(Bootstrap(2), forceNewCluster: true);
        Assert.Equal(2, forced.Forced!.Unconfirmed);
        Assert.Equal([1UL, 3UL, 9UL], forced.Forced.Removed.Select(m => m.Value));
        Assert.Equal(new HardState(new Term(1_000_000), MemberId.None, new LogIndex(10)), forced.Log.HardState);
        Assert.Equal([1UL, 2, 3, 4, 5, 6, 7, 8, 9, 10], forced.Log.Entries.Select(e => e.Index.Value));
        ConfChangeCommand[] removals = [.. forced.Log.Entries.Skip(7).Select(e => ConfChangeCommand.Decode(e.Data.Span))];
        Assert.Equal([1UL, 3UL, 9UL], removals.Select(c => c.Id.Value));
        Assert.All(removals, c => Assert.Equal(ConfChangeKind.Remove, c.Kind));
        Assert.All(forced.Log.Entries.Skip(7), e => Assert.Equal(new Term(1_000_000), e.Term));
        forced.Dispose();

        // It is durable, and to force once more adds no entry.
        RecoveredMember again = Open(Bootstrap(2));
        Assert.Null(again.Forced);
        Assert.Equal(forced.Log.HardState, again.Log.HardState);
        Assert.Equal(forced.Log.Entries.Select(e => e.Data.ToArray()), again.Log.Entries.Select(e => e.Data.ToArray()));
        again.Dispose();
        again = Open(Bootstrap(2), forceNewCluster: true);
        Assert.Equal((0, 0), (again.Forced!.Unconfirmed, again.Forced.Removed.Count));
        Assert.Equal(10, again.Log.Entries.Count);
        again.Dispose();
    }

    /// <summary>
    /// The power failed while the first entries of a new term were written: they are there, the hard state behind them is not. What is
    /// added must not be of the term before, or nobody can open the log again.
    /// </summary>
    [Fact]
    public void A_forced_new_cluster_goes_on_above_the_term_of_the_last_entry()
    {
        RecoveredMember found = Open(Bootstrap(2, 1, 2, 3));
        found.Wal.Append(new HardState(new Term(5), new MemberId(1), new LogIndex(4)), [Entry(5, 4)]);
        found.Wal.Append(null, [Entry(1_000_006, 5)]);
        found.Wal.Sync();
        found.Dispose();

        RecoveredMember forced = Open(Bootstrap(2), forceNewCluster: true);
        Assert.Equal(new HardState(new Term(2_000_000), MemberId.None, new LogIndex(7)), forced.Log.HardState);
        Assert.Equal([1UL, 1, 1, 5, 1_000_006, 2_000_000, 2_000_000], forced.Log.Entries.Select(e => e.Term.Value));
        forced.Dispose();
        RecoveredMember again = Open(Bootstrap(2));
        Assert.Equal(forced.Log.HardState, again.Log.HardState);
        Assert.Equal(7, again.Log.Entries.Count);
        again.Dispose();
    }

    [Fact]
    public void A_forced_new_cluster_counts_the_members_of_the_snapshot()
    {
        RecoveredMember found = Open(Bootstrap(1, 1, 2));
        Receive(found.Snapshots, 10);
        Mark(found.Wal, 10);
        found.Wal.Append(new HardState(new Term(2), MemberId.None, new LogIndex(11)), [Entry(2, 11)]);
        found.Wal.Sync();
        found.Dispose();
        found = Open(Bootstrap(1), forceNewCluster: true);
        Assert.Equal([2UL], found.Forced!.Removed.Select(m => m.Value));
        Assert.Equal([11UL, 12UL], found.Log.Entries.Select(e => e.Index.Value));
        found.Dispose();
    }

    [Fact]
    public void A_learner_that_is_forced_to_be_a_cluster_votes_in_it()
    {
        RecoveredMember found = Open(Bootstrap(9));
        Entry[] log =
        [
            new(new Term(1), new LogIndex(1), EntryType.ConfChange, ConfChangeCommand.Add(NewMember(1, isLearner: false)).Encode()),
            new(new Term(2), new LogIndex(2), EntryType.ConfChange, ConfChangeCommand.Add(NewMember(9, isLearner: true)).Encode()),
        ];
        found.Wal.Append(new HardState(new Term(2), MemberId.None, new LogIndex(2)), log);
        found.Wal.Sync();
        found.Dispose();
        found = Open(Bootstrap(9), forceNewCluster: true);
        ConfChangeCommand[] changes = [.. found.Log.Entries.Skip(2).Select(e => ConfChangeCommand.Decode(e.Data.Span))];
        Assert.Equal([(ConfChangeKind.AddVoter, 9UL, true), (ConfChangeKind.Remove, 1UL, false)], changes.Select(c => (c.Kind, c.Id.Value, c.IsPromotion)));
        found.Dispose();
    }

    [Fact]
    public void Uncommitted_removal_of_this_member_is_ignored()
    {
        RecoveredMember found = Open(Bootstrap(2, 1, 2));
        Entry removal = new(new Term(1), new LogIndex(4), EntryType.ConfChange, ConfChangeCommand.Remove(new MemberId(2)).Encode());
        found.Wal.Append(new HardState(new Term(1), MemberId.None, new LogIndex(2)), [Entry(1, 3), removal, Entry(1, 5)]);
        found.Wal.Sync();
        found.Dispose();
        found = Open(Bootstrap(2), forceNewCluster: true);
        Assert.Equal([1UL, 2, 3, 4], found.Log.Entries.Select(e => e.Index.Value));
        Assert.Equal((ConfChangeKind.Remove, new MemberId(1)), Change(found.Log.Entries[3]));
        found.Dispose();

        static (ConfChangeKind, MemberId) Change(Entry entry)
        {
            var change = ConfChangeCommand.Decode(entry.Data.Span);
            return (change.Kind, change.Id);
        }
    }

    [Fact]
    public void Removed_member_cannot_force_a_new_cluster()
    {
        RecoveredMember found = Open(Bootstrap(2, 1, 2));
        Entry removal = new(new Term(1), new LogIndex(3), EntryType.ConfChange, ConfChangeCommand.Remove(new MemberId(2)).Encode());
        found.Wal.Append(new HardState(new Term(1), MemberId.None, new LogIndex(3)), [removal]);
        found.Wal.Sync();
        found.Dispose();
        Assert.Contains("was removed", Assert.Throws<NotSupportedException>(() => Open(Bootstrap(2), forceNewCluster: true)).Message, StringComparison.Ordinal);
        // The log was not touched, and is not held either.
        found = Open(Bootstrap(2));
        Assert.Equal(3, found.Log.Entries.Count);
        found.Dispose();
    }

    private static Member NewMember(ulong id, bool isLearner) => new(new MemberId(id), [$"http://m{id}:2380"], isLearner, "", []);

    private static MemberBootstrap Bootstrap(ulong id, params ulong[] members) => new(
        new MemberId(id), 77, [.. members.Select(m => new Member(new MemberId(m), [$"http://m{m}:2380"], IsLearner: false, "", []))]);

    private static Entry Entry(ulong term, ulong index) => new(new Term(term), new LogIndex(index), EntryType.Normal, new byte[] { 1 });

    private static void Mark(WriteAheadLog wal, ulong index) =>
        wal.SaveSnapshotMarker(new WalSnapshotMark(new LogIndex(index), new Term(2), Voters));

    private void Receive(SnapshotDirectory snapshots, ulong index)
    {
        string path = Folders.Snapshots + "/received.tmp";
        using (IDataFile file = _disk.Open(path, FileOpenMode.CreateOrTruncate))
        {
            file.WriteAt([1], 0);
            file.FullSync();
        }

        snapshots.AdoptDatabase(path, new LogIndex(index));
        snapshots.Save(new Snapshot(new LogIndex(index), new Term(2), Voters, default));
    }

    private RecoveredMember Open(MemberBootstrap bootstrap, bool forceNewCluster = false) =>
        MemberRecovery.Open(_disk, Folders, bootstrap, Options, forceNewCluster);
}
