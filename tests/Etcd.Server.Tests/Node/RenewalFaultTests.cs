using Etcd.Server.Commands;
using Etcd.Server.Leadership;
using Etcd.Server.Lease.Renewals;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.TestKit.Members;

namespace Etcd.Server.Tests.Node;

/// <summary>Renewals get past a sick leader, and never report a lease that is gone.</summary>
public sealed class RenewalFaultTests
{
    private const long Ttl = 5;
    private static readonly LeaseId Lease = new(7);

    private readonly TestCluster _cluster = new(3);
    private readonly TestMember _leader;
    private readonly TestMember _follower;

    public RenewalFaultTests()
    {
        _leader = _cluster.Elect();
        _follower = _cluster.Running.First(m => m != _leader);
        _ = _leader.Grant(Lease.Value, Ttl);
        _cluster.Run();
    }

    [Fact]
    public void A_renewal_does_not_wait_for_entries_that_do_not_concern_its_lease()
    {
        _leader.IsApplyStalled = true;
        _ = _follower.Put("k");
        Revoke(new LeaseId(8));
        Assert.Equal(Ttl, ResultOf(Renew(Lease)));
    }

    [Fact]
    public void A_renewal_sees_a_revoke_and_a_grant_that_only_a_follower_has_applied()
    {
        _leader.IsApplyStalled = true;
        _ = _follower.Grant(8, Ttl);
        Revoke(Lease);
        Task<long>[] renewals = [Renew(Lease), Renew(new LeaseId(8))];
        _leader.IsApplyStalled = false;
        _cluster.Run();
        Assert.Equal([0, Ttl], renewals.Select(ResultOf));
    }

    [Fact]
    public void A_renewal_that_arrives_in_time_counts_though_the_quorum_confirms_late()
    {
        _cluster.Tick(48);
        _cluster.Drops = static (_, _) => true;
        Task<long> renewal = Renew(Lease);
        _cluster.Tick(5);
        Assert.False(renewal.IsCompleted);
        _cluster.Drops = static (_, _) => false;
        _cluster.Tick(2);
        Assert.Equal(Ttl, ResultOf(renewal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_renewal_leaves_a_leader_that_is_paused_or_cut_off_from_this_member(bool isPaused)
    {
        _leader.IsPaused = isPaused;
        _cluster.Cut(_leader, _follower);
        Task<long> renewal = Renew(Lease);
        _cluster.Tick(30);
        Assert.Equal((Ttl, isPaused), (ResultOf(renewal), _cluster.Leader != _leader));
    }

    private static long? ResultOf(Task<long> renewal) => renewal.IsCompletedSuccessfully ? renewal.Result : null;

    private static LeaseRouter Router(TestCluster cluster, TestMember at) =>
        new(at.Node, at.Leases, new Calls(cluster, at), new LeaderForwarder(at.Node, at.State, at, cluster.Clock, new NodeOptions()));

    private void Revoke(LeaseId lease)
    {
        Task revoke = _follower.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.LeaseRevoke, LeaseCommands.Revoke(lease)));
        _cluster.Run();
        Assert.True(revoke.IsCompleted);
    }

    private Task<long> Renew(LeaseId lease)
    {
        Task<long> renewal = Router(_cluster, _follower).RenewAsync(lease, CancellationToken.None);
        _cluster.Run();
        return renewal;
    }

    /// <summary>A call to a member that is paused or cut off hangs.</summary>
    private sealed class Calls(TestCluster cluster, TestMember from) : UnreachablePeers
    {
        public override Task<long[]> RenewAsync(IReadOnlyList<string> leaderUrls, LeaseId[] leases, CancellationToken cancellation)
        {
            TestMember to = cluster.Members[from.State.Current.Members.Single(m => m.PeerUrls.SequenceEqual(leaderUrls)).Id];
            return to.IsPaused || cluster.IsCut(from.Id, to.Id) ? new TaskCompletionSource<long[]>().Task.WaitAsync(cancellation)
                : to.Node.LeadsIn == default ? Router(cluster, to).RelayRenewalsAsync(leases, cancellation)
                : to.Member.PeerServices.RenewAsync(leases, cancellation);
        }
    }
}
