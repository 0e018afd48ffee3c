using Etcd.Protocol.Errors;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Peers.Http;
using Etcd.Server.Tests.Clusters;
using static Etcd.Server.Tests.Api.MetricsTests;

namespace Etcd.Server.Tests.Api;

/// <summary>Goal: every member, leader or not, says how many more voters may fail. Method: members in this process, which are killed.</summary>
public sealed class FailureToleranceTests
{
    private const string Tolerance = "etcd_cluster_failure_tolerance";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Category", "CI")]
    public async Task Voters_that_are_gone_count_until_they_are_removed()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(5);
        await UntilAllReportAsync(cluster, voters: 5, tolerance: 2);
        RunningMember leader = await cluster.WaitForLeaderAsync();
        RunningMember[] followers = [.. cluster.Running.Values.Where(m => m != leader)];

        // A request that was sent before the streams opened can fail after it.
        ((PeerTransport)leader.Member.Peers).Peer(followers[0].Member.MemberId)!.OnRequestFailed("a late timeout");
        await UntilAllReportAsync(cluster, voters: 5, tolerance: 2);

        await cluster.KillAsync(followers[0].Name);
        await UntilAllReportAsync(cluster, voters: 5, tolerance: 1);
        await cluster.KillAsync(followers[1].Name);
        await UntilAllReportAsync(cluster, voters: 5, tolerance: 0);
        Page page = PageOf(followers[2]);
        Assert.Equal(3, page.Sum("etcd_cluster_member_connected"));
        Assert.Equal(1, page["etcd_cluster_member_connected", leader.Member.MemberId.ToString(), leader.Name]);

        foreach (RunningMember gone in followers[..2])
        {
            int attempts = 0;
            await leader.DoAsync("a removal", async () =>
            {
                attempts++;
                try
                {
                    await leader.Member.Api.Changes.RemoveAsync(gone.Member.MemberId, Cancel);
                }
                catch (EtcdErrorException e) when (e.Error == EtcdErrors.MemberNotFound && attempts > 1)
                {
                    // An attempt that timed out has committed.
                }
            });
        }

        await UntilAllReportAsync(cluster, voters: 3, tolerance: 1);
        await cluster.KillAsync(followers[2].Name);
        await cluster.KillAsync(leader.Name);
        await UntilAllReportAsync(cluster, voters: 3, tolerance: -1);
    }

    [Fact]
    public async Task A_learner_is_listed_but_changes_no_count()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        await host.Member.Api.Changes.AddAsync(["http://127.0.0.1:" + TestKit.Processes.FreePorts.Take()], isLearner: true, Cancel);

        string text = await host.Http.GetStringAsync("/metrics", Cancel);
        Assert.Contains($"\n{Tolerance} 0\n", text, StringComparison.Ordinal);
        Assert.Contains("\netcd_cluster_voters 1\n", text, StringComparison.Ordinal);
        Assert.Contains("member_name=\"\"} 0\n", text, StringComparison.Ordinal);
        Assert.Contains("etcd_server_state{state=\"running\"} 1\n", text, StringComparison.Ordinal);
    }

    private static Page PageOf(RunningMember member) => new(new MetricsPage(member.Member.Api).Write());

    private static Task UntilAllReportAsync(InProcessCluster cluster, int voters, int tolerance) => UntilAsync(
        () => cluster.Running.Values.Select(PageOf).All(page => page["etcd_cluster_voters"] == voters && page[Tolerance] == tolerance),
        $"{voters} voters of which {tolerance} may fail");
}
