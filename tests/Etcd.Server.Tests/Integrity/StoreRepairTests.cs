using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Tests.Node;
using static Etcd.Server.Tests.Integrity.CorruptibleCluster;

namespace Etcd.Server.Tests.Integrity;

/// <summary>
/// Goal: a member whose store is damaged gets the state of another one without a change of its log, serves nothing wrong meanwhile,
/// and may crash at any moment. Method: members on simulated disks; a bit is flipped in a file of records that are in no member's memory.
/// </summary>
public sealed class StoreRepairTests
{
    [Fact]
    public void Follower_is_repaired_during_writes()
    {
        TestCluster cluster = Start(out TestMember damaged);
        FlipRecords(damaged);
        Assert.Throws<StoreException>(() => ReadAll(damaged));
        Assert.True(damaged.Store.IsCorrupt);
        Assert.False(damaged.Node.IsCorrupt);
        string[] before = Segments(damaged);
        Task<bool> mended = damaged.TakeStateOf(cluster.Leader!, meanwhile: () => Write(cluster, "meanwhile"));
        cluster.Run();
        Assert.True(Ended(mended));
        Assert.False(damaged.Store.IsCorrupt);
        AssertEqual(cluster);
        Assert.Empty(before.Intersect(Segments(damaged)));
        Restart(cluster, damaged);
        Assert.Null(damaged.Damage);
        AssertEqual(cluster);
    }

    [Fact]
    public void Leader_is_repaired_after_a_leadership_transfer()
    {
        TestCluster cluster = Start(out _);
        TestMember damaged = cluster.Leader!;
        Restart(cluster, damaged);
        FlipRecords(damaged);
        TestMember other = cluster.Members.Values.First(m => m != damaged);
        _ = damaged.Node.TransferLeadershipAsync(other.Id, TimeSpan.FromSeconds(5));
        cluster.Tick(5);
        Assert.NotEqual(damaged, cluster.Elect());
        Task<bool> mended = damaged.TakeStateOf(cluster.Leader!);
        cluster.Run();
        Assert.True(Ended(mended));
        AssertEqual(cluster);
    }

    [Fact]
    public void Entry_that_hits_corruption_is_skipped_and_nothing_else_is_lost()
    {
        TestCluster cluster = Start(out TestMember damaged);
        FlipRecords(damaged);
        LogIndex applied = damaged.Node.Applied;
        long revision = damaged.Store.CurrentRevision;
        // One change before the damaged entry in the same batch, and one after it.
        Write(cluster, "before", run: false);
        ProposeToNeedAll(cluster, "cold", "cole");
        Write(cluster, "behind");
        Assert.True(damaged.Node.IsCorrupt);
        Assert.True(damaged.Node.Applied >= applied);
        Assert.True(damaged.Node.Applied < cluster.Leader!.Node.Applied);
        Assert.InRange(damaged.Store.CurrentRevision, revision, revision + 1);

        // The member acknowledges nothing that it could not read back.
        Task<ApplyOutcome> refused = damaged.Put("refused");
        Assert.Equal(EtcdErrors.Corrupt, Assert.IsType<EtcdErrorException>(refused.Exception?.InnerException).Error);
        Task reading = damaged.Node.LinearizeAsync(CancellationToken.None).AsTask();
        Assert.True(reading.IsFaulted);
        Assert.NotNull(cluster.Leader!.Get("behind"));

        Task<bool> mended = damaged.TakeStateOf(cluster.Leader!);
        cluster.Run();
        Assert.True(Ended(mended));
        Assert.False(damaged.Node.IsCorrupt);
        AssertEqual(cluster);
        Write(cluster, "later");
        AssertEqual(cluster);
        Restart(cluster, damaged);
        AssertEqual(cluster);
    }

    [Fact]
    public void Skipped_membership_changes_still_reach_raft()
    {
        TestCluster cluster = Start(out TestMember damaged);
        FlipRecords(damaged);
        Break(cluster);
        Assert.True(damaged.Node.IsCorrupt);
        Task<ApplyOutcome> added = cluster.Leader!.Node.ProposeConfChangeAsync(
            ConfChangeCommand.Add(TestCluster.NewMember(4, isLearner: true)));
        cluster.Tick(2);
        Assert.True(added.IsCompletedSuccessfully);
        Task<bool> mended = damaged.TakeStateOf(cluster.Leader!);
        cluster.Run();
        Assert.True(Ended(mended));
        Assert.Equal(4, damaged.State.Current.Members.Count);
        Assert.Contains(damaged.Peers, p => p.Member == new MemberId(4));
        // As leader it would send to the learner, whom only raft's own configuration names.
        _ = cluster.Leader!.Node.TransferLeadershipAsync(damaged.Id, TimeSpan.FromSeconds(5));
        cluster.Tick(5);
        Assert.Equal(damaged, cluster.Elect());
        Assert.Contains(ProgressOf(damaged), p => p.Member == new MemberId(4) && p.IsLearner);
    }

