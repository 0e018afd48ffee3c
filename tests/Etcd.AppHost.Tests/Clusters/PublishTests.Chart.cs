using System.Text.Json.Nodes;
using Etcd.Configuration;
using Etcd.TestKit.Certificates;

namespace Etcd.AppHost.Tests.Clusters;

/// <content>The files for the Helm chart. deploy/tests/publish installs them, and gives the recorded values to the chart.</content>
public sealed partial class PublishTests
{
    public static TheoryData<string> Inexpressible => [.. s_inexpressible.Keys];

    private static readonly Dictionary<string, Action<IResourceBuilder<EtcdClusterResource>, IResourceBuilder<ContainerResource>>> s_inexpressible = new()
    {
        ["1, 3, 5 or 7"] = static (etcd, _) => etcd.WithMembers(2),
        ["either PublishAsEtcdChart or"] = static (etcd, _) => etcd.PublishAsEtcdServer("image"),
        ["Connect 'admin' with"] = static (etcd, _) => etcd.ApplicationBuilder.AddContainer("admin", "admin").WithReference(etcd),
        ["Connect 'shop' with"] = static (etcd, shop) => shop.WithEnvironment("MEMBER", etcd.Resource.PrimaryEndpoint),
        ["redirected"] = static (etcd, _) => etcd.WithConnectionStringRedirection(etcd.ApplicationBuilder.AddConnectionString("other").Resource),
        ["several users"] = static (etcd, shop) => shop.WithEtcdUser(etcd, ["a/"], userName: "second", connectionName: "second"),
        ["unlike 'a-'"] = static (etcd, _) => etcd.PublishWithBrowser(
            BrowserUrl, new() { Issuer = SignOn.Issuer, ClientId = "browser", Groups = { new() { UserName = "a-", Value = "a", Read = ["a/"] } } }),
        ["one settings prefix"] = static (etcd, _) => etcd.ApplicationBuilder.AddContainer("b", "b").WithEtcdService(etcd, "shop", settingsPrefix: "b/"),
        ["as plain text"] = static (etcd, shop) =>
            etcd.ApplicationBuilder.AddContainer("b", "b").WithEtcdService(etcd, "shop").WithEnvironment("DOTNET_ENVIRONMENT", "Staging"),
        ["to all of them or to none"] = static (etcd, _) => etcd.ApplicationBuilder.AddContainer("b", "b").WithEtcdService(etcd, "shop", locks: ["a/"]),
        ["write limit"] = static (etcd, shop) => shop.WithEtcdUser(etcd, ["a/"], limits: new() { WriteBytes = 1_000_000_001 }),
        ["but no user"] = static (etcd, _) => etcd.ApplicationBuilder.AddContainer("b", "b").WithSealedSettings(etcd, "config/b/"),
        ["the same arguments"] = static (etcd, _) => etcd.WithMembers(3).ConfigureMembers(static m => m.WithEnvironment("ZONE", m.Resource.Name)),
        ["--data-dir must be an absolute path below"] = static (etcd, _) => etcd.WithMemberArgs("--data-dir=/tmp/x"),
        ["overrides the variable"] = static (etcd, _) => etcd.ConfigureMembers(static m => m.WithEnvironment("ETCD_QUOTA_BACKEND_BYTES", "1")),
        ["that is not published"] = static (etcd, _) => etcd.ApplicationBuilder.AddContainer("b", "b").WithEtcdUser(etcd, ["a/"], userName: "shop").ExcludeFromManifest(),
        ["--flag=value"] = static (etcd, _) => etcd.WithMemberArgs("-v"),
        ["variable URL"] = static (etcd, _) => etcd.ConfigureMembers(static m => m.WithEnvironment("URL", ReferenceExpression.Create($"http://{"a"}"))),
        ["AWS_SECRET_ACCESS_KEY looks like a secret"] = static (etcd, _) => etcd.ConfigureMembers(static m => m.WithEnvironment("AWS_SECRET_ACCESS_KEY", "x")),
        ["--join-secret looks like a secret"] = static (etcd, _) => etcd.WithMemberArgs("--join-secret", "hunter"),
        ["cannot read missing.json"] = static (etcd, _) => etcd.WithSettings("missing.json"),
        ["same account and namespace"] = static (etcd, _) =>
            etcd.ApplicationBuilder.AddContainer("b", "b").WithEtcdService(etcd, "shop").WithEtcdDeployment(serviceNamespace: "b"),
        ["default/shop would sign in as several"] = static (etcd, _) =>
            etcd.ApplicationBuilder.AddContainer("b", "b").WithEtcdService(etcd).WithEtcdDeployment(serviceAccount: "shop"),
        ["have the Deployment 'shop'"] = static (etcd, _) => etcd.ApplicationBuilder.AddContainer("b", "b").WithEtcdService(etcd).WithEtcdDeployment("shop"),
        ["differs only in case"] = static (etcd, _) => etcd.PublishWithBrowser(
            BrowserUrl, new() { Issuer = SignOn.Issuer, ClientId = "browser", Groups = { new() { UserName = "team", Value = "team", Owns = ["Shop"] } } }),
    };

