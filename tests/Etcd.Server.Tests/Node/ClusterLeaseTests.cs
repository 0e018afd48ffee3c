using Etcd.Protocol.Errors;
using Etcd.Protocol.Membershippb;
using Etcd.Server.Commands;
using Etcd.Server.Leadership;
using Etcd.Server.Lease;
using Etcd.Server.Lease.Renewals;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.TestKit.Members;
using Google.Protobuf;

namespace Etcd.Server.Tests.Node;

/// <summary>
/// Leases across members: only the leader lets one end, and only while it knows that it leads; a new leader neither cuts a lease
/// short nor lets it begin anew. Method: <see cref="TestCluster"/> with its fake clock.
/// </summary>
public sealed class ClusterLeaseTests
{
    private static readonly LeaseId Lease = new(7);

    [Fact]
    public void An_expired_lease_ends_on_every_member()
    {
        var cluster = new TestCluster(3);
        TestMember leader = Granted(cluster, 5);
        Assert.True(leader.Leases.IsPrimary);
        Assert.All(cluster.Members.Values.Where(m => m != leader), m => Assert.False(m.Leases.IsPrimary));
        cluster.Tick(45);
        Assert.All(cluster.Members.Values, m => Assert.NotNull(m.Get("leased")));
        cluster.Tick(15);
        Assert.All(cluster.Members.Values, m => Assert.Null(m.Get("leased")));
        Assert.All(cluster.Members.Values, m => Assert.False(m.Leases.Exists(Lease)));
    }

    [Fact]
    public void New_leader_resets_lease_TTLs()
    {
        var cluster = new TestCluster(3);
        TestMember leader = Granted(cluster, 10);
        cluster.Tick(80);
        leader.Crash();
        TestMember next = cluster.Elect();
        Assert.True(next.Leases.IsPrimary);
        cluster.Tick(90);
        Assert.NotNull(next.Get("leased"));
        cluster.Tick(30);
        Assert.Null(next.Get("leased"));
    }

    [Fact]
    public void A_leader_that_is_replaced_stops_keeping_time()
    {
        var cluster = new TestCluster(3);
        TestMember leader = Granted(cluster, 10);
        TestMember next = cluster.Members.Values.First(m => m != leader);
        _ = leader.Node.TransferLeadershipAsync(next.Id, TimeSpan.FromSeconds(7));
        cluster.Tick(3);
        Assert.False(leader.Leases.IsPrimary);
        Assert.True(next.Leases.IsPrimary);
    }

    /// <summary>
    /// etcd issue 15247: a leader that was paused wakes up with leases that are over by its clock, and which clients have renewed
    /// with its successor meanwhile.
    /// </summary>
    [Fact]
    public void A_leader_that_was_paused_revokes_nothing_that_its_successor_renewed()
    {
        var cluster = new TestCluster(3);
        TestMember old = Granted(cluster, 10);
        old.IsPaused = true;
        cluster.Tick(40);
        TestMember next = cluster.Leader!;
        Assert.NotEqual(old, next);
        for (int i = 0; i < 20; i++)
        {
            cluster.Tick(5);
            Assert.Equal(LeaseStatus.Ok, next.Leases.Renew(Lease).Status);
        }

        // It believes that it leads, that the lease is over, and that it has heard of nobody yet.
        Assert.True(old.Leases.IsPrimary);
        Assert.True(old.Leases.HasDue);
        old.IsPaused = false;
        old.Node.Tick();
        cluster.Tick(20);
        Assert.All(cluster.Members.Values, m => Assert.NotNull(m.Get("leased")));
        Assert.True(next.Leases.Exists(Lease));
    }

    [Fact]
    public void Leader_that_cannot_confirm_leadership_revokes_nothing()
    {
        var cluster = new TestCluster(3);
        TestMember leader = Granted(cluster, 5);
        cluster.Clock.Advance(TimeSpan.FromSeconds(6));
        cluster.Isolate(leader);
        LogIndex last = leader.Node.Committed;
        cluster.Tick(5);
        cluster.Heal();
        Assert.NotNull(leader.Get("leased"));
        Assert.Equal(last, leader.Node.Committed);
    }

