using Etcd.Server.Leadership;
using Etcd.Server.Tests.Node;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Leadership;

/// <summary>
/// Goal: the metrics of a leader in trouble tell the truth: heartbeats that leave late, reads that lose their leader. Method:
/// <see cref="TestCluster"/> with its fake clock.
/// </summary>
public sealed class LeadershipMonitorTests
{
    private static readonly TimeSpan Heartbeat = TimeSpan.FromMilliseconds(100);

    /// <summary>etcd_server_heartbeat_send_failures_total: one for each other member.</summary>
    [Fact]
    public void A_leaders_heartbeats_that_leave_late_are_counted()
    {
        var cluster = new TestCluster(3);
        TestMember leader = cluster.Elect();
        TestMember follower = cluster.Members.Values.First(m => m != leader);
        using LeadershipMonitor leads = Watch(cluster, leader);
        using LeadershipMonitor follows = Watch(cluster, follower);
        void After(double heartbeats)
        {
            cluster.Clock.Advance(heartbeats * Heartbeat);
            leads.Tick();
            follows.Tick();
        }

        After(1);
        After(1);
        After(2);
        Assert.Equal(0, leader.Node.Metrics.HeartbeatsLate.Value);
        After(2.5);
        After(1);
        Assert.Equal(2, leader.Node.Metrics.HeartbeatsLate.Value);
        Assert.Equal(0, follower.Node.Metrics.HeartbeatsLate.Value);
    }

    [Fact]
    public void A_leader_without_others_owes_nobody_a_heartbeat()
    {
        var cluster = new TestCluster(1);
        var log = new FakeLogger();
        using LeadershipMonitor leads = Watch(cluster, cluster.Elect(), log);
        foreach (int heartbeats in new[] { 1, 1, 5 })
        {
            cluster.Clock.Advance(heartbeats * Heartbeat);
            leads.Tick();
        }

        Assert.DoesNotContain(log.Collector.GetSnapshot(), record => record.Level >= LogLevel.Warning);
    }

    /// <summary>etcd_server_read_indexes_failed_total: a read whose question went to a leader that is none any more.</summary>
    [Fact]
    public async Task A_read_index_request_that_loses_its_leader_is_counted_as_failed()
    {
        var cluster = new TestCluster(3);
        TestMember leader = cluster.Elect();
        TestMember reader = cluster.Members.Values.First(m => m != leader);
        cluster.Isolate(leader);
        Task read = reader.Node.LinearizeAsync(TestContext.Current.CancellationToken).AsTask();
        cluster.Run();
        Assert.False(read.IsCompleted);
        for (int i = 0; i < 100 && !read.IsCompleted; i++)
            cluster.Tick();

        await read;
        Assert.Equal(1, reader.Node.Metrics.ReadIndexesFailed.Value);
    }

    private static LeadershipMonitor Watch(TestCluster cluster, TestMember member, ILogger? log = null) =>
        new(member.Node, member.Id, member.State, Heartbeat, electionTicks: 10, cluster.Clock, log ?? NullLogger.Instance);
}
