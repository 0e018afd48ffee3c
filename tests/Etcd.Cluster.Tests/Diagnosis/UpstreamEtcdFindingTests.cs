using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: diagnose and its advice also work on etcd, which does not report its own stalls. Method: processes of the original.</summary>
[Collection(ClusterQueues.Main)]
[Needs("etcd")]
public sealed class UpstreamEtcdFindingTests
{
    [Fact]
    public async Task Diagnose_follows_upstream_etcd_through_quorum_loss_and_a_rolling_upgrade()
    {
        await using DiagnosedCluster cluster = Create(3);
        await cluster.StartAsync();
        await cluster.UntilAsync("a complete report", static r => r is { ExitCode: 0, Gaps: [], FailureTolerance: 1 });

        await cluster[1].DisposeAsync();
        await cluster[2].DisposeAsync();
        await cluster.UntilAsync("no-quorum");
        await Task.WhenAll(cluster[1].LaunchAsync(), cluster[2].LaunchAsync());
        await cluster.UntilHealthyAsync();

        foreach (DiagnosedMember member in cluster.Members)
        {
            member.Process.Send(Signal.Terminate);
            await member.Process.WaitForExitAsync(TestContext.Current.CancellationToken);
            member.Program = ServerProgram.Ours;
            await member.LaunchAsync();
            await (member == cluster[2] ? cluster.UntilHealthyAsync() : cluster.UntilAsync("mixed-versions"));
        }
    }

    [Fact]
    public async Task Diagnose_reports_an_upstream_store_that_fills_with_history()
    {
        await using DiagnosedCluster cluster = Create(1, "--quota-backend-bytes=4194304", "--backend-batch-limit=1");
        await cluster.StartAsync();
        await using EtcdClient client = cluster.Connect();

        await ResourceFindingTests.FillAsync(client, static _ => "history");
        await cluster.FollowAsync((await cluster.UntilAsync("no-space", "quota-nearly-full")).Commands("no-space"));

        await cluster.UntilHealthyAsync();
    }

    [Fact]
    [Needs("strace")]
    public async Task Diagnose_reports_a_hung_disk_on_upstream_etcd()
    {
        await using DiagnosedCluster cluster = Create(1, "--unsafe-no-fsync=false");
        await cluster.LaunchAsync();
        await cluster.RunAsync("put", "k", "v");

        // The disk of this machine may be slow by itself.
        await using (await cluster[0].DelaySyncsAsync("600s"))
            await cluster.UntilAsync("writes-failing");

        await cluster.UntilAsync("commits", static r => r.Codes is [] or ["slow-disk"]);
    }

    [Fact]
    [Needs("strace")]
    public async Task Diagnose_reports_a_hung_disk_on_an_upstream_follower()
    {
        await using DiagnosedCluster cluster = Create(3);
        await Task.WhenAll(cluster[0].LaunchAsync(), cluster[1].LaunchAsync());
        cluster.Ask(0);
        await cluster.RunAsync("put", "k", "v");
        await cluster[2].LaunchAsync("--unsafe-no-fsync=false", "--election-timeout=50000");
        await cluster.UntilAsync("three members", static r => r.Codes is [] or ["slow-disk"]);

        await using (await cluster[2].DelaySyncsAsync("600s"))
            Assert.StartsWith("etcd-2 ", (await cluster.UntilAsync("member-lagging", "no-failure-tolerance")).Summary("member-lagging"), StringComparison.Ordinal);

        await cluster.UntilAsync("three members", static r => r.Codes is [] or ["slow-disk"]);
    }

    private static DiagnosedCluster Create(int members, params string[] flags)
    {
        var cluster = new DiagnosedCluster(members, flags);
        foreach (DiagnosedMember member in cluster.Members)
            member.Program = ServerProgram.Real;

        return cluster;
    }
}
