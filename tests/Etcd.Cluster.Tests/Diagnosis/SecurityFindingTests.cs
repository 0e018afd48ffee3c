using Etcd.Client;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: diagnose --security names what is exposed, and passes only a cluster that it has seen whole. Method: processes.</summary>
[Collection(ClusterQueues.Main)]
public sealed class SecurityFindingTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Findings_clear_as_a_cluster_moves_to_users_and_TLS()
    {
        MakeCaOutput ca = await MakeCaOutput.CreateAsync();
        await using var cluster = new DiagnosedCluster(2, $"--issuing-ca={ca.WithKey}") { Credentials = [$"--cacert-data={ca.Public}"] };
        string[] plain = [.. cluster.Members.Select(static m => m.Url)];
        foreach ((DiagnosedMember member, string url) in cluster.Members.Zip(plain))
        {
            member.Scheme = "https";
            await member.LaunchAsync($"--listen-client-urls={url},{member.Url}", $"--advertise-client-urls={url}");
        }

        // The other member is found in the member list.
        cluster.Ask(0);
        await ReviewAsync(cluster, "no-audit-log", "no-authentication", "no-backup", "plaintext-allowed");
        await cluster.RunAsync("user", "add", "app:app");
        await cluster.EnableAuthAsync("toor");
        await cluster.RunAsync("put", "by", "an operator");
        string[] rest = ["no-audit-log", "no-backup", "plaintext-allowed"];
        Assert.EndsWith("without TLS.", (await ReviewAsync(cluster, rest)).Summary("plaintext-allowed"), StringComparison.Ordinal);

        await using (var app = new EtcdClient($"Endpoints={plain[1]};User=app;Password=app;Timeout=100"))
        await using (var root = new EtcdClient($"Endpoints={cluster[1].Url};CaData={ca.Public};User=root;Password=toor;Timeout=100"))
        {
            await app.Cluster.SyncEndpointsAsync(Cancel);
            await root.Cluster.SyncEndpointsAsync(Cancel);
            await root.Maintenance.GetStatusAsync(plain[0], cancellationToken: Cancel);
            await root.Kv.PutAsync("by", "a service", cancellationToken: Cancel);
            Report report = await ReviewAsync(cluster, [.. rest, "plaintext-clients", "root-in-use"]);
            Assert.Equal("Clients are connected without TLS: app at 127.0.0.1.", report.Summary("plaintext-clients"));
            Assert.EndsWith(": root at 127.0.0.1.", report.Summary("root-in-use"), StringComparison.Ordinal);
        }

        Assert.Matches(@"may return: app at 127\.0\.0\.1 \(until [^,]*$", (await ReviewAsync(cluster, rest)).Summary("plaintext-allowed"));

        using var http = new HttpClient { DefaultRequestHeaders = { ConnectionClose = true } };
        http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", (await PostAsync("auth/authenticate", """{"name":"root","password":"toor"}""")).Split('"')[^2]);
        for (int i = 0; i < 20; i++)
            await PostAsync("kv/range", """{"key":"eA=="}""");

        await ReviewAsync(cluster, [.. rest, "root-in-use"]);

        await Task.WhenAll(cluster.Members.Select(m => m.LaunchAsync("--audit-log=stdout", $"--archive={cluster.Folder.File("archive")}")));
        Assert.Empty((await ReviewAsync(cluster)).Gaps);
        cluster.Credentials = [cluster.Credentials[0], "--user=app:app"];
        await ReviewAsync(cluster, "not-checked");

        async Task<string> PostAsync(string path, string json)
        {
            using var body = new StringContent(json);
            using HttpResponseMessage response = await http.PostAsync(new Uri($"{plain[0]}/v3/{path}"), body, Cancel);
            return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Cancel);
        }
    }

    [Fact]
    public async Task Users_that_may_change_everything_are_named()
    {
        await using var cluster = new DiagnosedCluster(1);
        await cluster.LaunchAsync();
        string[] rest = ["no-audit-log", "no-authentication", "no-backup", "plaintext-allowed", "plaintext-clients"];
        await ReviewAsync(cluster, rest);
        foreach (string user in (string[])["root", "admin", "all", "halves", "most", "reader"])
            await cluster.FollowAsync($"etcdctl user add {user} --no-password", $"etcdctl role add {user}", $"etcdctl user grant-role {user} {user}");
        await cluster.FollowAsync(
            "etcdctl user grant-role admin root",
            "etcdctl role grant-permission all readwrite --prefix ''",
            "etcdctl role grant-permission reader read --prefix ''",
            "etcdctl role grant-permission most write --from-key m",
            "etcdctl user grant-role halves most");
        await using var client = new EtcdClient(cluster[0].Url);
        await client.Auth.GrantPermissionAsync("halves", EtcdPermissionType.Write, EtcdRange.Between(new byte[1], "m"), null, Cancel);

        Report report = await ReviewAsync(cluster, [.. rest, "further-root-users", "unrestricted-users"]);

        Assert.EndsWith(": admin.", report.Summary("further-root-users"), StringComparison.Ordinal);
        Assert.EndsWith(": all, halves.", report.Summary("unrestricted-users"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Members_list_https_URLs_only_to_callers_that_use_TLS()
    {
        MakeCaOutput ca = await MakeCaOutput.CreateAsync();
        await using var cluster = new DiagnosedCluster(2, $"--issuing-ca={ca.WithKey}") { Credentials = [$"--cacert-data={ca.Public}"] };
        string plain = cluster[0].Url;
        cluster[0].Scheme = cluster[1].Scheme = "https";
        await cluster[0].LaunchAsync($"--listen-client-urls={plain},{cluster[0].Url}", $"--advertise-client-urls={plain}");
        // This one already requires TLS.
        await cluster[1].LaunchAsync();
        await ReviewAsync(cluster, "no-audit-log", "no-authentication", "no-backup", "plaintext-allowed");
        string caFile = cluster.Folder.File("trusted.crt");
        await File.WriteAllBytesAsync(caFile, Convert.FromBase64String(ca.Public), Cancel);

        Assert.Contains(plain, await ListAsync($"Endpoints={plain}"));
        foreach (DiagnosedMember member in cluster.Members)
            Assert.Equivalent(cluster.Members.Select(static m => m.Url).ToArray(), await ListAsync($"Endpoints={member.Url};CaFile={caFile}"), strict: true);

        static async Task<string[]> ListAsync(string connectionString)
        {
            await using var client = new EtcdClient($"{connectionString};Timeout=100");
            return [.. (await client.Cluster.ListMembersAsync(cancellationToken: Cancel)).SelectMany(static m => m.ClientUrls)];
        }
    }

    [Fact]
    [Needs("etcd")]
    public async Task The_review_of_etcd_says_that_it_is_incomplete()
    {
        await using var cluster = new DiagnosedCluster(1);
        cluster[0].Program = ServerProgram.Real;
        await cluster.LaunchAsync();

        await ReviewAsync(cluster, "no-audit-log", "no-authentication", "not-checked", "plaintext-allowed");
    }

    [Fact]
    [Needs("ip")]
    public async Task A_peer_port_beyond_loopback_needs_protection()
    {
        await MemberNetwork.RequireAsync(Cancel);
        await using MemberNetwork network = await MemberNetwork.CreateAsync(1, Cancel);
        await using var cluster = new DiagnosedCluster(network.Places);
        await cluster.LaunchAsync();

        await ReviewAsync(cluster, "no-audit-log", "no-authentication", "no-backup", "peer-port-open", "plaintext-allowed", "plaintext-clients");
    }

    private static async Task<Report> ReviewAsync(DiagnosedCluster cluster, params string[] codes)
    {
        Report report = null!;
        await UntilAsync(
            async () => (report = await cluster.DiagnoseAsync("5s", "--security")).Codes.SequenceEqual(codes.Order(StringComparer.Ordinal)), string.Join(", ", codes), () => $"{report}\n{cluster[0].Log}");
        Assert.Equal(codes.Length == 0 ? 0 : 1, report.ExitCode);
        return report;
    }
}