    private string ChartDirectory => Path.Combine(_directory, "etcd");

    [Fact]
    public async Task Every_option_reaches_the_charts_files_in_any_order()
    {
        string common = Write("common.json", """{ "Price": 1.10, "Sizes": [1, 2, 3], "Answer": "no" }"""), more = Write("more.yaml", "Sizes: [4]");
        Action<IResourceBuilder<EtcdClusterResource>>[] calls =
        [
            static etcd => etcd.PublishAsEtcdChart("registry.example:5000/etcd-dotnet:1.10", "store", "shop"),
            static etcd => etcd.WithMembers(5).WithTls().PublishWithTls(EtcdPlaintext.Allowed),
            static etcd => etcd.WithArchive("s3://backups/etcd", "https://store.example", retentionDays: 0).WithAutoCompaction(revisions: 1000),
            static etcd => etcd.WithMemberArgs("--log-level", "warn", "--audit-log=stderr").ConfigureMembers(static m => m.WithEnvironment("NOTE", "$(A)")),
            static etcd => etcd.ConfigureMembers(m => m.WithEnvironment("AWS_SECRET_ACCESS_KEY", Parameter(etcd, "s3-key"))),
            etcd => etcd.WithSettings(common, "config/common").WithSettings(more, "config/common/").WithSettings(more, "it's/"),
            static etcd => etcd.PublishWithBrowser("https://etcd.example/", new()
            {
                Issuer = "https://login.example/v2.0",
                AccessTokenIssuer = "https://sts.example/",
                ClientId = "20260131",
                ClientSecret = Parameter(etcd, "client-secret"),
                Audience = "api://browser",
                Scopes = { "email" },
                Parameters = { ["prompt"] = "consent" },
                Groups =
                {
                    new() { UserName = "Team", Value = "007", Owns = ["Cart"], Views = ["report"] },
                    new() { UserName = "team", Claim = "roles", Value = "true", EditSettings = ["config/common"], Read = ["a/"], ReadWrite = ["b/"] },
                },
            }),
            static etcd => etcd.ApplicationBuilder.AddContainer("Cart-Api", "cart")
                .WithEtcdService(etcd, "Cart", ["prices/"], ["carts/"], ["[service]/"], "eu/config", "main-store", new() { WriteBytes = 100 << 20, Watches = 5 })
                .WithEnvironment("DOTNET_ENVIRONMENT", "Canary")
                .WithSealedSettings(etcd, "eu/config/Cart/"),
            static etcd => etcd.ApplicationBuilder.AddContainer("report", "report").WithEtcdService(etcd, locks: [], limits: new() { RequestsPerSecond = 9, ReportOnly = true }),
            static etcd => etcd.ApplicationBuilder.AddContainer("viewer", "viewer").WithEtcdUser(etcd, ["carts/", "it's/"])
                .WithEtcdDeployment("viewer-v2", "app", "identity", "depot"),
        ];

        Dictionary<string, string> forward = await PublishChartAsync(Apply);
        Array.Reverse(calls);
        Dictionary<string, string> backward = await PublishChartAsync(Apply);

        Assert.Equal(forward, backward);
        foreach (string name in (string[])["values.yaml", "kustomization.yaml", "accounts.yaml", "seed.sh", "seed.ps1", "services/cart-api/patch.yaml"])
            await RequireAsync($"chart/{Path.GetFileName(name)}", forward[name]);

        await RequireAsync("chart/viewer.yaml", forward["services/viewer/kustomization.yaml"]);

        Assert.Equal(
            EtcdSettingsFile.Merge([EtcdSettingsFile.Read(common), EtcdSettingsFile.Read(more)]),
            EtcdSettingsFile.Read(Path.Combine(ChartDirectory, "settings/config.common.yaml")));
        string manifest = await File.ReadAllTextAsync(Manifest, TestContext.Current.CancellationToken);
        Assert.DoesNotMatch("etcd-0|etcd-browser|etcd-[a-zA-Z-]+(password|-ca|ca-data|sealing-key)|s3-key|client-secret", manifest);
        Assert.Equal(
            "Endpoints=https://etcd.store.svc:2379;CaFile=/var/run/secrets/etcd/ca.crt;TokenFile=/var/run/secrets/etcd/token",
            (string?)JsonNode.Parse(manifest)!["resources"]!["etcd-cart-user"]!["connectionString"]);

        void Apply(IResourceBuilder<EtcdClusterResource> etcd) => Array.ForEach(calls, call => call(etcd));
    }

