using Etcd.Server.Commands;

namespace Etcd.Server.Tests.Node;

/// <summary>Goal: a leader whose apply queue is full delays the writes of all members alike. Method: a cluster on a fake clock.</summary>
public sealed class BusyLeaderTests
{
    private static readonly string Value = new('v', 1000);

    private readonly TestCluster _cluster = new(3);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Forwarded_writes_wait_for_capacity_and_are_applied_once(bool extensions)
    {
        (TestMember leader, TestMember follower) = FillLeader(extensions);
        long revision = follower.Store.CurrentRevision;
        Task<ApplyOutcome>[] puts = [.. Enumerable.Range(0, 5).Select(i => follower.Put($"k{i}", Value))];
        _cluster.Tick(25);
        Assert.DoesNotContain(puts, static put => put.IsCompleted);

        leader.IsApplyStalled = false;
        _cluster.Tick(10);
        Assert.All(puts, static put => Assert.True(put.IsCompletedSuccessfully));
        Assert.Equal(revision + puts.Length, leader.Store.CurrentRevision);
        Assert.Equal(leader, _cluster.Leader);
    }

    [Fact]
    public async Task Waiting_writes_of_leader_and_follower_keep_their_order()
    {
        (TestMember leader, TestMember follower) = FillLeader(extensions: true);
        List<Task<ApplyOutcome>> puts = [];
        foreach (TestMember member in new[] { leader, follower, leader, leader, follower, follower, leader })
        {
            puts.Add(member.Put("k", Value));
            _cluster.Run();
            _cluster.Tick();
        }

        leader.IsApplyStalled = false;
        _cluster.Tick(15);
        Assert.All(puts, static put => Assert.True(put.IsCompletedSuccessfully));
        long[] revisions = [.. (await Task.WhenAll(puts)).Select(static outcome => outcome.Revision)];
        Assert.Equal(revisions.Distinct().Order(), revisions);
    }

    [Fact]
    public void A_waiting_write_is_applied_once_by_the_next_leader()
    {
        (TestMember leader, TestMember follower) = FillLeader(extensions: true);
        long revision = follower.Store.CurrentRevision;
        Task<ApplyOutcome> put = follower.Put("k");
        _cluster.Tick(60);
        Assert.True(put.IsCompletedSuccessfully);

        leader.IsApplyStalled = false;
        _cluster.Tick(20);
        Assert.Equal(revision + 1, leader.Store.CurrentRevision);
    }

    private (TestMember Leader, TestMember Follower) FillLeader(bool extensions)
    {
        foreach (TestMember member in _cluster.Members.Values)
        {
            member.Stop();
            (member.UnappliedBytesMax, member.Extensions) = (Value.Length, extensions);
            member.Boot();
        }

        TestMember leader = _cluster.Elect();
        _cluster.Tick(5);
        leader.IsApplyStalled = true;
        _ = leader.Put("fills", Value);
        _cluster.Tick(2);
        return (leader, _cluster.Running.First(member => member != leader));
    }
}
