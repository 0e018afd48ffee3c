using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Commands;
using Etcd.Server.Tests.Api;
using Etcd.TestKit;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Clusters;

/// <summary>
/// Goal: the metrics of a cluster tell what happens to it: who is reached, that the leader changes, that there is none, that requests wait
/// and fail. Method: whole members in this process, of which one after the other is ended.
/// </summary>
[Collection(nameof(ClusterTests))]
[Trait("Category", "CI")]
public sealed class ClusterMetricsTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Member_failures_show_in_the_metrics_of_the_others()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3);
        RunningMember leader = await cluster.WaitForLeaderAsync();
        RunningMember watched = cluster.Running.Values.First(m => m != leader);
        RunningMember other = cluster.Running.Values.Single(m => m != leader && m != watched);
        string self = watched.Member.MemberId.ToString();
        string led = leader.Member.MemberId.ToString();
        await watched.PutAsync("k", "v");
        await UntilAsync(() =>
        {
            MetricsTests.Page page = Page(watched);
            return page["etcd_network_active_peers", self, led] == 1
                && page["etcd_network_active_peers", self, other.Member.MemberId.ToString()] == 1
                && page["etcd_network_peer_round_trip_time_seconds_count", led] > 0
                && page["etcd_network_peer_sent_bytes_total", led] > 0
                && page["etcd_network_peer_received_bytes_total", led] > 0;
        }, "peers that are reached and measured");
        MetricsTests.Page before = Page(watched);
        Assert.Equal((1, 0), (before["etcd_server_has_leader"], before["etcd_server_is_leader"]));
        Assert.Equal(1, Page(leader)["etcd_server_is_leader"]);
        Assert.Equal(1, before["etcd_network_known_peers", self, led]);
        Assert.Equal(0, before["etcd_server_peer_lag_entries", led]);
        await UntilAsync(() => Page(leader)["etcd_server_peer_lag_entries", self] == 0, "members that lack nothing");
        Assert.True(before["etcd_network_peer_round_trip_time_seconds_sum", led] > 0);

        await cluster.KillAsync(leader.Name);
        await UntilAsync(() =>
        {
            MetricsTests.Page page = Page(watched);
            return page["etcd_server_has_leader"] == 1
                && page["etcd_server_leader_changes_seen_total"] > before["etcd_server_leader_changes_seen_total"]
                && page["etcd_network_disconnected_peers_total", self, led] > 0
                && page["etcd_network_active_peers", self, led] == 0;
        }, "another leader");

        await cluster.KillAsync(other.Name);
        await UntilAsync(() => Page(watched)["etcd_server_has_leader"] == 0, "no leader");
        Task<Server.Commands.ApplyOutcome> put = watched.Member.Api.Proposals.ProposeAsync(
            RaftCommand.Create(RaftCommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8("k") }.ToByteArray()));
        Task read = watched.Member.LinearizeAsync(Cancel).AsTask();
        await UntilAsync(() => Page(watched)["etcd_server_proposals_pending"] == 1, "a request that waits");
        // A candidate sends its vote requests to dead members too.
        await UntilAsync(() => Page(watched)["etcd_network_peer_sent_failures_total", led] > 0, "a message that reaches nobody");

        await Assert.ThrowsAsync<EtcdErrorException>(() => put);
        await Assert.ThrowsAsync<EtcdErrorException>(() => read);
        MetricsTests.Page after = Page(watched);
        // The member's own proposals count too, such as the retries to publish its attributes.
        Assert.True(after["etcd_server_proposals_failed_total"] > before["etcd_server_proposals_failed_total"]);
        Assert.Equal(0, after["etcd_server_proposals_pending"]);
        Assert.Equal(1, after["etcd_server_request_duration_seconds_count", "false", "Put"]);
        Assert.True(after["etcd_server_slow_read_indexes_total"] > before["etcd_server_slow_read_indexes_total"]);
    }

    [Fact]
    public async Task A_promotion_and_a_snapshot_are_counted()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(1, options => options with { SnapshotCatchUpEntries = 2 });
        RunningMember leader = await cluster.WaitForLeaderAsync();
        for (int i = 0; i < 20; i++)
            await leader.PutAsync("k", "v");

        string url = cluster.Name("m2");
        MemberAddResponse added = await leader.Cluster.MemberAdd(
            new MemberAddRequest { PeerURLs = { url }, IsLearner = true }, new TestCall(Cancel));
        await Assert.ThrowsAsync<EtcdErrorException>(
            () => leader.Cluster.MemberPromote(new MemberPromoteRequest { ID = added.Member.ID }, new TestCall(Cancel)));
        Assert.Equal(1, Page(leader)["etcd_server_learner_promote_failures", EtcdErrors.LearnerNotReady.Text]);

        var log = new FakeLogger();
        cluster.Log = log;
        RunningMember learner = await cluster.StartAsync("m2", Server.Hosting.Flags.InitialClusterState.Existing);
        await learner.StartedAsync();
        Assert.Equal(1, Page(learner)["etcd_server_is_learner"]);
        // Both sides count it when they are done with it, which the learner's start does not wait for.
        await UntilAsync(() =>
            Page(leader)["etcd_network_snapshot_send_total_duration_seconds_count", learner.Member.MemberId.ToString()] > 0
            && Page(learner)["etcd_network_snapshot_receive_total_duration_seconds_count", leader.Member.MemberId.ToString()] > 0, "the snapshot to be counted");
        SnapshotIsCounted(leader, learner);
        Assert.Equal(["applying snapshot", "applied snapshot"], log.Collector.Messages.Where(m => m.StartsWith("appl", StringComparison.Ordinal)).Take(2));
        await UntilAsync(async () =>
        {
            try
            {
                await leader.Cluster.MemberPromote(new MemberPromoteRequest { ID = added.Member.ID }, new TestCall(Cancel));
                return true;
            }
            catch (EtcdErrorException e) when (e.Error == EtcdErrors.LearnerNotReady)
            {
                return false;
            }
        }, "the promotion");

        Assert.Equal(1, Page(leader)["etcd_server_learner_promote_successes"]);
        await UntilAsync(() => Page(learner)["etcd_server_is_learner"] == 0, "the voter to know it");
    }

    /// <summary>It was so far behind that it has got the state, and not the log.</summary>
    private static void SnapshotIsCounted(RunningMember leader, RunningMember learner)
    {
        string to = learner.Member.MemberId.ToString();
        string from = leader.Member.MemberId.ToString();
        MetricsTests.Page sent = Page(leader);
        MetricsTests.Page received = Page(learner);
        Assert.True(sent["etcd_network_snapshot_send_success", to] > 0);
        Assert.Equal(sent["etcd_network_snapshot_send_success", to], sent["etcd_network_snapshot_send_total_duration_seconds_count", to]);
        Assert.Equal((0, 0), (sent["etcd_network_snapshot_send_failures", to], sent["etcd_network_snapshot_send_inflights_total", to]));
        Assert.True(received["etcd_network_snapshot_receive_success", from] > 0);
        Assert.Equal(
            received["etcd_network_snapshot_receive_success", from], received["etcd_network_snapshot_receive_total_duration_seconds_count", from]);
        Assert.Equal(
            (0, 0, 0),
            (received["etcd_network_snapshot_receive_failures", from], received["etcd_network_snapshot_receive_inflights_total", from], received["etcd_server_snapshot_apply_in_progress_total"]));
        Assert.Equal(received["etcd_network_snapshot_receive_success", from], received["etcd_snap_db_save_total_duration_seconds_count"]);
        Assert.Equal(received["etcd_network_snapshot_receive_success", from], received["etcd_snap_db_fsync_duration_seconds_count"]);
        Assert.Equal(0, sent["etcd_snap_db_save_total_duration_seconds_count"]);
    }

    private static MetricsTests.Page Page(RunningMember member) => new(new MetricsPage(member.Member.Api).Write());
}
