using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Configuration;

namespace Etcd.Documentation.Tests;

/// <summary>Goal: the manual's shell examples work. Method: each test follows a page on its own servers, and does what the prose asks for.</summary>
[Trait("Category", "CI")]
public sealed class WalkthroughTests
{
    private const string GetColor = "etcdctl get config/color --print-value-only";

    [Theory]
    [InlineData("docs/locks.md", "done")]
    [InlineData("docs/sizing.md", "compacted revision 2")]
    [InlineData("docs/monitoring.md", "IS LEADER")]
    [InlineData("docs/upgrade.md", "Downgrade enable success")]
    public async Task A_page_works_on_a_running_member(string name, string output)
    {
        await using var page = new Walkthrough(name);
        page.Placeholders["REVISION"] = await StartWithKeyAsync(page);

        Assert.Contains(output, await page.FollowAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Imported_settings_reach_an_application_and_are_reverted()
    {
        await using var page = new Walkthrough("docs/settings.md");
        page.Folder.Write("appsettings.json", """{ "Shop": { "Limit": 50 } }""");
        await StartWithKeyAsync(page);
        await page.RunAsync("etcdctl put config/Orders/Shop/Limit 10");
        await using var host = new RegisteredSource(source =>
            (source.AddPrefix("config/Orders/").ConnectionString, source.ReloadOnChange, source.ReportAs) = (page.Endpoint, true, "orders"));
        IConfigurationRoot application = host.Root;
        await page.RetryAsync("etcdctl get --prefix config-status/", output: "orders");

        Assert.Contains("1 of 1", await page.FollowAsync(until: "revert"), StringComparison.Ordinal);
        Assert.Equal("50", application["Shop:Limit"]);

        string imported = await page.RunAsync("etcdctl get config/Orders/Shop/Limit -w json");
        page.Placeholders["42"] = JsonNode.Parse(imported)!["kvs"]![0]!["mod_revision"]!.ToString();
        await page.FollowAsync(until: "purge");
        Assert.Equal("10", await page.RunAsync("etcdctl get config/Orders/Shop/Limit --print-value-only"));

        foreach (string password in (string[])["leaked-password", "next-password"])
        {
            page.Folder.Write("appsettings.json", $$"""{ "Db": { "Password": "{{password}}" } }""");
            await page.RunAsync("etcdctl config import config/Orders/ appsettings.json");
        }

        const string History = "etcdctl config history config/Orders/ --show-secrets";
        Assert.Contains("leaked-password", await page.RunAsync(History), StringComparison.Ordinal);
        await page.FollowAsync(until: "openssl");
        Assert.DoesNotContain("leaked-password", await page.RunAsync(History), StringComparison.Ordinal);
    }

    [Fact]
    public async Task One_member_and_then_three_start()
    {
        await using var page = new Walkthrough("docs/cluster.md");
        Assert.Contains("hello", await page.FollowAsync(until: "--initial-cluster"), StringComparison.Ordinal);
        await page.FollowWithThreeMembersAsync();

        Assert.Equal(3, (await page.RunAsync("etcdctl member list")).Split('\n').Length);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_cluster_bootstraps_with_authentication()
    {
        await using var page = new Walkthrough("docs/cluster.md");
        page.SkipTo("--auto-bootstrap");
        page.Placeholders["0.0.0.0:23"] = page.Placeholders["a:23"] = "127.0.0.1:23";
        page.Placeholders["b:23"] = "127.0.0.1:223";
        page.Placeholders["c:23"] = "127.0.0.1:323";
        page.Placeholders["--user root"] = "--user root:secret";
        page.Folder.Write("root", "secret");
        page.Folder.Write("join", RandomNumberGenerator.GetHexString(64));

        await page.FollowWithThreeMembersAsync();
        page.SkipTo("member shrink");
        await page.FollowAsync();

        Assert.Contains("Status: true", await page.RunAsync("etcdctl --user root auth status"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_member_is_added_and_removed()
    {
        await using var page = new Walkthrough("docs/cluster.md");
        page.SkipTo("member add");
        await StartWithKeyAsync(page);

        page.Placeholders["ID"] = (await page.FollowAsync(until: "member remove")).Split(' ', StringSplitOptions.RemoveEmptyEntries)[1];

        Assert.Contains("removed from cluster", await page.FollowAsync(until: "member shrink"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Users_sign_in_and_a_password_is_rotated_and_replaced_after_a_leak()
    {
        await using var page = new Walkthrough("docs/auth.md");
        using var key = RSA.Create();
        page.Folder.Write("jwt.key", key.ExportRSAPrivateKeyPem());
        page.Folder.Write("jwt.pub", key.ExportSubjectPublicKeyInfoPem());
        await StartWithKeyAsync(page);

        await page.FollowAsync(until: "export");
        Assert.Equal("1", await page.RunAsync("etcdctl --user web:secret2 get app/x --print-value-only"));

        await AssertWorkAsync(until: "diagnose", "old", "new");
        Assert.Matches("password-overlap: .* last sign-in was at .* from 127.0.0.1", (await page.TryAsync()).Stdout);
        await AssertWorkAsync(until: "passwd", "new");

        page.Folder.Write("password.txt", "PASSWORD\n");
        await AssertWorkAsync(until: "export", "PASSWORD");
        await page.RunAsync("Etcd.Server --data-dir data");
        await AssertWorkAsync(until: "export", "PASSWORD");
        await AssertWorkAsync(until: null, "PASSWORD");
        Assert.DoesNotContain("managed-user-differs", (await page.TryAsync("etcdctl --user root:secret diagnose")).Stdout, StringComparison.Ordinal);

        async Task AssertWorkAsync(string? until, params string[] passwords)
        {
            await page.FollowAsync(until);
            foreach (string password in (string[])["old", "new", "PASSWORD"])
                Assert.Equal(passwords.Contains(password), (await page.TryAsync($"etcdctl --user orders:{password} put orders/k v")).ExitCode == 0);
        }
    }

    [Fact]
    public async Task A_write_is_audited()
    {
        await using var page = new Walkthrough("docs/auth.md");
        page.SkipTo("--audit-log");
        await page.FollowAsync(until: "--auth-token");
        await PutColorAsync(page, "blue");
        await page.StopServersAsync();

        string log = await File.ReadAllTextAsync(page.Folder.File("audit.log"), TestContext.Current.CancellationToken);
        Assert.Contains("config/color", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_connects_with_an_issuing_CA_and_with_mutual_tls()
    {
        await using var page = new Walkthrough("docs/tls.md");
        string[] made = (await page.FollowAsync(until: "export")).Split();
        (page.Placeholders["ETCD_ISSUING_CA=SECRET"], page.Placeholders["ETCDCTL_CACERT_DATA=PUBLIC"]) = (made[0], made[1]);
        Assert.Contains("OK", await page.FollowAsync(until: "--cert-file"), StringComparison.Ordinal);
        await page.RunAsync("export ETCD_ISSUING_CA= ETCDCTL_CACERT_DATA=");

        using var authority = new TestCa();
        File.Copy(authority.File, page.Folder.File("ca.pem"));
        foreach (string name in (string[])["server", "app"])
        {
            TestCertificate certificate = authority.Issue(name, hosts: ["localhost"]);
            File.Copy(certificate.File, page.Folder.File($"{name}.pem"));
            File.Copy(certificate.Key, page.Folder.File($"{name}.key"));
        }

        Assert.Contains("OK", await page.FollowAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_data_directory_is_converted_for_etcd()
    {
        await using var page = new Walkthrough("docs/migrate.md");
        await StartWithKeyAsync(page);
        await page.RunAsync("etcdctl snapshot save backup.db");
        await page.RunAsync("etcdutl snapshot restore backup.db --data-dir restored");
        await page.StopServersAsync();

        Assert.Contains("up to revision 2, for etcd 3.5", await page.FollowAsync(), StringComparison.Ordinal);

        File.Copy(page.Folder.File("restored/member/snap/db"), page.Folder.File("lowered.db"));
        Assert.EndsWith("3.6.0", await page.RunAsync("etcdutl snapshot status lowered.db"), StringComparison.Ordinal);
    }

    [Fact]
    [Needs("curl")]
    public async Task Each_kind_of_restore_recovers_a_key()
    {
        // Revisions replace the examples' times, at which this cluster did not exist.
        await using var page = new Walkthrough("docs/backup.md");
        page.Placeholders["14:05:30"] = await StartWithKeyAsync(page);
        page.Placeholders["14:05"] = page.Placeholders["14:05:30"];
        page.Placeholders["\"600\""] = "\"1\"";
        await page.FollowAsync(until: "--archive");
        Assert.Equal("blue", await page.RunAsync(GetColor));

        Directory.Delete(page.Folder.File("restored"), recursive: true);
        await page.FollowAsync(until: "archive list");
        await page.RetryAsync("etcdutl archive restore /mnt/backup/etcd --snapshot first.db");
        await AssertRecoversAsync(until: "etcdctl restore --archive");
        await AssertRecoversAsync(until: "etcdctl rollback");

        page.Placeholders["10m"] = page.Placeholders["3m"] = await PutColorAsync(page, "blue");
        await AssertRecoversAsync(until: "curl");
        await page.RetryAsync("etcdctl rollback config/color --to 1s --dry-run");
        await page.FollowAsync(until: "etcdutl verify");
        await page.StopServersAsync();
        await page.FollowAsync();

        async Task AssertRecoversAsync(string until)
        {
            await PutColorAsync(page, "red");
            await page.FollowAsync(until);
            Assert.Equal("blue", await page.RunAsync(GetColor));
        }
    }

    private static async Task<string> StartWithKeyAsync(Walkthrough page)
    {
        await page.RunAsync("Etcd.Server --data-dir data");

        // This succeeds once the cluster has decided its version, which snapshots and downgrades depend on.
        await page.RetryAsync("etcdctl downgrade validate 3.6");
        return await PutColorAsync(page, "blue");
    }

    /// <summary>Returns the put's revision.</summary>
    private static async Task<string> PutColorAsync(Walkthrough page, string color) =>
        JsonNode.Parse(await page.RunAsync($"etcdctl put config/color {color} -w json"))!["header"]!["revision"]!.ToString();
}
