using System.IO.Compression;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: diagnose works with TLS and users, notices wrong endpoints and credentials, and leaks nothing. Method: processes.</summary>
[Collection(ClusterQueues.Main)]
public sealed class AccessFindingTests
{
    private const string Password = "s3cret-password";

    [Fact]
    public async Task A_cluster_with_TLS_and_users_is_healthy_until_a_certificate_or_the_credentials_are_not()
    {
        await using var cluster = new DiagnosedCluster(3);
        using var authority = new LongLivedTestCa(cluster.Folder);
        foreach (DiagnosedMember member in cluster.Members)
        {
            (string file, string key) = authority.Issue(member.Addresses.Name, days: 100);
            member.Scheme = "https";
            member.Flags = [.. member.Flags, $"--cert-file={file}", $"--key-file={key}", $"--trusted-ca-file={authority.File}", "--client-cert-auth"];
        }

        string[] root = CertificateOf("root"), stranger = CertificateOf("stranger");
        cluster.Credentials = stranger;
        await cluster.StartAsync();
        await cluster.RunAsync("user", "add", "app:app");
        await cluster.EnableAuthAsync(Password);
        await cluster.UntilAsync("a complete report", static r => r is { ExitCode: 0, Gaps: [] });
        cluster.Ask(0);
        cluster.Credentials = root;
        await cluster.UntilAsync("a complete report", static r => r is { ExitCode: 0, Gaps: [] });

        cluster.Credentials = [.. stranger, "--user=app:app"];
        await cluster.UntilAsync("gaps for other users", static r => r.ExitCode == 0 && r.Gaps.Any(static gap => gap.Contains("role root", StringComparison.Ordinal)));
        cluster.Credentials = [.. stranger, "--user=root:wrong"];
        await cluster.UntilAsync("access-denied");
        cluster.Credentials = [root[0]];
        Assert.Equal(2, (await cluster.UntilAsync("endpoint-unreachable")).ExitCode);

        cluster.Credentials = [.. stranger, $"--user=root:{Password}"];
        authority.Issue("etcd-1", days: 3);
        Assert.StartsWith("A certificate of etcd-1 expires", (await cluster.UntilAsync("certificate-expiring")).Summary("certificate-expiring"), StringComparison.Ordinal);
        authority.Issue("etcd-1", days: 100);
        await cluster.UntilHealthyAsync();

        string[] CertificateOf(string name) => authority.Issue(name, days: 100) is var (file, key) ? [$"--cacert={authority.File}", $"--cert={file}", $"--key={key}"] : [];
    }

    [Fact]
    public async Task With_users_a_frozen_first_endpoint_and_a_lost_quorum_are_found()
    {
        await using var cluster = new DiagnosedCluster(3);
        await cluster.StartAsync();
        await cluster.EnableAuthAsync(Password);

        cluster[0].Process.Send(Signal.Stop);
        Report frozen = await cluster.UntilAsync("member-down", "no-failure-tolerance");
        Assert.Equal("etcd-0 is down or cut off.", frozen.Summary("member-down"));

        string[] root = cluster.Credentials;
        cluster.Credentials = [];
        cluster.Ask(1);
        Assert.Equal(frozen.Commands("member-down"), (await cluster.UntilAsync("access-denied", "member-down", "no-failure-tolerance")).Commands("member-down"));

        (cluster.Credentials, cluster.Endpoints) = (root, null);
        await cluster[1].DisposeAsync();
        await cluster.UntilAsync("endpoint-unreachable", "no-quorum");

        cluster[0].Process.Send(Signal.Continue);
        await cluster[1].LaunchAsync();
        await cluster.UntilHealthyAsync();
    }

