using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Aspire.Hosting.Testing;
using Aspire.Hosting.Users;
using Etcd.AppHost.Tests.AppHost;
using Etcd.Client;
using Etcd.Protocol.Errors;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Playwright;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>A cluster with TLS and a password: who gets in, and what those that refer to it are told.</summary>
[Collection(RunningClusters.Collection)]
[Trait("Category", "CI")]
public sealed class SecureClusterTests(RunningClusters clusters)
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_connection_string_is_all_that_a_client_needs()
    {
        string connection = await clusters.ConnectionStringAsync(clusters.SecureCluster);

        await using var client = new EtcdClient(connection);
        await client.Kv.PutAsync("a", "1", cancellationToken: Cancel);

        Assert.StartsWith("Endpoints=https://localhost:", connection, StringComparison.Ordinal);
        Assert.Equal("1", (await client.Kv.GetAsync("a", cancellationToken: Cancel))?.Value.ToString());
        Assert.Equal((RunningClusters.Password, true), (EtcdClientOptions.Parse(connection).Password, (await client.Auth.GetStatusAsync(null, Cancel)).IsEnabled));
    }

    [Fact]
    public async Task Members_get_the_archive_auto_compaction_and_extra_flags()
    {
        await using EtcdClient client = await clusters.ConnectAsync(clusters.SecureCluster);

        // Exceeds the default --max-txn-ops.
        await client.Kv.CommitAsync(new EtcdTxn().Then([.. Enumerable.Range(0, 200).Select(static i => EtcdOp.Put($"many/{i}", ""))]), null, Cancel);

        Assert.True(clusters.Application.ResourceNotifications.TryGetCurrentState("vault-1", out ResourceEvent? member));
        Assert.Contains("3600s", (IEnumerable<string>)member.Snapshot.Properties.Single(static p => p.Name == "executable.args").Value!);
        await UntilAsync(() => Directory.Exists(clusters.Archive) && Directory.EnumerateFiles(clusters.Archive, "*", SearchOption.AllDirectories).Any());
    }

    [Fact]
    public async Task Clients_connect_only_if_they_trust_the_CA()
    {
        var address = new Uri($"{clusters.SecureCluster.Members[0].Client.Url}/health");
        using var trusting = new HttpClient(Handler(clusters.SecureCluster.Certificates!.CaFile));
        using var other = new HttpClient();

        Assert.Contains("true", await trusting.GetStringAsync(address, Cancel), StringComparison.Ordinal);
        HttpRequestException refused = await Assert.ThrowsAsync<HttpRequestException>(() => other.GetStringAsync(address, Cancel));
        Assert.IsType<AuthenticationException>(refused.InnerException);
    }

    [Fact]
    public async Task Only_members_connect_to_members()
    {
        using var client = new HttpClient(Handler(clusters.SecureCluster.Certificates!.CaFile));

        await Assert.ThrowsAsync<HttpRequestException>(() => client.GetStringAsync(new Uri($"{clusters.SecureCluster.Members[0].Peer.Url}/members"), Cancel));
    }

    [Fact]
    [Needs("etcd")]
    public async Task A_program_of_any_language_finds_and_trusts_it_by_its_environment()
    {
        Dictionary<string, string> environment = await EnvironmentOfAsync(clusters.User.Name);

        // etcdctl knows nothing of Aspire: SSL_CERT_DIR makes it trust the authority.
        CommandResult put = await CapturedProcess.RunAsync(
            RealEtcd.Ctl,
            ["--endpoints", environment["VAULT_URI"], "--user", environment["VAULT_USERNAME"], "--password", environment["VAULT_PASSWORD"], "put", "b", "2"],
            new Dictionary<string, string> { ["SSL_CERT_DIR"] = environment["SSL_CERT_DIR"], ["ETCDCTL_DIAL_TIMEOUT"] = "50s", ["ETCDCTL_COMMAND_TIMEOUT"] = "50s" },
            cancellation: Cancel);

        Assert.True(put is { Stdout: "OK\n", Stderr: "" }, put.ToString());
        Assert.Equal(clusters.SecureCluster.Certificates!.CaFile, environment["VAULT_CAFILE"]);
    }

    [Fact]
    [Needs("chromium")]
    public async Task Key_browser_gets_the_password_and_trusts_the_CA()
    {
        await using EtcdClient client = await clusters.ConnectAsync(clusters.SecureCluster);
        await client.Kv.PutAsync("shown/on/the/page", "1", cancellationToken: Cancel);

        await using Dashboard page = await Dashboard.OpenAsync($"{clusters.Application.GetEndpoint("vault-browser", "http")}keys");

        await Assertions.Expect(page.Page.GetByRole(AriaRole.Treeitem).Filter(new() { HasText = "shown/" })).ToBeVisibleAsync(new() { Timeout = Dashboard.Timeout });
        await Assertions.Expect(page.Page.GetByRole(AriaRole.Banner)).ToContainTextAsync("root");
    }

    [Fact]
    public async Task A_service_with_its_own_user_reaches_only_its_prefixes()
    {
        Dictionary<string, string> environment = await EnvironmentOfAsync("limited");
        await using var client = new EtcdClient(environment["ConnectionStrings__vault"]);

        await client.Kv.PutAsync("own/a", "1", null, Cancel);
        Assert.Null(await client.Kv.GetAsync("shared/a", null, Cancel));
        EtcdException write = await Assert.ThrowsAnyAsync<EtcdException>(async () => await client.Kv.PutAsync("shared/a", "1", null, Cancel));
        EtcdException read = await Assert.ThrowsAnyAsync<EtcdException>(async () => await client.Kv.GetAsync("owner", null, Cancel));

        Assert.All([write, read], static e => Assert.Equal(EtcdErrorId.PermissionDenied, e.ErrorId));
        Assert.DoesNotContain(RunningClusters.Password, environment.Values);
        Assert.Contains("SSL_CERT_DIR", environment.Keys);
    }

    [Fact]
    public async Task A_later_start_revokes_what_is_no_longer_declared()
    {
        await using EtcdClient client = await clusters.ConnectAsync(clusters.SecureCluster);
        await client.Auth.AddRoleAsync("managed:gone", null, Cancel);
        await client.Auth.AddUserAsync("gone", null, null, Cancel);
        await client.Auth.GrantPermissionAsync("managed:limited", EtcdPermissionType.Read, EtcdRange.Prefix("old/"), null, Cancel);

        await LocalUsers.ProvisionAsync(client.Auth, clusters.SecureCluster.Users, Cancel);

        Assert.Equal(["limited", "root"], await client.Auth.ListUsersAsync(null, Cancel));
        Assert.Equal(
            [new(EtcdPermissionType.ReadWrite, EtcdRange.Prefix("own/")), new EtcdPermission(EtcdPermissionType.Read, EtcdRange.Prefix("shared/"))],
            await client.Auth.GetPermissionsAsync("managed:limited", null, Cancel));
    }

    [Fact]
    public async Task A_members_restart_does_not_provision_users_again()
    {
        await using EtcdClient client = await clusters.ConnectAsync(clusters.SecureCluster);
        EtcdAuthStatus before = await client.Auth.GetStatusAsync(null, Cancel);
        HealthCheckService health = clusters.Application.Services.GetRequiredService<HealthCheckService>();

        Assert.True((await clusters.Application.ResourceCommands.ExecuteCommandAsync("vault-1", KnownResourceCommands.RestartCommand, Cancel)).Success);
        // The cluster's health check is what provisions them.
        string check = clusters.SecureCluster.Annotations.OfType<HealthCheckAnnotation>().Single().Key;
        await UntilAsync(async () => (await health.CheckHealthAsync(c => c.Name == check, Cancel)).Status == HealthStatus.Healthy);

        Assert.Equal(before, await client.Auth.GetStatusAsync(null, Cancel));
    }

    private async Task<Dictionary<string, string>> EnvironmentOfAsync(string program)
    {
        ResourceEvent ended = await clusters.Application.ResourceNotifications.WaitForResourceAsync(
            program, static e => KnownResourceStates.TerminalStates.Contains(e.Snapshot.State?.Text), Cancel);
        return ended.Snapshot.EnvironmentVariables.Where(static v => v.IsFromSpec).ToDictionary(static v => v.Name, static v => v.Value ?? "");
    }

    private static SocketsHttpHandler Handler(string caFile) => new()
    {
        SslOptions =
        {
            CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(caFile) },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        },
    };
}
