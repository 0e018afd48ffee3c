using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: where a finding offers several remedies, those that the other tests leave out work too. Method: follow the pages that they name.</summary>
[Trait("Category", "Slow")]
[Collection(ClusterQueues.Restarts)]
public sealed class AlternativeRemedyTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_lone_corrupt_member_is_restored_from_a_backup()
    {
        await using var cluster = new DiagnosedCluster(1);
        await cluster.StartAsync();
        await cluster.RunAsync("put", "k", "saved");
        await cluster.RunAsync("snapshot", "save", cluster.Folder.File("backup"));
        using var http = new HttpClient();
        using var alarm = new StringContent("""{"action":"ACTIVATE","alarm":"CORRUPT"}""");
        (await http.PostAsync(new Uri(cluster[0].Url + "/v3/maintenance/alarm"), alarm, Cancel)).EnsureSuccessStatusCode();
        Report report = await cluster.UntilAsync("corrupt");
        Assert.Contains("Restore a backup", report.Advice("corrupt"), StringComparison.Ordinal);

        await cluster[0].WipeAsync();
        await RestoreAsync(cluster[0], cluster.Folder.File("backup"));
        await cluster[0].LaunchAsync();
        await cluster.FollowAsync(report.Commands("corrupt"));

        await cluster.UntilHealthyAsync();
        Assert.Equal("k\nsaved\n", await cluster.RunAsync("get", "k"));
    }

    [Fact]
    public async Task Cluster_of_three_divergent_members_is_rebuilt_from_one()
    {
        await using var cluster = new DiagnosedCluster(3, "--feature-gates=InitialCorruptCheck=false", "--strict-reconfig-check=false");
        foreach (DiagnosedMember member in cluster.Members)
        {
            await using var source = new DiagnosedCluster(1);
            await source.StartAsync();
            await source.RunAsync("put", "k", member.Addresses.Name);
            await source.RunAsync("snapshot", "save", source.Folder.File("backup"));
            await RestoreAsync(member, source.Folder.File("backup"));
        }

        await cluster.LaunchAsync();
        await cluster.UntilAsync("no majority", static r => r.Codes.Contains("diverged") && r.Advice("diverged").Contains("recover.md#two-histories", StringComparison.Ordinal));
        cluster.Ask(1);
        Assert.Equal("k\netcd-1\n", await cluster.RunAsync("get", "--prefix", "", "--consistency=s"));

        await cluster[0].WipeAsync();
        await cluster[2].WipeAsync();
        await cluster[1].LaunchAsync("--force-new-cluster");
        await cluster.RunAsync("endpoint", "health");
        await cluster[1].LaunchAsync();
        await cluster.RunAsync("alarm", "disarm");
        foreach (int other in new[] { 0, 2 })
        {
            await cluster.AnnounceAsync(cluster[other]);
            await cluster[other].LaunchAsync();
            await cluster.RunAsync("endpoint", "health", "--cluster");
        }

        cluster.Ask(2);
        await cluster.UntilHealthyAsync();
        Assert.Equal("k\netcd-1\n", await cluster.RunAsync("get", "k", "--consistency=s"));
    }

    [Fact]
    public async Task A_member_that_founded_its_own_cluster_is_replaced()
    {
        await using var cluster = new DiagnosedCluster(3);
        await cluster.StartAsync();
        await cluster.RunAsync("put", "k", "v");
        await cluster[2].WipeAsync();
        await cluster[2].LaunchAsync($"--initial-cluster={cluster[2].Addresses.Name}={cluster[2].Addresses.PeerUrl}");
        await cluster.UntilAsync("two clusters", static r => r.Codes.Contains("different-clusters"));

        cluster.Ask(0);
        string id = (await cluster.RunAsync("member", "list")).Split('\n').Single(static line => line.Contains("etcd-2", StringComparison.Ordinal)).Split(',')[0];
        await cluster.RunAsync("member", "remove", id);
        await cluster[2].WipeAsync();
        await cluster.AnnounceAsync(cluster[2]);
        await cluster[2].LaunchAsync();

        cluster.Endpoints = null;
        await cluster.UntilHealthyAsync();
    }

    [Fact]
    public async Task The_WAL_is_moved_and_the_flag_alone_loses_nothing()
    {
        await using var cluster = new DiagnosedCluster(1);
        await cluster.StartAsync();
        await cluster.RunAsync("put", "k", "v");
        string wal = cluster.Folder.File("own-disk");

        await cluster[0].LaunchAsync("--wal-dir", wal);
        await cluster[0].Process.WaitForLineAsync("--wal-dir has changed", Cancel);
        await cluster[0].DisposeAsync();
        Assert.False(Directory.Exists(wal));
        Directory.Move(Path.Combine(cluster[0].Volume, "member", "wal"), wal);
        await cluster[0].LaunchAsync("--wal-dir", wal);

        await cluster.UntilHealthyAsync();
        Assert.Equal("k\nv\n", await cluster.RunAsync("get", "k"));
    }

    [Fact]
    [Needs("unshare", "mount", "sh", "fallocate")]
    public async Task Another_file_that_fills_the_volume_is_deleted()
    {
        if (!Environment.IsPrivilegedProcess)
            ExternalPrograms.SkipAsMissing("mounts need root: run the tests with sudo");

        await using var cluster = new DiagnosedCluster(1);
        DiagnosedMember member = cluster[0];
        Directory.CreateDirectory(member.Volume);
        const string Mount = "mount -t tmpfs -o size=600m,mode=700 volume \"$0\" && fallocate -l 350m \"$0/core\" && exec \"$@\"";
        member.Launcher = ["unshare", "--mount", "sh", "-c", Mount, member.Volume];
        await member.LaunchAsync();
        await cluster.UntilAsync("disk-nearly-full");

        File.Delete($"/proc/{member.Process.Id}/root{member.Volume}/core");

        await cluster.UntilHealthyAsync();
    }

    [Fact]
    public async Task A_certificate_file_that_became_unreadable_is_replaced()
    {
        await using var cluster = new DiagnosedCluster(1);
        using var authority = new LongLivedTestCa(cluster.Folder);
        (string file, string key) = authority.Issue("etcd-0", days: 100);
        cluster.Credentials = [$"--cacert={authority.File}"];
        cluster[0].Flags = [.. cluster[0].Flags, $"--cert-file={file}", $"--key-file={key}"];
        cluster[0].Scheme = "https";
        await cluster.StartAsync();

        await File.WriteAllTextAsync(file, "half a file", Cancel);
        Assert.Contains("is unreadable", (await cluster.UntilAsync("certificate-expiring")).Summary("certificate-expiring"), StringComparison.Ordinal);

        authority.Issue("etcd-0", days: 100);
        await cluster.UntilHealthyAsync();
    }

    private static async Task RestoreAsync(DiagnosedMember member, string snapshot)
    {
        string[] restore =
        [
            "snapshot", "restore", snapshot, "--data-dir", member.Volume, "--name", member.Addresses.Name, member.Flags[0],
            "--initial-advertise-peer-urls", member.Addresses.PeerUrl,
        ];
        Assert.Equal(0, (await CapturedProcess.RunAsync(ServerProgram.Ours.Executable, restore, cancellation: Cancel)).ExitCode);
    }
}