    [Fact]
    public async Task Endpoints_of_other_programs_and_clusters_are_named()
    {
        string metrics = $"http://127.0.0.1:{FreePorts.Take()}";
        await using var cluster = new DiagnosedCluster(1, $"--listen-metrics-urls={metrics}");
        await using var other = new DiagnosedCluster(1);
        await using var twin = new DiagnosedCluster([cluster[0].Addresses with { Client = $"127.0.0.1:{FreePorts.Take()}" }], $"--listen-peer-urls=http://127.0.0.1:{FreePorts.Take()}");
        await using FakeS3 web = await FakeS3.StartAsync();
        web.Fault = static _ => Task.FromResult(true);
        await Task.WhenAll(cluster.StartAsync(), other.StartAsync(), twin.StartAsync());

        cluster.Endpoints = [web.Url];
        Assert.Equal(2, (await cluster.UntilAsync("endpoint-unreachable")).ExitCode);
        cluster.Endpoints = [cluster[0].Url, web.Url];
        await cluster.UntilAsync("one of two endpoints", static r => r is { ExitCode: 1, Codes: ["endpoint-unreachable"] });
        cluster.Endpoints = [metrics];
        await cluster.UntilAsync("calls-failing");
        cluster.Endpoints = [cluster[0].Url, other[0].Url];
        await cluster.UntilAsync("different-clusters");
        cluster.Endpoints = [cluster[0].Url, twin[0].Url];
        await cluster.UntilAsync("different-clusters");

        cluster.Endpoints = [cluster[0].Url, cluster[0].Url.Replace("127.0.0.1", "localhost", StringComparison.Ordinal)];
        await cluster.UntilHealthyAsync();
    }

    [Fact]
    public async Task Diagnose_fails_if_the_only_member_exits_during_the_check()
    {
        await using var cluster = new DiagnosedCluster(1);
        await cluster.StartAsync();
        const string Applied = "etcd_server_proposals_applied_total";
        double before = await cluster[0].MetricAsync(Applied);

        // The check goes on for a second after its first log entry. If the kill comes later than that, it is repeated.
        Report? report = null;
        for (int attempt = 0; attempt < 5 && report is not { ExitCode: not 0 }; attempt++)
        {
            Task<Report> check = cluster.DiagnoseAsync("2s");
            await cluster[0].Process.WaitUntilAsync(
                "a log entry", async () => check.IsCompleted || await cluster[0].MetricAsync(Applied) > before, TestContext.Current.CancellationToken);
            await cluster[0].DisposeAsync();
            report = await check;
            await cluster.StartAsync();
            before = await cluster[0].MetricAsync(Applied);
        }

        Assert.NotEqual(0, report!.ExitCode);
    }

    [Fact]
    public async Task A_bundle_made_through_a_unix_socket_has_metrics_but_no_secrets()
    {
        await using var cluster = new DiagnosedCluster(1);
        string socket = $"unix://{cluster.Folder.File("etcd.sock")}", bundle = cluster.Folder.File("report.zip");
        cluster[0].Flags = [.. cluster[0].Flags, $"--listen-client-urls={socket}"];
        cluster.Endpoints = [socket];
        await cluster.StartAsync();
        await cluster.EnableAuthAsync(Password);
        await cluster.RunAsync("put", "s3cret-key", "s3cret-value");

        Assert.Empty((await cluster.DiagnoseAsync("50s", "--bundle", bundle)).Gaps);
        string text = Unzip(bundle);
        Assert.Contains("\"findings\"", text, StringComparison.Ordinal);
        Assert.Contains("etcd_server_has_leader 1", text, StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", text, StringComparison.Ordinal);

        foreach (string refused in new[] { bundle, cluster.Folder.File("missing/report.zip") })
        {
            CommandResult result = await cluster.TryAsync("50s", "diagnose", "--bundle", refused);
            Assert.True(result is { ExitCode: not 0, Stdout: "" } && result.Stderr.Contains("--bundle", StringComparison.Ordinal), result.ToString());
        }

        Assert.Equal(text, Unzip(bundle));
    }

    internal static string Unzip(string bundle)
    {
        using ZipArchive zip = ZipFile.OpenRead(bundle);
        return string.Concat(zip.Entries.Select(static entry =>
        {
            using var reader = new StreamReader(entry.Open());
            return reader.ReadToEnd();
        }));
    }
}
