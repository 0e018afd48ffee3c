using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: diagnose finds the reserve and reported limits, and refusals leave the members' data equal. Method: processes that are filled.</summary>
[Collection(ClusterQueues.Main)]
public sealed class FairShareFindingTests
{
    private const string Quota = "--quota-backend-bytes=4194304";
    private const string Reserve = "--quota-reserve-percent=15";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_caller_exceeds_a_reported_limit_and_fills_the_store_up_to_the_reserve()
    {
        await using var cluster = new DiagnosedCluster(1, Quota, Reserve, "--user-limits=*:write-bytes=1KB/720h,*:mode=report");
        await cluster.LaunchAsync();
        await cluster.RunAsync("put", "k", "v");
        await using EtcdClient client = cluster.Connect();

        await using (new RepeatedCallLoad(1, TimeSpan.FromMilliseconds(50), async stop => await client.Kv.PutAsync("k", "v", cancellationToken: stop)))
            Assert.EndsWith("127.0.0.1.", (await cluster.UntilAsync("over-limit")).Summary("over-limit"), StringComparison.Ordinal);

        await FillAsync(client);
        Report report = await cluster.UntilAsync("quota-nearly-full", "reserve-in-use");
        Assert.Contains("\"callers\":[{\"address\":\"127.0.0.1\"", report.ToString(), StringComparison.Ordinal);
        await cluster.FollowAsync(report.Commands("reserve-in-use"));
        await cluster.RunAsync("put", "k", new string('v', 10_000));
    }

    [Fact]
    public async Task Etcdctl_names_the_limit_that_refuses_a_command()
    {
        await using var cluster = new DiagnosedCluster(1, "--user-limits=*:write-bytes=1KB/720h");
        await cluster.LaunchAsync();
        await cluster.RunAsync("get", "k");
        await cluster.RunAsync("put", "k", new string('v', 10_000));

        string[][] commands = [["put", "k", "v"], ["lock", "report"], ["elect", "report", "me"]];
        foreach (string[] command in commands)
            Assert.Contains("Error: etcdserver: too many requests (limit: user_write_bytes)", (await cluster.TryAsync("20s", command)).Stderr, StringComparison.Ordinal);
    }

    [Fact]
    [Needs("etcd")]
    public async Task A_member_of_etcd_has_the_same_hash_after_refusals()
    {
        await using var cluster = new DiagnosedCluster(2);
        cluster[0].Flags = [.. cluster[0].Flags, Quota, Reserve];
        cluster[1].Program = ServerProgram.Real;
        await cluster.LaunchAsync();
        cluster.Ask(0);
        await cluster.RunAsync("put", "k", "v");
        await using EtcdClient client = cluster.Connect();

        // Apply ignores the reserve: what etcd admits counts on both.
        await FillAsync(client);
        cluster.Ask(1);
        await cluster.RunAsync("put", "through-etcd", new string('v', 10_000));
        long revision = (await client.Kv.GetRangeAsync(EtcdRange.Single("through-etcd"), null, Cancel)).Header.Revision;

        EtcdHashKv[] hashes = await Task.WhenAll(cluster.Members.Select(async m => await client.Maintenance.GetHashKvAsync(m.Url, revision, null, Cancel)));
        Assert.Equal(hashes[0].Hash, hashes[1].Hash);
    }

    /// <summary>Smaller values first fit where a large one did not. Leased ones then enter the reserve.</summary>
    private static async Task FillAsync(EtcdClient client)
    {
        EtcdLeaseId lease = (await client.Leases.GrantAsync(TimeSpan.FromHours(1), cancellationToken: Cancel)).Id;
        foreach (int bytes in new[] { 100_000, 3000 })
        {
            Exception? full = null;
            for (int i = 0; i < 1000 && full is null; i++)
                full = await Record.ExceptionAsync(async () => await client.Kv.PutAsync("k", new string('v', bytes), cancellationToken: Cancel));

            Assert.Equal("reserve", Assert.IsType<EtcdException>(full).Limit);
        }

        for (int i = 0; i < 10; i++)
            await client.Kv.PutAsync("leased", new string('v', 3000), new EtcdPutOptions { Lease = lease }, Cancel);
    }
}