    [Fact]
    public void Leader_snapshot_also_repairs_the_store()
    {
        TestCluster cluster = Start(out TestMember damaged);
        FlipRecords(damaged);
        Break(cluster);
        Assert.True(damaged.Node.IsCorrupt);
        cluster.Isolate(damaged);
        for (int i = 0; i < 3 * TestCluster.CatchUpEntries; i++)
            Write(cluster, $"away{i}");

        cluster.Heal();
        cluster.Tick(20);
        Assert.Equal(1, damaged.SnapshotsInstalled);
        Assert.False(damaged.Node.IsCorrupt);
        Assert.False(damaged.Store.IsCorrupt);
        AssertEqual(cluster);
    }

    /// <summary>Otherwise the entries would be applied to a state that already contains them.</summary>
    [Fact]
    public void State_is_installed_once_the_entries_it_contains_have_been_skipped()
    {
        TestCluster cluster = Start(out TestMember damaged);
        FlipRecords(damaged);
        Break(cluster);
        Assert.True(damaged.Node.HoldApply(default));
        Write(cluster, "waits");
        cluster.Tick(2);
        Task<bool> mended = damaged.TakeStateOf(cluster.Leader!, meanwhile: () => damaged.Node.HoldApply(default));
        cluster.Run();
        Assert.True(damaged.Node.IsCorrupt);
        Assert.True(damaged.Node.HoldApply(cluster.Leader!.Node.Applied));
        cluster.Run();
        Assert.True(Ended(mended));
        cluster.Tick(2);
        AssertEqual(cluster);
    }

    [Theory]
    [InlineData("index")]
    [InlineData("head")]
    [InlineData("missing")]
    public void Member_whose_store_cannot_be_opened_votes_and_is_repaired(string damage)
    {
        TestCluster cluster = Start(out TestMember damaged);
        Write(cluster, "since the checkpoint");
        damaged.Crash();
        Damage(damaged, damage);
        // A quorum needs its vote.
        TestMember down = cluster.Members.Values.First(m => m != damaged && m != cluster.Leader);
        TestMember up = cluster.Members.Values.First(m => m != damaged && m != down);
        down.Crash();
        cluster.Tick(30);
        damaged.Boot();
        Assert.Equal(StoreError.Corrupt, damaged.Damage!.Error);
        Assert.True(damaged.Node.IsCorrupt);
        Assert.Equal(2, damaged.Peers.Count);
        Assert.Null(damaged.Get("cold1"));
        cluster.Tick(40);
        TestMember leader = cluster.Elect();
        if (leader == damaged)
        {
            // It may be elected, and cannot apply what it commits: the other one takes over before it is mended.
            _ = damaged.Node.TransferLeadershipAsync(up.Id, TimeSpan.FromSeconds(5));
            cluster.Tick(5);
        }

        Assert.Equal(up, cluster.Elect());
        Task<ApplyOutcome> put = up.Put("with its vote");
        cluster.Tick(2);
        Assert.True(put.IsCompletedSuccessfully);
        Task<bool> mended = damaged.TakeStateOf(up);
        cluster.Run();
        Assert.True(Ended(mended));
        Assert.NotNull(damaged.Get("cold1"));
        Assert.NotNull(damaged.Get("with its vote"));
        down.Boot();
        cluster.Tick(20);
        AssertEqual(cluster);
        string[] files = Segments(damaged);
        Restart(cluster, damaged);
        Assert.Null(damaged.Damage);
        Assert.Equal(files, Segments(damaged));
        AssertEqual(cluster);
    }

    [Fact]
    public void Single_member_reports_the_corruption_and_does_not_start()
    {
        var cluster = new TestCluster(1);
        Fill(cluster);
        TestMember alone = cluster[1];
        alone.Crash();
        Damage(alone, "index");
        StoreException found = Assert.Throws<StoreException>(alone.Boot);
        Assert.Equal(StoreError.Corrupt, found.Error);
        Assert.Contains(".seg' at position: ", found.Message, StringComparison.Ordinal);
    }
}
