using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Stress.Tests.Failover;

/// <summary>
/// Goal: with members or a proxy that lack the failover extensions, a put may fail, but none is applied twice and all hashes stay equal.
/// </summary>
[Collection(SerialCollection.Name)]
[Trait("Category", "Slow")]
[Needs("etcd")]
public sealed class MixedFailoverTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_cluster_of_etcd_is_converted_member_by_member_while_leaders_of_both_kinds_die_and_hang()
    {
        await using var cluster = ServerCluster.Create(ServerProgram.Real, MemberAddresses.OnLoopback(3));
        await cluster.StartAsync(Token);
        await using var writers = new SdkWriters(cluster);
        var faults = new ProcessFaults(cluster, writers);
        ClusterMember last = cluster.Members[^1];

        foreach (ClusterMember upgraded in cluster.Members.SkipLast(1))
        {
            await faults.ReplaceAsync(upgraded, ServerProgram.Ours);
            await KillAndPauseAsLeaderAsync(cluster, faults, upgraded);
            await KillAndPauseAsLeaderAsync(cluster, faults, last);
            await AssertEqualHashesAsync(cluster);
        }

        await faults.ReplaceAsync(last, ServerProgram.Ours);
        await writers.VerifyAsync();

        await using var afterwards = new SdkWriters(cluster);
        await KillAndPauseAsLeaderAsync(cluster, new ProcessFaults(cluster, afterwards), last);
        await afterwards.VerifyAsync();
        afterwards.AssertNoneFailed();
    }

    [Fact]
    public async Task The_SDK_writes_through_etcds_proxy_and_repeats_no_put_that_may_have_been_applied()
    {
        await using ServerCluster cluster = await ServerCluster.StartAsync(ServerProgram.Ours, 3, Token);
        string address = $"http://127.0.0.1:{FreePorts.Take()}";
        await using CapturedProcess proxy = RealProxy.Launch(address, cluster.Endpoints, cluster.Members[0].DataFolder);
        await proxy.WaitForLineAsync(RealProxy.Started, Token);
        await using var writers = new SdkWriters(cluster, address);
        await writers.WriteThroughAsync(() => Task.CompletedTask);
        writers.AssertNoneFailed();

        var faults = new ProcessFaults(cluster, writers);
        await cluster.WaitUntilAsync("a kill to cut off a put", async () =>
        {
            await faults.KillAsync(await cluster.WaitForLeaderAsync(Token));
            return writers.Failures.Any(failure => failure.OutcomeUnknown);
        }, Token);

        await writers.VerifyAsync();
    }

    private static async Task KillAndPauseAsLeaderAsync(ServerCluster cluster, ProcessFaults faults, ClusterMember member)
    {
        await cluster.MakeLeaderAsync(member, Token);
        await faults.KillAsync(member);
        await cluster.MakeLeaderAsync(member, Token);
        await faults.PauseAsync(member);
    }

    // Under load, at a revision that all members have reached.
    private static async Task AssertEqualHashesAsync(ServerCluster cluster)
    {
        long revision = (await Task.WhenAll(cluster.Members.Select(m => m.AwaitStatusAsync(Token)))).Min(status => status.Header.Revision);
        uint[] hashes = await Task.WhenAll(cluster.Members.Select(async m => (await MemberContents.HashAsync(m, revision, Token)).Hash));
        Assert.Single(hashes.Distinct());
    }
}