    /// <summary>
    /// A renewal that follows a checkpoint makes up for it in the log. If another member leads by then, that one has begun to count with
    /// what was left before the renewal, so the client must not be told that its lease lives on: it asks the new leader.
    /// </summary>
    [Fact]
    public async Task Renewal_does_not_count_if_the_leader_changes_meanwhile()
    {
        var cluster = new TestCluster(3);
        TestMember leader = Granted(cluster, 1000);
        TestMember[] others = [.. cluster.Members.Values.Where(m => m != leader)];
        _ = leader.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.LeaseCheckpoint, LeaseCommands.Checkpoint([new LeaseRecord(Lease, 1000, 10)])));
        cluster.Run();

        // While the leadership is handed over, reads are confirmed and proposals wait.
        cluster.Drops = static (_, message) => message.Type == MessageType.TimeoutNow;
        _ = leader.Node.TransferLeadershipAsync(others[0].Id, TimeSpan.FromSeconds(7));
        cluster.Run();
        var desk = new LeaseRouter(leader.Node, leader.Leases, null!, null!);
        long[] ttls = new long[1];
        Task<bool> renewal = desk.RenewHereAsync([Lease], ttls, null, CancellationToken.None);
        cluster.Run();
        Assert.False(renewal.IsCompleted);
        Assert.Equal(1000, leader.Leases.TimeToLive(Lease, withKeys: false).RemainingSeconds);

        cluster.Drops = static (_, _) => false;
        _ = leader.Node.TransferLeadershipAsync(others[1].Id, TimeSpan.FromSeconds(7));
        cluster.Tick(3);
        Assert.Equal(others[1], cluster.Leader);
        Assert.True(renewal.IsCompleted);
        Assert.Equal((false, RenewalResult.Unknown), (await renewal, ttls[0]));
    }

    /// <summary>
    /// A renewal comes when what is left of its lease is computed and not proposed yet. If it took back what is not in the log, the next leader
    /// would begin with what was left before the renewal.
    /// </summary>
    [Fact]
    public async Task Earlier_checkpoint_does_not_override_a_renewal()
    {
        var cluster = new TestCluster(1);
        TestMember leader = cluster[1];
        var clock = new ObservedClock(cluster.Clock);
        leader.NodeClock = clock;
        leader.Crash();
        leader.Boot();
        Granted(cluster, 1000);
        cluster.Clock.Advance(TimeSpan.FromSeconds(Limits.LeaseCheckpointSeconds));
        long[] ttls = new long[1];
        Task<bool>? renewal = null;
        clock.Read = () =>
        {
            if (!leader.Leases.HasDue)
            {
                // The remainder has been taken, and its proposal asks for the time.
                clock.Read = static () => { };
                renewal = new LeaseRouter(leader.Node, leader.Leases, null!, null!).RenewHereAsync([Lease], ttls, null, CancellationToken.None);
            }
        };
        cluster.Tick(10);
        Assert.True(renewal is { IsCompleted: true });
        Assert.Equal((true, 1000), (await renewal, ttls[0]));

        leader.Crash();
        leader.Boot();
        Assert.InRange(cluster.Elect().Leases.TimeToLive(Lease, withKeys: false).RemainingSeconds, 1000, 1001);
    }

    /// <summary>What a user may not do is no fault of the leader's: nobody is asked again, and the user need not wait.</summary>
    [Fact]
    public async Task A_renewal_that_is_refused_after_waiting_for_apply_is_answered_at_once()
    {
        var cluster = new TestCluster(3);
        TestMember leader = Granted(cluster, 10);
        Task<long[]> renewal = Desk(cluster, leader).RenewAsync(
            [new LeaseId(8)], static () => throw EtcdErrors.PermissionDenied.ToException(), TestContext.Current.CancellationToken);
        await cluster.RunUntilAsync(renewal, ticks: int.MaxValue);
        Assert.Equal(EtcdErrors.PermissionDenied, await RefusalAsync(renewal));
    }

    /// <summary>The client hears that there is no leader, also from a member that led when the request began.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Renewal_without_a_leader_reports_no_leader(bool atLeader)
    {
        var cluster = new TestCluster(3);
        TestMember leader = Granted(cluster, 10);
        TestMember asked = atLeader ? leader : cluster.Members.Values.First(m => m != leader);
        cluster.Isolate(asked);
        LeaseRouter desk = Desk(cluster, asked);
        Task[] requests =
        [
            desk.RenewAsync(Lease, TestContext.Current.CancellationToken),
            desk.TimeToLiveAsync(Lease, withKeys: false, TestContext.Current.CancellationToken),
        ];
        await cluster.RunUntilAsync(Task.WhenAll(requests), ticks: int.MaxValue);
        Assert.All(await Task.WhenAll(requests.Select(RefusalAsync)), error => Assert.Equal(EtcdErrors.NoLeader, error));
    }

    [Fact]
    public void Remaining_TTL_of_a_long_lease_survives_a_leader_change()
    {
        var cluster = new TestCluster(3);
        TestMember leader = Granted(cluster, 1000);
        cluster.Clock.Advance(TimeSpan.FromSeconds(400));
        cluster.Tick(10);
        leader.Crash();
        TestMember next = cluster.Elect();
        Assert.InRange(next.Leases.TimeToLive(Lease, withKeys: false).RemainingSeconds, 580, 605);
        LeaseRenewal renewal = next.Leases.Renew(Lease);
        Assert.True(renewal.HasCheckpoint);
        Task<ApplyOutcome> forget = next.Node.ProposeAsync(Etcd.Server.Commands.RaftCommand.Create(
            Etcd.Server.Commands.RaftCommandKind.LeaseCheckpoint, LeaseCommands.Checkpoint([new LeaseRecord(Lease, 1000, 0)])));
        cluster.Run();
        Assert.True(forget.IsCompletedSuccessfully);
        Assert.False(next.Leases.Renew(Lease).HasCheckpoint);
    }

    /// <summary>
    /// etcd without the feature gate LeaseCheckpoint renews a lease for what was left of it when it was noted, 99 of 400 seconds for example:
    /// as soon as the members are not all known to do better, nothing is noted, and what was is taken back.
    /// </summary>
    [Fact]
    public void With_a_member_that_keeps_checkpoints_there_are_none()
    {
        var cluster = new TestCluster(3);
        TestMember leader = Granted(cluster, 2000);
        cluster.Clock.Advance(TimeSpan.FromSeconds(400));
        cluster.Tick(10);
        Assert.All(cluster.Members.Values, m => Assert.InRange(Noted(m), 1580, 1600));

        // Another etcd in the same member's place says nothing of itself but its name.
        Task published = Publish(leader, new ClusterMemberAttrSetRequest { MemberID = 2, MemberAttributes = new Attributes { Name = "m2" } }.ToByteArray());
        cluster.Tick(15);
        Assert.True(published.IsCompletedSuccessfully);
        Assert.All(cluster.Members.Values, m => Assert.Equal(0, Noted(m)));
        LogIndex before = leader.Node.Committed;
        cluster.Clock.Advance(TimeSpan.FromSeconds(400));
        cluster.Tick(10);
        Assert.Equal(before, leader.Node.Committed);

        _ = Publish(leader, AttributesCommand.Encode(new MemberId(2), "m2", []));
        cluster.Tick(10);
        cluster.Clock.Advance(TimeSpan.FromSeconds(Limits.LeaseCheckpointSeconds));
        cluster.Tick(10);
        Assert.All(cluster.Members.Values, m => Assert.InRange(Noted(m), 870, 900));
    }

    [Fact]
    public void A_cluster_that_etcd_3_5_can_join_resets_its_checkpoints_and_writes_no_more()
    {
        var cluster = new TestCluster(3);
        TestMember leader = Granted(cluster, 3000);
        cluster.Clock.Advance(TimeSpan.FromSeconds(Limits.LeaseCheckpointSeconds));
        cluster.Tick(10);
        Assert.NotEqual(0, Noted(leader));

        byte[] version = new ClusterVersionSetRequest { Ver = "3.5.0" }.ToByteArray();
        _ = leader.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.ClusterVersionSet, version));
        cluster.Tick(15);
        Assert.All(cluster.Members.Values, m => Assert.Equal(0, Noted(m)));

        cluster.Clock.Advance(TimeSpan.FromSeconds(Limits.LeaseCheckpointSeconds));
        cluster.Tick(10);
        Assert.Equal(0, Noted(leader));
    }

    [Fact]
    public void A_short_lease_is_not_worth_a_checkpoint()
    {
        var cluster = new TestCluster(1);
        TestMember leader = Granted(cluster, Limits.LeaseCheckpointSeconds);
        LogIndex before = leader.Node.Committed;
        cluster.Clock.Advance(TimeSpan.FromSeconds(Limits.LeaseCheckpointSeconds - 10));
        cluster.Tick(10);
        Assert.Equal(before, leader.Node.Committed);
    }

    private static long Noted(TestMember member) => member.Leases.Records().Single().RemainingSeconds;

    private static Task<ApplyOutcome> Publish(TestMember at, byte[] attributes) =>
        at.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.ClusterMemberAttrSet, attributes));

    private static LeaseRouter Desk(TestCluster cluster, TestMember member) => new(
        member.Node, member.Leases, new UnreachablePeers(), new LeaderForwarder(member.Node, member.State, member, cluster.Clock, new()));

    private static async Task<EtcdError> RefusalAsync(Task request) => (await Assert.ThrowsAsync<EtcdErrorException>(
        () => request.WaitAsync(Patience, TestContext.Current.CancellationToken))).Error;

    private static TestMember Granted(TestCluster cluster, long ttl)
    {
        TestMember leader = cluster.Elect();
        Task<ApplyOutcome> grant = leader.Grant(Lease.Value, ttl);
        cluster.Run();
        Assert.True(grant.IsCompletedSuccessfully);
        Task<ApplyOutcome> put = leader.Put("leased", lease: Lease.Value);
        cluster.Run();
        Assert.True(put.IsCompletedSuccessfully);
        cluster.Tick();
        return leader;
    }

    /// <summary>The cluster's clock, which says when it is read.</summary>
    private sealed class ObservedClock(TimeProvider clock) : TimeProvider
    {
        public Action Read { get; set; } = static () => { };

        public override long TimestampFrequency => clock.TimestampFrequency;

        public override DateTimeOffset GetUtcNow() => clock.GetUtcNow();

        public override long GetTimestamp()
        {
            Read();
            return clock.GetTimestamp();
        }
    }
}
