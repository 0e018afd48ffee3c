using System.Text;
using System.Text.Json.Nodes;
using Etcd.TestKit.Certificates;

namespace Etcd.AppHost.Tests.Clusters;

/// <content>TLS from one CA, and the browser.</content>
public sealed partial class PublishTests
{
    private const string BrowserUrl = "https://etcd.example";

    private static EtcdSingleSignOn SignOn => new()
    {
        Issuer = "https://login.example",
        ClientId = "browser",
        Groups = { new() { UserName = "Editors", Value = "platform", Read = ["config/a/"], EditSettings = ["config/a"] } },
    };

    [Theory]
    [InlineData("pvc", true, true)]
    [InlineData("pvc", false, false)]
    [InlineData("compose", true, false)]
    public async Task A_rotation_on_Kubernetes_asks_for_a_restart(string target, bool rotates, bool warns)
    {
        await PublishAsync(builder =>
        {
            IResourceBuilder<EtcdClusterResource> etcd = AddCluster(builder, target);
            builder.AddContainer("shop", "shop").WithEtcdService(etcd);
            return rotates ? etcd.WithPreviousPassword("shop") : etcd;
        });

        Assert.Equal(warns, Warnings.Any(static w => w.Contains("restarts no pod", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(null, "https", "https://0.0.0.0:2379 --advertise-client-urls {etcd-0.bindings.client.url}")]
    [InlineData(EtcdPlaintext.Preferred, "http", "http://0.0.0.0:2379,https://0.0.0.0:2379 --advertise-client-urls http://")]
    [InlineData(EtcdPlaintext.Allowed, "https", "http://0.0.0.0:2379,https://0.0.0.0:2379 --advertise-client-urls http://")]
    [InlineData(EtcdPlaintext.Refused, "https", "https://0.0.0.0:2379 --advertise-client-urls {etcd-0.bindings.client.url}")]
    public async Task Members_serve_TLS_before_services_use_it_and_only_they_get_the_key(EtcdPlaintext? plaintext, string scheme, string urls)
    {
        JsonNode all = JsonNode.Parse(await PublishAsync(builder =>
        {
            IResourceBuilder<EtcdClusterResource> etcd = builder.AddEtcd("etcd").PublishAsEtcdServer("image");
            if (plaintext == EtcdPlaintext.Refused)
                etcd.WithTls();
            return plaintext is { } stage ? etcd.PublishWithTls(stage) : etcd;
        }))!["resources"]!;

        Assert.Contains($"--listen-client-urls {urls}", string.Join(' ', all["etcd-0"]!["args"]!.AsArray()), StringComparison.Ordinal);
        Assert.Equal(scheme, (string?)all["etcd-0"]!["bindings"]!["client"]!["scheme"]);
        Assert.Equal(scheme == "https", $"{all["etcd"]!["connectionString"]}".Contains(";CaData={etcd-ca-data.value}", StringComparison.Ordinal));
        Assert.Equal("etcd-0", Assert.Single(all.AsObject(), static r => $"{r.Value}".Contains("{etcd-issuing-ca.value}", StringComparison.Ordinal)).Key);
        Assert.DoesNotContain("certificates", $"{all}{string.Concat(Warnings)}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Plaintext_is_served_on_request()
    {
        string manifest = await PublishAsync(static builder => AddCluster(builder, "compose").PublishWithoutTls());

        Assert.Equal("http", (string?)JsonNode.Parse(manifest)!["resources"]!["etcd-0"]!["bindings"]!["client"]!["scheme"]);
        Assert.DoesNotMatch("issuing-ca|CaData", manifest);
        Assert.Contains("anyone on the network", Assert.Single(Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, null, "locks/shop/")]
    [InlineData(true, "", "locks/")]
    [InlineData(true, "[service]/", "locks/shop/")]
    [InlineData(true, null, null)]
    [Trait("Category", "CI")]
    public async Task A_service_that_may_be_deployed_with_all_locks_must_name_its_locks(bool wasPublishable, string? locks, string? granted)
    {
        string outcome = await OutcomeAsync(builder =>
        {
            IResourceBuilder<EtcdClusterResource> etcd = AddCluster(builder, "compose");
            builder.AddContainer("shop", "shop").WithEtcdService(etcd, locks: locks is null ? null : [locks]);
            return wasPublishable ? etcd.PublishWithTls() : etcd;
        });

        Assert.Matches(granted is null ? "^refused etcd: Pass locks .* 'shop'" : "^$", outcome);
        if (granted is not null)
            Assert.Contains($"shop:readwrite:{granted},", await File.ReadAllTextAsync(Manifest, TestContext.Current.CancellationToken), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("CN=etcd CA 0a1b2c3d")]
    [InlineData("CN=Example Corp")]
    public async Task With_a_CA_that_may_be_deployed_a_service_must_name_its_locks_also_without_PublishWithTls(string subject) =>
        Assert.Matches("^refused etcd: Pass locks .* 'shop'", await OutcomeAsync(builder =>
        {
            SetCa(builder, subject);
            IResourceBuilder<EtcdClusterResource> etcd = AddCluster(builder, "compose");
            builder.AddContainer("shop", "shop").WithEtcdService(etcd);
            return etcd;
        }));

    [Fact]
    [Trait("Category", "CI")]
    public async Task The_browser_gets_no_password_and_members_get_its_people()
    {
        JsonNode all = JsonNode.Parse(await PublishAsync(static b => b.AddEtcd("etcd").PublishWithBrowser(BrowserUrl, SignOn, "browser:1")
            .WithPassword(b.AddParameter("password", secret: true)).PublishAsEtcdServer("image").PublishWithTls()))!["resources"]!;

        Assert.Equal("browser:1", (string?)all["etcd-browser"]!["image"]);
        Assert.Equal("Endpoints={etcd-0.bindings.client.url};CaData={etcd-ca-data.value}", (string?)all["etcd-browser"]!["env"]!["ConnectionStrings__etcd"]);
        Assert.DoesNotContain("password", $"{all["etcd-browser"]}", StringComparison.OrdinalIgnoreCase);
        Assert.Equal(
            "editors:read:config-status/,editors:readwrite:config/a/,editors:readwrite:config%40history/a/,editors:readwrite:config%40rollout/a/",
            (string?)all["etcd-0"]!["args"]!.AsArray()[^1]);
        Assert.Equal(
            """{"issuers":[{"issuer":"https://login.example","audience":"browser","nameClaim":"email","rules":[{"claims":{"groups":"platform"},"user":"editors"}]}]}""",
            Encoding.UTF8.GetString(Convert.FromBase64String($"{all["etcd-0"]!["env"]!["ETCD_AUTH_ISSUERS"]}"["base64:".Length..])));
    }

    [Fact]
    public async Task A_team_follows_the_declaration_of_a_service_that_comes_later()
    {
        JsonNode all = JsonNode.Parse(await PublishAsync(static b => AddTeam(b, "Cart")))!["resources"]!;

        string[] grants = $"{all["etcd-0"]!["args"]!.AsArray()[^1]}".Split(',');
        Assert.Equivalent(
            (string[])["team:readwrite:config/eu/Cart/", "team:read:config/eu/Canary/", "team:readwrite:locks/Cart/"], grants);
        Assert.DoesNotContain("team:readwrite:locks/", grants);
    }

    [Theory]
    [InlineData("common", "all services share")]
    [InlineData("production", "all services share")]
    [InlineData("Canary", "all services share")]
    [InlineData("", "not a service's name")]
    [InlineData("Cart/", "not a service's name")]
    [InlineData("Cart@Staging", "not a service's name")]
    [InlineData("*", "not a service's name")]
    [InlineData("cart", "in case from the service 'Cart'")]
    [InlineData("eu", "settings of the service 'Cart'")]
    [Trait("Category", "CI")]
    public async Task A_team_that_would_get_other_keys_is_not_published(string service, string error) => Assert.Contains(
        error,
        (await Assert.ThrowsAsync<DistributedApplicationException>(() => PublishAsync(b => AddTeam(b, service)))).Message,
        StringComparison.Ordinal);

    [Fact]
    public async Task Access_tokens_may_have_an_issuer_and_scopes_of_their_own()
    {
        var signOn = new EtcdSingleSignOn
        {
            Issuer = "https://login.example/v2.0",
            AccessTokenIssuer = "https://sts.example/",
            ClientId = "browser",
            Audience = "api://browser",
            Scopes = { "api://browser/etcd", "offline_access" },
            Parameters = { ["prompt"] = "login consent", ["domain_hint"] = "example" },
            Groups = { SignOn.Groups[0] },
        };

        JsonNode all = JsonNode.Parse(await PublishAsync(b => b.AddEtcd("etcd").PublishWithBrowser(BrowserUrl, signOn, "browser:1")
            .WithPassword(b.AddParameter("password", secret: true)).PublishAsEtcdServer("image")))!["resources"]!;

        Assert.Equal(
            ["https://login.example/v2.0", "access", "api://browser/etcd,offline_access", "prompt=login consent domain_hint=example"],
            ((string[])["ISSUER", "TOKEN", "SCOPE", "PARAMETER"]).Select(name => (string?)all["etcd-browser"]!["env"]!["ETCD_BROWSER_OIDC_" + name]));
        Assert.StartsWith(
            """{"issuers":[{"issuer":"https://sts.example/","audience":"api://browser",""",
            Encoding.UTF8.GetString(Convert.FromBase64String($"{all["etcd-0"]!["env"]!["ETCD_AUTH_ISSUERS"]}"["base64:".Length..])),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_setup_that_would_be_open_or_broken_is_not_published()
    {
        await RefusedAsync("either PublishWithTls or", static b => AddCluster(b, "compose").PublishWithTls().PublishWithoutTls());
        await RefusedAsync("WithTls to plaintext", static b => AddCluster(b, "compose").WithTls().PublishWithTls(EtcdPlaintext.Allowed));
        await RefusedAsync("WithTls to plaintext", static b => AddCluster(b, "compose").WithTls().PublishWithoutTls());
        await RefusedAsync("needs an image", static b => AddCluster(b, "compose").PublishWithBrowser(BrowserUrl));
        await InvalidAsync("must be https", static b => AddCluster(b, "compose").PublishWithBrowser("http://etcd.example", image: "b"));
        await InvalidAsync("CaData is not a PEM file", static b => AddCluster(b, "compose").PublishWithBrowser(
            BrowserUrl, new() { Issuer = SignOn.Issuer, ClientId = "browser", CaData = "ca.crt", Groups = { SignOn.Groups[0] } }, "b"));
        await InvalidAsync("needs an Audience", static b => AddCluster(b, "compose").PublishWithBrowser(
            BrowserUrl, new() { Issuer = SignOn.Issuer, AccessTokenIssuer = "https://sts.example/", ClientId = "browser", Groups = { SignOn.Groups[0] } }, "b"));
        await RefusedAsync("both a service and a group", static b =>
        {
            IResourceBuilder<EtcdClusterResource> etcd = AddCluster(b, "compose").PublishWithBrowser(BrowserUrl, SignOn, "b");
            b.AddContainer("editors", "editors").WithEtcdUser(etcd, ["a/"]);
            return etcd;
        });

        IssuedCertificate ca = CertificateShapes.Ca(null);
        (string withKey, string other) = (ca.Pem + ca.Key.ExportPkcs8PrivateKeyPem(), CertificateShapes.Ca(null).Pem);
        await RefusedAsync("has a private key", b => WithCa(b, ca.Pem, withKey));
        await RefusedAsync("private key does not match", b => WithCa(b, ca.Pem, ca.Pem));
        await RefusedAsync("lacks the CA", b => WithCa(b, withKey, other));
        await PublishAsync(b => WithCa(b, withKey, other + ca.Pem));

        static IResourceBuilder<EtcdClusterResource> WithCa(IDistributedApplicationBuilder builder, string issuing, string trusted)
        {
            builder.Configuration["Parameters:etcd_issuing_ca"] = Convert.ToBase64String(Encoding.ASCII.GetBytes(issuing));
            builder.Configuration["Parameters:etcd_ca_data"] = Convert.ToBase64String(Encoding.ASCII.GetBytes(trusted));
            return AddCluster(builder, "compose");
        }

        async Task RefusedAsync(string error, Func<IDistributedApplicationBuilder, IResourceBuilder<EtcdClusterResource>> add) =>
            Assert.Contains(
                error, (await Assert.ThrowsAsync<DistributedApplicationException>(() => PublishAsync(add))).Message, StringComparison.Ordinal);

        async Task InvalidAsync(string error, Func<IDistributedApplicationBuilder, IResourceBuilder<EtcdClusterResource>> add) =>
            Assert.Contains(error, (await Assert.ThrowsAsync<ArgumentException>(() => PublishAsync(add))).Message, StringComparison.Ordinal);
    }

    private static IResourceBuilder<EtcdClusterResource> AddTeam(IDistributedApplicationBuilder builder, string service)
    {
        IResourceBuilder<EtcdClusterResource> etcd = AddCluster(builder, "compose").PublishWithBrowser(
            BrowserUrl, new() { Issuer = SignOn.Issuer, ClientId = "browser", Groups = { new() { UserName = "team", Value = "team", Owns = [service] } } }, "b");
        builder.AddContainer("cart", "cart").WithEtcdService(etcd, "Cart", settingsPrefix: "config/eu").WithEnvironment("DOTNET_ENVIRONMENT", "Canary");
        return etcd;
    }
}
