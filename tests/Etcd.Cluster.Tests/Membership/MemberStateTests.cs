namespace Etcd.Cluster.Tests.Membership;

/// <summary>Goal: a process that is alive but takes no part says so on /metrics, and its peers do not count it. Method: processes.</summary>
[Collection(ClusterQueues.Restarts)]
public sealed class MemberStateTests : IAsyncDisposable
{
    private readonly Deployment _cluster = new() { Flags = ["--auto-bootstrap", "--wait-cluster-ready-timeout=100ms"] };

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_member_reports_that_it_waits_and_that_its_old_volume_was_replaced()
    {
        _cluster.Launch(2);
        await UntilAsync(2, "etcd_server_state{state=\"waiting\"} 1");
        await _cluster.StartAsync(0, 1);
        await _cluster.UntilReadyAsync(2);
        await UntilAsync(2, "etcd_server_state{state=\"running\"} 1");

        await _cluster.StopAsync(2);
        _cluster.SaveVolumes(2);
        await ReplaceAsync(2);
        await _cluster.StopAsync(2);
        _cluster.RestoreVolumes(2);
        _cluster.Launch(2);
        await UntilAsync(2, "etcd_server_state{state=\"removed\"} 1");
        await UntilAsync(0, "etcd_cluster_failure_tolerance 0");

        await _cluster.StopAsync(2);
        await ReplaceAsync(2);
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    private async Task ReplaceAsync(int member)
    {
        _cluster.DeleteVolumes(member);
        await _cluster.StartAsync(member);
        foreach (int i in Deployment.All)
            await UntilAsync(i, "etcd_cluster_failure_tolerance 1");
    }

    private Task UntilAsync(int member, string line) =>
        _cluster[member].WaitUntilAsync(line, async () => (await _cluster.PageAsync(member, "metrics"))?.Split('\n').Contains(line) == true, Cancel);
}
