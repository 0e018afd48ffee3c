using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: diagnose finds a lack of space, memory or speed, and its advice ends it. Method: one member that is filled or slowed down.</summary>
public sealed class ResourceFindingTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Diagnose_reports_a_store_full_of_history_and_then_of_current_keys()
    {
        await using var cluster = new DiagnosedCluster(1, "--quota-backend-bytes=4194304");
        await cluster.StartAsync();
        await using EtcdClient client = cluster.Connect();

        await FillAsync(client, static _ => "history");
        await cluster.FollowAsync((await cluster.UntilAsync("no-space", "quota-nearly-full")).Commands("no-space"));
        await cluster.UntilHealthyAsync();

        await FillAsync(client, static i => $"large/{i}");
        Assert.Contains("large/", await cluster.FollowAsync((await cluster.UntilAsync("no-space", "quota-nearly-full")).Commands("no-space")), StringComparison.Ordinal);
        await cluster.FollowAsync((await cluster.UntilAsync("a full store", static r => r is { Codes: ["quota-nearly-full"], Gaps: [] })).Commands("quota-nearly-full"));
        await cluster[0].LaunchAsync("--quota-backend-bytes=8388608");
        await cluster.UntilHealthyAsync();

        await FillAsync(client, static i => $"large/more/{i}");
        await cluster.RunAsync("del", "--prefix", "large/");
        await cluster.FollowAsync((await cluster.UntilAsync("no-space", "quota-nearly-full")).Commands("no-space"));
        await cluster.UntilHealthyAsync();
        await cluster.RunAsync("put", "k", "v");
    }

    [Fact]
    public async Task Diagnose_reports_memory_filled_by_the_index_and_by_roles()
    {
        await using var cluster = new DiagnosedCluster(1, "--memory-limit-bytes=134217728");
        await cluster.StartAsync();
        await using EtcdClient client = cluster.Connect();
        string padding = new('x', 8000);

        for (int i = 0; await ShareAsync("index") < 0.85; i++)
            await Task.WhenAll(Enumerable.Range(0, 20).Select(async j => await client.Kv.PutAsync($"keys/{i}/{j}/{padding}", "", cancellationToken: Cancel)));

        for (int i = 0; await ShareAsync("metadata") < 0.85; i++)
            await Task.WhenAll(Enumerable.Range(0, 5).Select(async j => await client.Auth.AddRoleAsync($"{i}-{j}{padding}", cancellationToken: Cancel)));

        Report report = await cluster.UntilAsync("memory-nearly-full", "metadata-nearly-full");
        await cluster[0].LaunchAsync("--memory-limit-bytes=536870912");
        await cluster.UntilHealthyAsync();
        await cluster[0].LaunchAsync();

        string[] roles = (await cluster.FollowAsync(report.Commands("metadata-nearly-full"))).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        foreach (string role in roles.Take(roles.Length / 5))
            await cluster.RunAsync("role", "delete", role);

        Assert.Contains("delete it last", report.Advice("memory-nearly-full"), StringComparison.Ordinal);
        await cluster.RunAsync("put", "last", "key");
        await cluster.RunAsync("del", "--prefix", "keys/");
        await cluster.RunAsync("del", "last");
        await cluster.FollowAsync((await cluster.UntilAsync("memory-nearly-full")).Commands("memory-nearly-full"));
        await cluster.UntilHealthyAsync();

        async Task<double> ShareAsync(string part) =>
            await cluster[0].MetricAsync($"etcd_server_memory_{part}_bytes") / await cluster[0].MetricAsync($"etcd_server_memory_{part}_limit_bytes");
    }

    [Fact]
    public async Task Diagnose_reports_missing_compaction_and_a_client_over_a_limit()
    {
        await using var cluster = new DiagnosedCluster(1, "--max-request-bytes=1000");
        await cluster.StartAsync();
        await using EtcdClient client = cluster.Connect();
        await Parallel.ForAsync(0, 10_001, new ParallelOptions { MaxDegreeOfParallelism = 64 }, async (_, _) => await client.Kv.PutAsync("k", "v", cancellationToken: Cancel));

        await using (new RepeatedCallLoad(1, TimeSpan.FromMilliseconds(50), async stop => await client.Kv.PutAsync("k", new string('v', 2000), cancellationToken: stop)))
            Assert.EndsWith("request_size.", (await cluster.UntilAsync("no-compaction", "refusing-clients")).Summary("refusing-clients"), StringComparison.Ordinal);

        await cluster[0].Process.WaitForLineAsync("a client has reached a limit", Cancel);
        await cluster[0].LaunchAsync("--auto-compaction-retention", "1");
        await cluster.UntilHealthyAsync();
        await cluster[0].LaunchAsync();
        await cluster.FollowAsync((await cluster.UntilAsync("no-compaction")).Commands("no-compaction"));
        await cluster.UntilHealthyAsync();
    }

    /// <summary>The volume is in memory, so its syncs are fast unless they are delayed.</summary>
    [Fact]
    [Needs("unshare", "nsenter", "mount", "sh", "strace")]
    public async Task Diagnose_reports_a_small_slow_or_hung_volume()
    {
        if (!Environment.IsPrivilegedProcess)
            ExternalPrograms.SkipAsMissing("mounts need root: run the tests with sudo");

        await using var cluster = new DiagnosedCluster(1, "--unsafe-no-fsync=false");
        DiagnosedMember member = cluster[0];
        Directory.CreateDirectory(member.Volume);
        member.Launcher = ["unshare", "--mount", "sh", "-c", "mount -t tmpfs -o size=250m,mode=700 volume \"$0\" && exec \"$@\"", member.Volume];
        await member.LaunchAsync();
        await cluster.UntilAsync("disk-nearly-full");
        string[] enlarge = ["--mount", "--target", $"{member.Process.Id}", "mount", "-o", "remount,size=2g", member.Volume];
        Assert.Equal(0, (await CapturedProcess.RunAsync("nsenter", enlarge, cancellation: Cancel)).ExitCode);
        await cluster.UntilHealthyAsync();

        await using (await member.DelaySyncsAsync("80ms"))
            await cluster.UntilAsync("slow-disk");

        await cluster.UntilHealthyAsync();
        await using (await member.DelaySyncsAsync("600s"))
            Assert.Contains("(disk)", (await cluster.UntilAsync("member-stalled")).Summary("member-stalled"), StringComparison.Ordinal);

        await cluster.UntilHealthyAsync();
    }

    /// <summary>Puts large values until the store is full.</summary>
    internal static async Task FillAsync(EtcdClient client, Func<int, string> key)
    {
        EtcdException full = await Assert.ThrowsAnyAsync<EtcdException>(async () =>
        {
            for (int i = 0; i < 1000; i++)
                await client.Kv.PutAsync(key(i), new string('v', 100_000), cancellationToken: Cancel);
        });
        Assert.Contains("space exceeded", full.Message, StringComparison.Ordinal);
    }
}