    [Theory]
    [MemberData(nameof(Inexpressible))]
    [Trait("Category", "CI")]
    public async Task Settings_that_the_chart_cannot_express_are_rejected_before_any_file_is_written(string error)
    {
        Exception refusal = await Assert.ThrowsAsync<DistributedApplicationException>(() => PublishChartAsync(etcd => s_inexpressible[error](etcd, AddShop(etcd))));

        Assert.Contains(error, refusal.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(ChartDirectory));
    }

    [Fact]
    public async Task Chart_omissions_and_prerequisites_are_reported()
    {
        IssuedCertificate ca = CertificateShapes.Ca(null);
        Dictionary<string, string> files = await PublishChartAsync(etcd =>
        {
            AddShop(etcd).WithSealedSettings(etcd, "config/shop/", ("Db", Parameter(etcd, "db")));
            etcd.ApplicationBuilder.AddContainer("cart", "cart").WithEtcdService(etcd.WithSettings(Write("limit.env", "Limit__Value=1000"), "config/cart/"))
                .WithEnvironment("DOTNET_ENVIRONMENT", static () => "Staging").WithEnvironment("Aspire__Etcd__Client__Timeout", "5s");
            etcd.ApplicationBuilder.AddContainer("tool", "tool").WithEtcdService(etcd).WithReference(etcd, "root").ExcludeFromManifest();
            etcd.WithArchive("backups").WithExecutable("etcd").WithPreviousPassword("shop").ConfigureMembers(static member => Bind(member, "data"));
            string caData = Convert.ToBase64String(System.Text.Encoding.ASCII.GetBytes(ca.Pem));
            etcd.PublishWithBrowser(BrowserUrl, new() { Issuer = SignOn.Issuer, ClientId = "b", CaData = caData, Groups = { SignOn.Groups[0] } }, configure: static _ => { });
        });

        string[] expected =
        [
            "'shop' will lack Db", "\"config/shop@Production/\"", "Secret default/etcd-shop-sealing", "claim default/etcd-archive", "WithExecutable",
            "WithPreviousPassword", "KubernetesPersistentVolumeBindingAnnotation", "argument configure", "ETCD_TOKENFILE",
            "ignore its DOTNET_ENVIRONMENT", "lacks its Aspire__Etcd__Client__Timeout", "Limit:Value in the settings",
        ];
        Assert.All(expected, text => Assert.Contains(Warnings, warning => warning.Contains(text, StringComparison.Ordinal)));
        Assert.DoesNotContain("tool", string.Concat(files.Values), StringComparison.Ordinal);
        Assert.Contains("issuerCaConfigMap: etcd-issuer-ca", files["values.yaml"], StringComparison.Ordinal);
        Assert.Contains(ca.Pem.Split('\n')[1].Trim(), files["issuer-ca.yaml"], StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_secret_is_published_only_if_it_is_sealed()
    {
        using var key = System.Security.Cryptography.RSA.Create(3072);
        string value = EtcdSealingKey.Parse(key.ExportSubjectPublicKeyInfoPem()).Seal("Db:Password", "hunter");

        Exception refusal = await Assert.ThrowsAsync<DistributedApplicationException>(() => PublishAsync("hunter"));
        Assert.Contains("Db:Password in the settings for 'config/shop@Production/' looks like a secret", refusal.Message, StringComparison.Ordinal);

        Assert.Contains(value, (await PublishAsync(value))["settings/config.shop@Production.yaml"], StringComparison.Ordinal);
        Assert.DoesNotContain(Warnings, static warning => warning.Contains("will lack", StringComparison.Ordinal));

        Task<Dictionary<string, string>> PublishAsync(string password) => PublishChartAsync(etcd =>
            AddShop(etcd.WithSettings(Write("production.env", $"Db__Password={password}"), "config/shop@Production/"))
                .WithSealedSettings(etcd, "config/shop/", ("Db:Password", Parameter(etcd, "db"))));
    }

    [Theory]
    [InlineData("Header__Name=X-Api-Key\nHeader__Value=hunter")]
    [InlineData("Args__0=--password\nArgs__1=hunter")]
    [Trait("Category", "CI")]
    public async Task A_value_whose_label_names_a_secret_is_not_published(string settings)
    {
        Exception refusal = await Assert.ThrowsAsync<DistributedApplicationException>(
            () => PublishChartAsync(etcd => AddShop(etcd.WithSettings(Write("a.env", settings), "config/shop/"))));

        Assert.Contains("looks like a secret", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task The_values_state_TLS_and_locks_only_if_the_AppHost_does()
    {
        Dictionary<string, string> files = await PublishChartAsync(static etcd => AddShop(etcd));
        Assert.DoesNotMatch("tls:|locks:", files["values.yaml"]);
        Assert.Contains("archive:\n  none: true\n", files["values.yaml"], StringComparison.Ordinal);
        Assert.Contains("https://etcd.default.svc", files["services/shop/patch.yaml"], StringComparison.Ordinal);

        files = await PublishChartAsync(static etcd => AddShop(etcd.WithArchive("local").PublishWithoutArchive().PublishWithoutTls()));
        Assert.Matches("(?s)tls:\n  client:\n    auto: false\n.*archive:\n  none: true\n", files["values.yaml"]);
        // A pod does not start if it mounts a key that its Secret lacks.
        Assert.DoesNotMatch("https|ca\\.crt", files["services/shop/patch.yaml"]);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task The_name_of_a_header_is_no_secret() => Assert.Contains(
        "RequestIdKey: X-Request-Id",
        (await PublishChartAsync(etcd => AddShop(etcd.WithSettings(Write("a.env", "RequestIdKey=X-Request-Id"), "config/shop/"))))["settings/config.shop.yaml"],
        StringComparison.Ordinal);

    [Fact]
    public async Task A_bucket_lists_its_credentials_and_region() => Assert.Matches(
        "# Before that, create a Secret .* archive.s3.existingSecret .*\n# Before that, create the bucket .* archive.s3.region",
        (await PublishChartAsync(static etcd => AddShop(etcd.WithArchive("s3://backups/etcd"))))["values.yaml"]);

    [Fact]
    public async Task A_setting_that_only_looks_like_a_secret_is_published_on_request()
    {
        Exception refusal = await Assert.ThrowsAsync<DistributedApplicationException>(() => PublishChartAsync(Add));
        Assert.Contains("PublishInClear(\"Maps:ApiKey\")", refusal.Message, StringComparison.Ordinal);

        Dictionary<string, string> files = await PublishChartAsync(etcd => Add(etcd.PublishInClear("Maps:ApiKey")));
        Assert.Contains("ApiKey: pk7Hq2", files["settings/config.shop.yaml"], StringComparison.Ordinal);
        Assert.Contains(" --in-clear 'Maps:ApiKey' ", files["seed.sh"], StringComparison.Ordinal);

        void Add(IResourceBuilder<EtcdClusterResource> etcd) => AddShop(etcd.WithSettings(Write("a.env", "Maps__ApiKey=pk7Hq2"), "config/shop/"));
    }

    [Theory]
    [InlineData("config/shop@Production/", "Production", true)]
    [InlineData("config/shop@Development/", "Development", true)]
    [InlineData("config/shop@Development/", "Production", false)]
    [InlineData("config/Development/", "Production", false)]
    [InlineData("config/shop@Staging/", "Production", false)]
    [Trait("Category", "CI")]
    public async Task Only_the_settings_of_a_services_environment_are_published(string prefix, string environment, bool isPublished)
    {
        Dictionary<string, string> files = await PublishChartAsync(etcd =>
            AddShop(etcd.WithSettings(Write("a.env", "Color=purple"), prefix)).WithEnvironment("DOTNET_ENVIRONMENT", environment));

        Assert.Equal(isPublished, string.Concat(files.Values).Contains("purple", StringComparison.Ordinal));
        Assert.Equal(!isPublished, Warnings.Any(static warning => warning.Contains("are left out", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("config/Shop/", "Did you mean 'config/shop/'")]
    [InlineData("config/shop@production/", "Did you mean 'config/shop@Production/'")]
    [InlineData("config/cart/", "may read config/cart/Color")]
    [InlineData("config/", "may read config/Color")]
    [Trait("Category", "CI")]
    public async Task Settings_that_no_service_reads_are_refused(string prefix, string error) => Assert.Contains(
        error,
        (await Assert.ThrowsAsync<DistributedApplicationException>(
            () => PublishChartAsync(etcd => AddShop(etcd.WithSettings(Write("a.env", "Color=purple"), prefix))))).Message,
        StringComparison.Ordinal);

    [Fact]
    public async Task A_project_of_Aspire_17_is_not_taken_for_another_language()
    {
        // As AddDotnetProject makes it: an executable with a project's metadata.
        Dictionary<string, string> files = await PublishChartAsync(static etcd => etcd.ApplicationBuilder.AddExecutable("api", "dotnet", ".")
            .WithAnnotation(new Projects.Orders()).WithEtcdService(etcd.PublishAsEtcdChart("image")));

        Assert.Contains("service: Orders\n", files["values.yaml"], StringComparison.Ordinal);
        Assert.Empty(Warnings);
    }

    [Fact]
    public async Task A_local_parameter_stays_for_a_resource_that_uses_it()
    {
        await PublishChartAsync(static etcd =>
            AddShop(etcd.WithPassword(Parameter(etcd, "shared"))).WithEnvironment("SHARED", Parameter(etcd, "shared")));

        Assert.NotNull(JsonNode.Parse(await File.ReadAllTextAsync(Manifest, TestContext.Current.CancellationToken))!["resources"]!["shared"]);
    }

    [Fact]
    public async Task Publishing_again_removes_what_is_gone_and_leaves_other_files_alone()
    {
        await PublishChartAsync(etcd => AddShop(etcd.WithSettings(Write("a.env", "A=1"), "config/shop/")));
        Write("etcd/services/mine.yaml", "mine");

        Dictionary<string, string> files = await PublishChartAsync(static etcd => etcd.PublishAsEtcdChart("image"));
        Assert.Equivalent((string[])["kustomization.yaml", "accounts.yaml", "services/mine.yaml", "values.yaml"], files.Keys, strict: true);
        // Without the value, the members would keep the last user.
        Assert.Contains("users: {}", files["values.yaml"], StringComparison.Ordinal);

        string values = Write("etcd/values.yaml", "replicas: 5");
        Exception refusal = await Assert.ThrowsAsync<DistributedApplicationException>(() => PublishChartAsync(static etcd => AddShop(etcd)));
        Assert.Contains("was not written by publishing", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("replicas: 5", await File.ReadAllTextAsync(values, TestContext.Current.CancellationToken));
        Assert.False(File.Exists(Path.Combine(ChartDirectory, "services/shop/patch.yaml")));
    }

    [Theory]
    [InlineData("", "default", "image")]
    [InlineData("image@sha256:abc", "default", "image")]
    [InlineData("image", "Store", "releaseNamespace")]
    public void Invalid_arguments_for_the_chart_are_rejected(string image, string space, string parameter) =>
        Assert.Throws<ArgumentException>(parameter, () => CreateBuilder().AddEtcd("etcd").PublishAsEtcdChart(image, space));

    private static IResourceBuilder<ContainerResource> AddShop(IResourceBuilder<EtcdClusterResource> etcd) =>
        etcd.ApplicationBuilder.AddContainer("shop", "shop").WithEtcdService(etcd.PublishAsEtcdChart("image"));

    private static IResourceBuilder<ParameterResource> Parameter(IResourceBuilder<EtcdClusterResource> etcd, string name) =>
        etcd.ApplicationBuilder.TryCreateResourceBuilder(name, out IResourceBuilder<ParameterResource>? known)
            ? known
            : etcd.ApplicationBuilder.AddParameter(name, "hunter", secret: true);

    private string Write(string name, string text)
    {
        File.WriteAllText(Path.Combine(_directory, name), text);
        return Path.Combine(_directory, name);
    }

    /// <returns>The text of each file in the cluster's directory.</returns>
    private async Task<Dictionary<string, string>> PublishChartAsync(Action<IResourceBuilder<EtcdClusterResource>> configure)
    {
        IDistributedApplicationBuilder builder = CreateBuilder();
        IResourceBuilder<EtcdClusterResource> etcd = builder.AddEtcd("etcd");
        configure(etcd);
        if (etcd.Resource.Archive is null)
            etcd.PublishWithoutArchive();

        await using DistributedApplication application = builder.Build();
        await application.RunAsync(TestContext.Current.CancellationToken);
        return Directory.EnumerateFiles(ChartDirectory, "*", SearchOption.AllDirectories)
            .ToDictionary(file => Path.GetRelativePath(ChartDirectory, file).Replace('\\', '/'), File.ReadAllText);
    }
}
