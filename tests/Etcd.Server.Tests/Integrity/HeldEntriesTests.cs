using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Node;
using static Etcd.Server.Tests.Integrity.CorruptibleCluster;

namespace Etcd.Server.Tests.Integrity;

/// <summary>Goal: a member that waits for its repair keeps a bounded number of entries, loses none, and does not hold up the cluster.</summary>
public sealed class HeldEntriesTests
{
    /// <summary>A follower that applies nothing and may keep only a few unapplied entries.</summary>
    private static TestMember HeldFollower(TestCluster cluster)
    {
        TestMember leader = cluster.Elect();
        TestMember held = cluster.Members.Values.First(m => m != leader);
        held.UnappliedBytesMax = 8_000;
        Restart(cluster, held);
        Assert.True(held.Node.HoldApply(default));
        return held;
    }

    [Fact]
    public void Entries_held_for_a_repair_are_bounded_and_redelivered()
    {
        var cluster = new TestCluster(3);
        TestMember held = HeldFollower(cluster);
        LogIndex applied = held.Node.Applied;
        for (int i = 0; i < 15; i++)
        {
            cluster.Leader!.Put($"waits{i}", new string('w', 1000));
            cluster.Tick();
        }

        // It takes one entry more than fits, and none after it. The leader retries with each heartbeat.
        ulong waiting = held.Raft.Committed.Value - applied.Value;
        Assert.InRange(waiting, 5UL, 9UL);
        Assert.Equal(held.Raft.Committed, held.Raft.LastIndex);
        Assert.Equal(applied, held.Node.Applied);
        Assert.True(cluster.Leader!.Node.Applied.Value >= applied.Value + 15);
        held.Node.ReleaseApply();
        cluster.Tick(20);
        Assert.Equal(0, held.SnapshotsInstalled);
        AssertEqual(cluster);
    }

    [Fact]
    public void A_snapshot_that_comes_to_a_member_that_waits_is_installed()
    {
        var cluster = new TestCluster(3);
        TestMember held = HeldFollower(cluster);
        for (int i = 0; i < 3 * TestCluster.CatchUpEntries; i++)
        {
            cluster.Leader!.Put($"waits{i}", new string('w', 1000));
            cluster.Tick();
        }

        Assert.True(held.SnapshotsInstalled > 0);
        held.Node.ReleaseApply();
        cluster.Tick(20);
        AssertEqual(cluster);
    }

    [Fact]
    public void Member_that_cannot_apply_retains_no_incoming_entries()
    {
        TestCluster cluster = Start(out TestMember damaged);
        FlipRecords(damaged);
        Break(cluster);
        Assert.True(damaged.Node.IsCorrupt);
        for (int i = 0; i < 3 * TestCluster.CatchUpEntries; i++)
            Write(cluster, $"passed over {i}");

        cluster.Tick(2);
        Assert.Equal(cluster.Leader!.Node.Committed, damaged.Node.Committed);
        // Entries kept for other members, as on every member.
        Assert.True(damaged.Raft.ForgottenIndex.Value + TestCluster.CatchUpEntries >= damaged.Node.Committed.Value);
        Assert.True(Mends(cluster, damaged));
        AssertEqual(cluster);
        Write(cluster, "later");
        AssertEqual(cluster);
    }

    [Fact]
    public void A_leader_that_others_could_follow_on_does_not_stop_to_apply()
    {
        TestCluster cluster = Start(out TestMember follower);
        Assert.False(cluster.Leader!.Node.HoldApply(default));
        Task<ApplyOutcome> put = cluster.Leader.Put("applied");
        cluster.Tick(2);
        Assert.True(put.IsCompletedSuccessfully);

        // It is elected while it waits. It applies again, and the replacement is cancelled.
        Assert.True(follower.Node.HoldApply(default));
        Task<bool> replacing = follower.Node.ReplaceStateAsync(
            new LogIndex(follower.Node.Applied.Value + 1000), new Term(1), () => Stream.Null, CancellationToken.None);
        _ = cluster.Leader.Node.TransferLeadershipAsync(follower.Id, TimeSpan.FromSeconds(5));
        cluster.Tick(5);
        Assert.Equal(follower, cluster.Elect());
        Assert.True(IsGivenUp(replacing));
        Task<ApplyOutcome> next = follower.Put("applied, too");
        cluster.Tick(2);
        Assert.True(next.IsCompletedSuccessfully);
        Assert.True(follower.Leases.IsPrimary);
    }

    /// <summary>
    /// A member starts no election before it has applied a membership change, and no other remaining member has the whole log.
    /// </summary>
    [Fact]
    public void A_member_that_is_needed_as_leader_does_not_wait_for_its_repair()
    {
        TestCluster cluster = Start(out TestMember held);
        TestMember leader = cluster.Leader!;
        TestMember late = cluster.Members.Values.First(m => m != leader && m != held);
        Assert.True(held.Node.HoldApply(default));
        Task<bool> replacing = held.Node.ReplaceStateAsync(
            new LogIndex(held.Node.Applied.Value + 1000), new Term(1), () => Stream.Null, CancellationToken.None);
        cluster.Isolate(late);
        _ = leader.Node.ProposeConfChangeAsync(ConfChangeCommand.Add(TestCluster.NewMember(4, isLearner: true)));
        cluster.Tick(3);
        Assert.True(leader.Node.Committed > late.Raft.LastIndex);
        Assert.Equal(leader.Node.Committed, held.Raft.Committed);
        leader.Crash();
        cluster.Heal();
        Assert.Equal(held, cluster.Elect());
        Assert.True(IsGivenUp(replacing));
        Task<ApplyOutcome> put = held.Put("goes on");
        cluster.Tick(2);
        Assert.True(put.IsCompletedSuccessfully);
    }

    [Fact]
    public void Lease_time_is_paused_while_the_leader_cannot_apply()
    {
        var lease = new LeaseId(7);
        TestCluster cluster = Start(out TestMember damaged);
        _ = cluster.Leader!.Grant(lease.Value, 5);
        cluster.Tick(2);
        _ = cluster.Leader!.Node.TransferLeadershipAsync(damaged.Id, TimeSpan.FromSeconds(5));
        cluster.Tick(5);
        Assert.Equal(damaged, cluster.Elect());
        Assert.True(damaged.Leases.IsPrimary);
        FlipRecords(damaged);
        Break(cluster);
        Assert.True(damaged.Node.IsCorrupt);
        // For twice its TTL, the lease can neither be renewed nor expire.
        cluster.Tick(100);
        Assert.False(damaged.Leases.IsPrimary);
        TestMember other = cluster.Members.Values.First(m => m != damaged);
        Assert.True(other.Leases.Exists(lease));
        Task<bool> mended = damaged.TakeStateOf(other);
        cluster.Run();
        Assert.True(Ended(mended));
        cluster.Tick(2);
        Assert.Equal(damaged, cluster.Leader);
        Assert.Equal(Server.Lease.LeaseStatus.Ok, damaged.Leases.Renew(lease).Status);
        cluster.Tick(80);
        Assert.False(other.Leases.Exists(lease));
        AssertEqual(cluster);
    }
}
