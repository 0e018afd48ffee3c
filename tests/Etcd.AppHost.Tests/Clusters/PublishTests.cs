#pragma warning disable ASPIREPROBES001 // Probes are still experimental in Aspire.
#pragma warning disable ASPIREPIPELINES003 // So are push options.

using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using Etcd.Client;
using Etcd.TestKit;
using Etcd.TestKit.Certificates;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>What becomes of a cluster when its application is published. deploy/tests/apphost runs the containers.</summary>
public sealed partial class PublishTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("publish-").FullName;
    private readonly FakeLogCollector _log = new();

    private string Manifest => Path.Combine(_directory, "manifest.json");

    private string[] Warnings => [.. _log.Messages.Where(static m => m.StartsWith("etcd: ", StringComparison.Ordinal)).Select(static m => m[6..])];

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("", "Call PublishAsEtcdChart .* etcd's image, and the new members will be EMPTY.* snapshot save")]
    [InlineData("server", "no backup.* PublishWithoutArchive.*\\n.*Call WithPassword.*\\n.*Parameters__etcd_issuing_ca.* PublishWithoutTls.*Preferred")]
    [InlineData("chart", "^etcd: There would be no backup.* PublishWithoutArchive.*$")]
    [Trait("Category", "CI")]
    public async Task An_AppHost_that_an_earlier_release_has_deployed_is_refused_with_all_that_it_must_decide(string target, string expected)
    {
        IDistributedApplicationBuilder builder = CreateBuilder();
        IResourceBuilder<EtcdClusterResource> etcd = builder.AddEtcd("etcd");
        _ = target switch { "server" => etcd.PublishAsEtcdServer(), "chart" => etcd.PublishAsEtcdChart("image"), _ => etcd };
        await using DistributedApplication application = builder.Build();

        Exception refusal = await Assert.ThrowsAsync<DistributedApplicationException>(() => application.RunAsync(TestContext.Current.CancellationToken));

        Assert.Matches(expected, refusal.Message);
        Assert.Empty(Directory.GetFileSystemEntries(_directory));
    }

    [Fact]
    public async Task This_server_is_published_with_all_settings_in_any_order()
    {
        Action<IResourceBuilder<EtcdClusterResource>>[] calls =
        [
            static etcd => etcd.WithMembers(2),
            static etcd => etcd.WithPassword(etcd.ApplicationBuilder.AddParameter("password", secret: true)),
            static etcd => etcd.WithTls(),
            static etcd => etcd.WithArchive("s3://backups/etcd", "https://store.example", retentionDays: 7),
            static etcd => etcd.WithAutoCompaction(revisions: 1000),
            static etcd => etcd.WithMemberArgs("--log-level=warn"),
            static etcd => etcd.ConfigureMembers(static member => member.WithEnvironment("AWS_REGION", "eu-west-1")),
            static etcd => etcd.PublishAsEtcdServer("registry.example:5000/etcd-dotnet:1.2"),
            static etcd => etcd.ApplicationBuilder.AddContainer("shop", "shop").WithReference(etcd),
        ];

        string forward = await PublishAsync(Apply);
        Array.Reverse(calls);
        string backward = await PublishAsync(Apply);

        await RequireAsync("this-server.json", forward);
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(forward), JsonNode.Parse(backward)), backward);

        IResourceBuilder<EtcdClusterResource> Apply(IDistributedApplicationBuilder builder)
        {
            IResourceBuilder<EtcdClusterResource> etcd = builder.AddEtcd("etcd");
            Array.ForEach(calls, call => call(etcd));
            return etcd;
        }
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    public async Task Without_an_image_a_Dockerfile_wraps_the_packaged_server(string? image)
    {
        string manifest = await PublishAsync(builder => builder.AddEtcd("etcd").WithArchive("archive").PublishAsEtcdServer(image));

        JsonNode member = JsonNode.Parse(manifest)!["resources"]!["etcd-0"]!;
        Assert.True(File.Exists(Path.Combine(_directory, $"{member["build"]!["context"]}", "Etcd.Server.dll")));
        Assert.True(File.Exists(Path.Combine(_directory, $"{member["build"]!["dockerfile"]}")));
        Assert.Matches("^--name .* --auto-compaction-retention 1h --archive /var/etcd/archive ", string.Join(' ', member["args"]!.AsArray()));
        Assert.Equal(["etcd-0-data", "etcd-archive"], member["volumes"]!.AsArray().Select(static v => $"{v!["name"]}"));
        Assert.Equal(["WithArchive"], Warnings.Select(static w => w.Split(' ')[0]));
    }

    [Theory]
    [InlineData("plain")]
    [InlineData("p;w\"x=1")]
    [InlineData("'quoted'")]
    [InlineData(" padded ")]
    [Trait("Category", "CI")]
    public async Task A_password_survives_substitution(string password)
    {
        string manifest = await PublishAsync(static builder => AddCluster(builder, "compose").PublishWithoutTls());

        string template = $"{JsonNode.Parse(manifest)!["resources"]!["etcd"]!["connectionString"]}";

        Assert.Equal(password, EtcdClientOptions.Parse(template.Replace("{password.value}", password, StringComparison.Ordinal)).Password);
    }

    [Fact]
    public async Task Settings_without_effect_and_missing_credentials_get_a_warning()
    {
        await PublishAsync(static builder => AddCluster(builder, "compose").WithSettings("settings.json").WithExecutable("etcd")
            .WithArchive("s3://backups").ConfigureMembers(static member => member.WithEnvironment("AWS_REGION", "eu-west-1")));

        Assert.Equal(["WithSettings", "WithArchive", "WithExecutable"], Warnings.Select(static w => w.Split(' ')[0]));
        Assert.Contains("needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY,", Warnings[1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("compose", "", "^$")]
    [InlineData("pvc", "etcd-0-data etcd-1-data", "^$")]
    [InlineData("pvc", "etcd-0-data", "^Members CANNOT START on the claims for etcd-1-data: .* fsGroup")]
    [InlineData("emptyDir", "etcd-0-data", "^refused etcd: No persistent volume backs etcd-1-data\\. .* snapshot save")]
    [InlineData("containerApps", "", "^refused etcd: Azure Container Apps is unsuitable .* SMB .* PublishAsEtcdChart")]
    [InlineData("unknown", "", "^$")]
    public async Task Storage_that_loses_data_is_refused_and_doubtful_storage_gets_a_warning(string target, string bound, string expected) =>
        Assert.Matches(expected, await OutcomeAsync(builder => AddCluster(builder, target).ConfigureMembers(member =>
        {
            if (bound.Contains(member.Resource.Name, StringComparison.Ordinal))
                Bind(member, $"{member.Resource.Name}-data");
        })));

    [Theory]
    [InlineData("compose", "check-etcd-settings", false)]
    [InlineData("pvc", "check-etcd-settings", false)]
    [InlineData("unknown", "check-etcd-settings", true)]
    [InlineData("compose", "publish-manifest", true)]
    [InlineData(null, "publish-manifest", true)]
    public async Task The_AppHost_must_vouch_for_a_manifest_and_an_unknown_target(string? target, string step, bool isRefused)
    {
        IDistributedApplicationBuilder builder = CreateBuilder();
        builder.Configuration["Pipeline:Step"] = step;
        if (target is not null)
            AddTarget(builder, target);
        builder.AddEtcd("etcd", password: builder.AddParameter("password", "secret", secret: true))
            .PublishAsEtcdServer("image").PublishWithoutArchive().PublishWithoutTls();
        await using DistributedApplication application = builder.Build();

        Exception? refusal = await Record.ExceptionAsync(() => application.RunAsync(TestContext.Current.CancellationToken));

        Assert.Matches(isRefused ? "^etcd: Publishing does not know this target.* PublishWithPersistentVolumes.* azd" : "^$", refusal?.Message ?? "");
    }

    [Theory]
    [InlineData("--data-dir=/tmp/x", true)]
    [InlineData("--data-dir /var/lib/etcd-data", true)]
    [InlineData("-data-dir=/var/lib/etcd/../data", true)]
    [InlineData("--data-dir=/var/etcd/data", true)]
    [InlineData("--data-dir /var/lib/etcd/member --log-level=warn", false)]
    public async Task Data_outside_the_volume_is_refused(string arguments, bool isRefused) => Assert.Matches(
        isRefused ? "^refused etcd-0: --data-dir must be an absolute path below" : "^$",
        await OutcomeAsync(builder => AddCluster(builder, "compose").WithMemberArgs(arguments.Split(' '))));

    [Theory]
    [InlineData("emptyDir", false, "^refused etcd: WithArchive would be no backup.* etcd-archive")]
    [InlineData("pvc", false, "^refused etcd: WithArchive would be no backup.* etcd-archive")]
    [InlineData("emptyDir", true, "^WithArchive writes to .*WithTls needs .* etcd-certificates")]
    [InlineData("compose", false, "^WithArchive writes to .*WithTls needs .* etcd-certificates")]
    [Trait("Category", "CI")]
    public async Task On_Kubernetes_an_archive_directory_needs_a_bound_volume(string target, bool isBound, string expected) =>
        Assert.Matches(expected, await OutcomeAsync(builder => AddCluster(builder, target).WithArchive("archive").WithTls().ConfigureMembers(member =>
        {
            Bind(member, $"{member.Resource.Name}-data");
            if (isBound)
                Bind(member, "etcd-archive");
        })));

    [Theory]
    [InlineData("etcd-join-secret")]
    [InlineData("etcd-shop-password")]
    public async Task A_deployment_must_be_given_each_secret(string name)
    {
        string plain = name.Replace('-', '_');

        Exception error = await Assert.ThrowsAsync<MissingParameterValueException>(() => ReadAsync("other"));

        Assert.Contains($"Parameters__{plain}", error.Message, StringComparison.Ordinal);
        Assert.Equal("given", await ReadAsync(name));
        Assert.Equal("given", await ReadAsync(plain));

        async Task<string?> ReadAsync(string key)
        {
            IDistributedApplicationBuilder builder = CreateBuilder();
            builder.Configuration[$"Parameters:{key}"] = "given";
            IResourceBuilder<EtcdClusterResource> etcd = AddCluster(builder, "compose");
            builder.AddContainer("shop", "shop").WithEtcdUser(etcd, ["a/"]);
            await using DistributedApplication application = builder.Build();
            ParameterResource[] secrets = [etcd.Resource.PublishedServer!.JoinSecret, etcd.Resource.Users[0].Password];
            return await secrets.Single(s => s.Name == name).GetValueAsync(TestContext.Current.CancellationToken);
        }
    }

    [Fact]
    public async Task A_sealing_key_must_be_given_and_reaches_only_its_service()
    {
        string manifest = await PublishAsync(static builder =>
        {
            IResourceBuilder<EtcdClusterResource> etcd = AddCluster(builder, "compose");
            builder.AddContainer("shop", "shop").WithSealedSettings(etcd, "config/Shop/", ("Db", builder.AddParameter("db", secret: true)));
            return etcd;
        });

        JsonObject resources = JsonNode.Parse(manifest)!["resources"]!.AsObject();
        Assert.Equal("""{"type":"string","secret":true}""", resources["etcd-shop-sealing-key"]!["inputs"]!["value"]!.ToJsonString());
        Assert.Equal("shop", Assert.Single(resources, static r => $"{r.Value}".Contains("{etcd-shop-sealing-key.value}", StringComparison.Ordinal)).Key);
        Assert.Contains(_log.GetSnapshot(), static record => record.Message.Contains("seal Db with", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_built_image_is_labeled_with_the_version_and_commit_of_its_server()
    {
        string manifest = await PublishAsync(static builder => builder.AddEtcd("etcd").PublishAsEtcdServer());

        JsonNode build = JsonNode.Parse(manifest)!["resources"]!["etcd-0"]!["build"]!;
        string server = Path.GetFullPath(Path.Combine(_directory, $"{build["context"]}", "Etcd.Server.dll"));
        string[] release = [.. FileVersionInfo.GetVersionInfo(server).ProductVersion!.Split('+'), "unknown"];
        Assert.Contains(
            $"LABEL org.opencontainers.image.version=\"{release[0]}\" org.opencontainers.image.revision=\"{release[1]}\"",
            await File.ReadAllTextAsync(Path.Combine(_directory, $"{build["dockerfile"]}"), TestContext.Current.CancellationToken),
            StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task The_tag_of_the_built_image_follows_the_server_unless_the_AppHost_sets_one()
    {
        string first = await TagAsync(static _ => { });

        Assert.Matches($"^{typeof(EtcdClusterResource).Assembly.GetName().Version!.ToString(3)}\\S*-[0-9a-f]{{12}}$", first);
        Assert.Equal(first, await TagAsync(static member => member.WithEnvironment("OTHER", "deployment")));
        Assert.Equal("own", await TagAsync(static member => member.WithRemoteImageTag("own")));

        async Task<string> TagAsync(Action<IResourceBuilder<EtcdMemberResource>> configure)
        {
            IResourceBuilder<EtcdClusterResource> etcd = null!;
            await PublishAsync(builder => etcd = builder.AddEtcd("etcd").ConfigureMembers(configure).PublishAsEtcdServer());
            EtcdMemberResource member = etcd.Resource.Members[0];
            var context = new ContainerImagePushOptionsCallbackContext { Resource = member, Options = new(), CancellationToken = default };
            foreach (ContainerImagePushOptionsCallbackAnnotation options in member.Annotations.OfType<ContainerImagePushOptionsCallbackAnnotation>())
                await options.Callback(context);

            return $"{context.Options.RemoteImageTag}";
        }
    }

    [Theory]
    [InlineData("OTHER", true, true)]
    [InlineData("ETCD_MANAGED_USERS", false, true)]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT", true, false)]
    public async Task Members_revoke_the_last_user_and_export_telemetry_unless_the_AppHost_decides(string variable, bool revokes, bool exports)
    {
        IResourceBuilder<EtcdClusterResource> etcd = null!;
        string manifest = await PublishAsync(builder => etcd = AddCluster(builder, "compose").ConfigureMembers(m => m.WithEnvironment(variable, "x")));

        Assert.Equal(revokes, manifest.Contains("\"ETCD_MANAGED_USERS\": \",\"", StringComparison.Ordinal));
        Assert.Equal(exports, etcd.Resource.Members[0].HasAnnotationOfType<OtlpExporterAnnotation>());
    }

    [Fact]
    public async Task On_Kubernetes_a_member_is_stateful_and_its_probes_need_no_quorum()
    {
        IResourceBuilder<EtcdClusterResource> etcd = null!;
        await PublishAsync(builder =>
        {
            etcd = builder.AddEtcd("etcd").PublishAsEtcdServer("image");
            builder.AddResource(new KubernetesEnvironmentResource("pvc"));
            return etcd;
        });

        EtcdMemberResource member = etcd.Resource.Members[0];
        Assert.True(member is IResourceWithConnectionString && member.IsContainer());
        Assert.Equal(
            ["Startup HTTP 2381 /livez", "Liveness HTTP 2381 /livez"],
            member.Annotations.OfType<EndpointProbeAnnotation>()
                .Select(static p => $"{p.Type} {p.EndpointReference.Scheme} {p.EndpointReference.TargetPort} {p.Path}"));
    }

    [Theory]
    [InlineData("gs://bucket", null)]
    [InlineData("bucket/prefix", "https://store.example")]
    [InlineData("s3://key:secret@bucket", null)]
    [InlineData("s3://bucket", "http://key:secret@127.0.0.1:1")]
    [InlineData("s3://bucket", "http://127.0.0.1:1?signature=secret")]
    public async Task A_mistyped_bucket_or_one_with_credentials_is_refused(string location, string? endpoint) =>
        await Assert.ThrowsAsync<ArgumentException>(() => PublishAsync(builder => builder.AddEtcd("etcd").WithArchive(location, endpoint)));

    [Fact]
    public async Task A_service_gets_only_its_own_password_and_members_provision_its_user()
    {
        JsonNode resources = JsonNode.Parse(await PublishAsync(static builder =>
        {
            IResourceBuilder<EtcdClusterResource> etcd = builder.AddEtcd("etcd");
            builder.AddContainer("My-Shop", "shop").WithEtcdUser(etcd, read: ["config/"], readWrite: ["a,{b}/"]);
            builder.AddContainer("twin", "shop").WithEtcdUser(etcd, read: ["a,{b}/"], userName: "my-shop");
            return etcd.WithPassword(builder.AddParameter("root", secret: true)).PublishAsEtcdServer("image");
        }))!["resources"]!;

        Assert.Equal("{etcd-my-shop-user.connectionString}", $"{resources["twin"]!["env"]!["ConnectionStrings__etcd"]}");
        Assert.DoesNotContain("root", $"{resources["My-Shop"]}", StringComparison.Ordinal);
        Assert.Matches(";Username=my-shop;RawPassword=<{etcd-my-shop-password.value}>$", $"{resources["etcd-my-shop-user"]!["connectionString"]}");
        Assert.Null(resources["etcd-my-shop-password"]!["inputs"]!["value"]!["default"]);
        Assert.Equal("{etcd-my-shop-password.value}", $"{resources["etcd-0"]!["env"]!["ETCD_MANAGED_PASSWORD_MY_SHOP"]}");
        Assert.Matches(
            "--managed-users my-shop:readwrite:a%2C%7Bb%7D/,my-shop:read:config/$", string.Join(' ', resources["etcd-0"]!["args"]!.AsArray()));
    }

    [Fact]
    public async Task A_previous_password_reaches_only_the_members()
    {
        JsonNode resources = JsonNode.Parse(await PublishAsync(static builder =>
        {
            IResourceBuilder<EtcdClusterResource> etcd = AddCluster(builder, "compose");
            builder.AddContainer("My-Shop", "shop").WithEtcdService(etcd);
            Assert.Throws<ArgumentException>(() => etcd.WithPreviousPassword("my-shpo"));
            return etcd.WithPreviousPassword("My-Shop");
        }))!["resources"]!;

        Assert.Equal("{etcd-my-shop-previous-password.value}", $"{resources["etcd-0"]!["env"]!["ETCD_MANAGED_PREVIOUS_PASSWORD_MY_SHOP"]}");
        Assert.Equal("true", $"{resources["etcd-my-shop-previous-password"]!["inputs"]!["value"]!["secret"]}");
        Assert.DoesNotContain("previous", $"{resources["My-Shop"]}{resources["etcd-my-shop-user"]}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_service_reads_its_own_layer_in_one_environment()
    {
        JsonNode grants = JsonNode.Parse(await PublishAsync(static builder =>
        {
            IResourceBuilder<EtcdClusterResource> etcd = builder.AddEtcd("etcd", password: builder.AddParameter("root", secret: true)).PublishAsEtcdServer("image");
            builder.AddContainer("cart", "cart").WithEtcdService(etcd).WithEnvironment("DOTNET_ENVIRONMENT", "Staging");
            builder.AddContainer("shop", "shop").WithEtcdService(etcd);
            return etcd;
        }))!["resources"]!["etcd-0"]!["args"]!.AsArray()[^1]!;

        Assert.Equal(
            ["cart:read:config/cart%40Staging/", "shop:read:config/shop%40Production/"],
            $"{grants}".Split(',').Where(static grant => grant.Contains(":config/", StringComparison.Ordinal) && grant.Contains('%', StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Limits_and_the_reserve_are_variables_that_an_older_image_ignores_and_the_AppHost_can_override()
    {
        var limits = new EtcdUserLimits { WriteBytes = 1000, RequestsPerSecond = 5, Watches = 6, Leases = 7, ReportOnly = true };
        JsonNode variables = JsonNode.Parse(await PublishAsync(builder =>
        {
            IResourceBuilder<EtcdClusterResource> etcd = builder.AddEtcd("etcd", password: builder.AddParameter("root", secret: true)).PublishAsEtcdServer("image");
            IResourceBuilder<ContainerResource> shop = builder.AddContainer("shop", "shop").WithEtcdService(etcd, limits: limits);
            Assert.Throws<ArgumentException>(() => shop.WithEtcdUser(etcd, ["a/"], limits: limits with { Leases = 8 }));
            Assert.Throws<ArgumentException>(() => shop.WithEtcdUser(etcd, ["a/"], userName: "other", limits: new() { Watches = 0 }));
            return etcd.ConfigureMembers(static member => member.WithEnvironment("ETCD_QUOTA_RESERVE_PERCENT", "0"));
        }))!["resources"]!["etcd-0"]!["env"]!;

        Assert.Equal("shop:write-bytes=1000/3600s,shop:requests=5/1s,shop:watches=6,shop:leases=7,shop:mode=report", $"{variables["ETCD_USER_LIMITS"]}");
        Assert.Equal(("0", "true"), ($"{variables["ETCD_QUOTA_RESERVE_PERCENT"]}", $"{variables["ETCD_QUOTA_AUTO_DISARM"]}"));
    }

    [Fact]
    public async Task A_service_with_a_user_cannot_also_be_root() => Assert.Matches("^refused .*root's password", await OutcomeAsync(static builder =>
    {
        IResourceBuilder<EtcdClusterResource> etcd = AddCluster(builder, "compose");
        builder.AddContainer("shop", "shop").WithEtcdUser(etcd, ["a/"]).WithReference(etcd);
        return etcd;
    }));

    private static async Task RequireAsync(string name, string published)
    {
        string file = Path.Combine(Repository.Root, "tests/Etcd.AppHost.Tests/Clusters/Published", name);
        if (Environment.GetEnvironmentVariable("UPDATE_GOLDEN") == "1")
            await File.WriteAllTextAsync(file, published, TestContext.Current.CancellationToken);

        Assert.Equal(await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken), published, ignoreLineEndingDifferences: true);
    }

    private static IResourceBuilder<EtcdClusterResource> AddCluster(IDistributedApplicationBuilder builder, string target)
    {
        AddTarget(builder, target);
        return builder.AddEtcd("etcd", password: builder.AddParameter("password", secret: true)).WithMembers(2).PublishAsEtcdServer("image");
    }

    private static void AddTarget(IDistributedApplicationBuilder builder, string target) => builder.AddResource<Resource>(target switch
    {
        "compose" => new DockerComposeEnvironmentResource(),
        "containerApps" => new AzureContainerAppEnvironmentResource(),
        "unknown" => new OtherEnvironmentResource(),
        _ => new KubernetesEnvironmentResource(target),
    });

    private static void SetCa(IDistributedApplicationBuilder builder, string subject)
    {
        var ca = IssuedCertificate.By(null, [], subject: subject);
        builder.Configuration["Parameters:etcd_issuing_ca"] = Convert.ToBase64String(Encoding.ASCII.GetBytes(ca.Pem + ca.Key.ExportPkcs8PrivateKeyPem()));
        builder.Configuration["Parameters:etcd_ca_data"] = Convert.ToBase64String(Encoding.ASCII.GetBytes(ca.Pem));
    }

    private static void Bind(IResourceBuilder<EtcdMemberResource> member, string volume) =>
        member.WithAnnotation(new KubernetesPersistentVolumeBindingAnnotation(new KubernetesPersistentVolumeResource(volume)));

    private IDistributedApplicationBuilder CreateBuilder()
    {
        IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions
        {
            Args = ["--operation", "publish", "--publisher", "manifest", "--output-path", Manifest],
            AssemblyName = "AppHost",
            DisableDashboard = true,
        });
        builder.Services.AddLogging(logging => logging.ClearProviders().AddProvider(new FakeLoggerProvider(_log)));
        return builder;
    }

    /// <summary>
    /// Publishes an application with this cluster and a program that refers to it, and returns the manifest. It vouches for the volumes,
    /// and supplies a password, a CA and the choice of no archive where the cluster lacks them.
    /// </summary>
    private async Task<string> PublishAsync(Func<IDistributedApplicationBuilder, IResourceBuilder<EtcdClusterResource>> add)
    {
        IDistributedApplicationBuilder builder = CreateBuilder();
        SetCa(builder, "CN=etcd issuing CA 0a1b2c3d");
        IResourceBuilder<EtcdClusterResource> etcd = add(builder).PublishWithPersistentVolumes();
        if (etcd.Resource.PasswordParameter is null)
            etcd.WithPassword(builder.AddParameter("password", secret: true));
        if (etcd.Resource.Archive is null)
            etcd.PublishWithoutArchive();

        builder.AddContainer("orders", "orders").WithReference(etcd);
        await using DistributedApplication application = builder.Build();
        await application.RunAsync(TestContext.Current.CancellationToken);
        return await File.ReadAllTextAsync(Manifest, TestContext.Current.CancellationToken);
    }

    /// <returns>The warnings, or "refused" and the reason.</returns>
    private async Task<string> OutcomeAsync(Func<IDistributedApplicationBuilder, IResourceBuilder<EtcdClusterResource>> add)
    {
        try
        {
            await PublishAsync(add);
            return string.Concat(Warnings);
        }
        catch (DistributedApplicationException e)
        {
            Assert.False(File.Exists(Manifest));
            return $"refused {e.Message}";
        }
    }

    // Stand-ins with the names and public properties of the publishers' types.
    private sealed class DockerComposeEnvironmentResource() : Resource("compose"), IComputeEnvironmentResource;

    private sealed class KubernetesEnvironmentResource(string storage) : Resource("kubernetes"), IComputeEnvironmentResource
    {
        public string DefaultStorageType => storage;
    }

    private sealed class KubernetesPersistentVolumeResource(string name) : Resource(name);

    private sealed record KubernetesPersistentVolumeBindingAnnotation(KubernetesPersistentVolumeResource Volume) : IResourceAnnotation;

    private sealed class AzureContainerAppEnvironmentResource() : Resource("apps"), IComputeEnvironmentResource;

    private sealed class OtherEnvironmentResource() : Resource("other"), IComputeEnvironmentResource;
}
