using System.Net;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: diagnose names a data directory that has vanished under a running member, and its advice works. Method: real processes.</summary>
public sealed class LostDirectoryTests
{
    private const string Code = "data-directory-lost";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Root_rescues_the_data_of_a_lone_member()
    {
        using var outside = new TempFolder();
        await using DiagnosedCluster cluster = AutoBootstrapped(1, $"--archive={outside.File("archive")}");
        await cluster.StartAsync();
        await cluster.EnableAuthAsync("secret");
        await cluster.RunAsync("put", "acknowledged", "yes");

        Directory.Delete(Path.Combine(cluster[0].Volume, "member"), recursive: true);

        Assert.NotEqual(0, (await cluster.TryAsync("1s", "put", "later", "no")).ExitCode);
        Report report = await cluster.UntilAsync("data-directory-lost");
        await cluster[0].Process.WaitForLineAsync("the data directory was deleted, moved or replaced; ", Cancel);
        Assert.Equal(1, await cluster[0].MetricAsync("etcd_server_unavailable{cause=\"data_directory\"}"));
        Assert.Equal((HttpStatusCode.ServiceUnavailable, HttpStatusCode.OK), (await GetAsync("/readyz"), await GetAsync("/livez")));
        Assert.Contains(
            "authentication failed", (await cluster.TryAsync("5s", "--user=root:wrong", "endpoint", "status")).Stderr, StringComparison.Ordinal);

        string rescued = outside.File("rescued.db");
        await cluster.RunAsync([.. Assert.Single(report.Commands(Code)).Split(' ')[1..^1], rescued]);
        cluster[0].Process.Send(Signal.Terminate);
        await cluster[0].Process.WaitForExitAsync(Cancel);
        Assert.Empty(Directory.EnumerateFileSystemEntries(cluster[0].Volume));

        string peer = $"https://{cluster[0].Addresses.Peer}", name = cluster[0].Addresses.Name;
        await using var restore = CapturedProcess.Start(ServerProgram.Ours.Executable, [
            "snapshot", "restore", rescued, $"--data-dir={cluster[0].Volume}", $"--name={name}", $"--initial-cluster={name}={peer}",
            $"--initial-advertise-peer-urls={peer}"]);
        Assert.Equal(0, (await restore.WaitForExitAsync(Cancel)).ExitCode);
        await cluster[0].LaunchAsync();
        Assert.Equal("acknowledged\nyes\n", (await cluster.RunAsync("get", "--prefix", "")).ReplaceLineEndings("\n"));
        await cluster.UntilHealthyAsync();

        async Task<HttpStatusCode> GetAsync(string path)
        {
            using var http = new HttpClient();
            using HttpResponseMessage response = await http.GetAsync(new Uri(cluster[0].Url + path), Cancel);
            return response.StatusCode;
        }
    }

    [Fact]
    public async Task A_member_serves_again_when_its_wal_directory_is_moved_back()
    {
        using var outside = new TempFolder();
        await using var cluster = new DiagnosedCluster(1, $"--wal-dir={outside.File("wal")}");
        await cluster.StartAsync();

        Directory.Move(outside.File("wal"), outside.File("moved"));
        await cluster.UntilAsync(Code);
        Directory.Move(outside.File("moved"), outside.File("wal"));

        await cluster.UntilHealthyAsync();
        await cluster.RunAsync("put", "k", "v");
    }

    [Fact]
    public async Task A_cluster_continues_without_its_leader_which_is_then_replaced()
    {
        await using DiagnosedCluster cluster = AutoBootstrapped(3, "--snapshot-count=10", "--snapshot-catchup-entries=10");
        await cluster.StartAsync();
        double[] leads = await Task.WhenAll(cluster.Members.Select(static m => m.MetricAsync("etcd_server_is_leader")));
        DiagnosedMember lost = cluster[Math.Max(0, Array.IndexOf(leads, 1))];

        Directory.Delete(lost.Volume, recursive: true);

        await cluster.UntilAsync(
            "advice to replace it", static r => r.Codes.Contains(Code) && r.Advice(Code).Contains("replace it", StringComparison.Ordinal));
        Assert.Equal(0, await lost.MetricAsync("etcd_server_is_leader"));
        cluster.Endpoints = [.. cluster.Members.Where(m => m != lost).Select(static m => m.Url)];
        for (int i = 0; i < 40; i++)
            await cluster.RunAsync("put", "k", $"{i}");

        await cluster.UntilAsync(Code, "no-failure-tolerance");
        Assert.False(Directory.Exists(lost.Volume));
        await lost.LaunchAsync();
        await cluster.UntilHealthyAsync();
    }

    [Fact]
    public async Task A_follower_stores_nothing_in_the_directory_that_has_replaced_its_own()
    {
        await using var cluster = new DiagnosedCluster(3, "--snapshot-count=10", "--snapshot-catchup-entries=10");
        await cluster.StartAsync();
        (string member, string moved) = (Path.Combine(cluster[0].Volume, "member"), Path.Combine(cluster[0].Volume, "moved"));
        Directory.Move(member, moved);
        await cluster[0].Process.WaitForLineAsync("the data directory was deleted, moved or replaced; ", Cancel);
        Directory.CreateDirectory(Path.Combine(member, "snap"));

        // A new leader waits for the follower's response before it sends more, and soon has only a snapshot for it.
        await cluster[1].LaunchAsync();
        await cluster[2].LaunchAsync();
        cluster.Ask(1);
        for (int i = 0; i < 40; i++)
            await cluster.RunAsync("put", "k", $"{i}");

        await cluster[0].Process.WaitForLineAsync("the data directory is not in place", Cancel);
        Assert.Empty(Directory.EnumerateFiles(member, "*", SearchOption.AllDirectories));
        Directory.Delete(member, recursive: true);
        Directory.Move(moved, member);

        await cluster.UntilHealthyAsync();
    }

    private static DiagnosedCluster AutoBootstrapped(int members, params string[] flags)
    {
        var cluster = new DiagnosedCluster(members, ["--auto-bootstrap", "--join-secret=hush-hush-hush-hush", .. flags]);
        string list = string.Join(',', cluster.Members.Select(static m => $"{m.Addresses.Name}=https://{m.Addresses.Peer}"));
        foreach (DiagnosedMember member in cluster.Members)
        {
            string url = $"https://{member.Addresses.Peer}";
            member.Flags = [.. member.Flags, $"--initial-cluster={list}", $"--listen-peer-urls={url}", $"--initial-advertise-peer-urls={url}"];
        }

        return cluster;
    }
}
