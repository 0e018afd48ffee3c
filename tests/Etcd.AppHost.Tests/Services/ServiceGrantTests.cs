using Aspire.Hosting.Publish;
using Etcd.Client;
using Etcd.TestKit;

namespace Etcd.AppHost.Tests.Services;

/// <summary>The prefixes that WithEtcdService derives from a resource and its arguments.</summary>
public sealed class ServiceGrantTests : IDisposable
{
    private const string ServiceName = "Aspire__Etcd__Configuration__ServiceName";

    private readonly string _directory = Directory.CreateTempSubdirectory("grants-").FullName;
    private readonly IDistributedApplicationBuilder _builder = PreparedModel.CreateBuilder().UseTemporaryEtcd();
    private readonly IResourceBuilder<EtcdClusterResource> _etcd;

    public ServiceGrantTests() => _etcd = _builder.AddEtcd("etcd");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("", "Shop.Api")]
    [InlineData("<AssemblyName>Contoso.$(MSBuildProjectName)</AssemblyName>", "Contoso.Shop.Api")]
    public async Task A_project_gets_the_layers_of_its_application_name_and_of_every_environment_it_may_run_in(string property, string name)
    {
        string project = Path.Combine(_directory, "Shop.Api.csproj");
        File.WriteAllText(project, $"<Project><PropertyGroup>{property}</PropertyGroup></Project>");
        File.WriteAllText(
            Path.Combine(Directory.CreateDirectory(Path.Combine(_directory, "Properties")).FullName, "launchSettings.json"),
            """{ "profiles": { "http": { "commandName": "Project", "environmentVariables": { "ASPNETCORE_ENVIRONMENT": "Laptop" } } } }""");
        _builder.AddProject("api", project).WithEtcdService(_etcd).WithEnvironment("DOTNET_ENVIRONMENT", "Testing");

        await using DistributedApplication application = await _builder.PrepareAsync();

        string[] layers = ["common", name, "Development", "Staging", "Production", "Local", "Laptop", "Testing", $"{name}@Testing"];
        Assert.Equivalent(
            layers.SelectMany(static layer => new[] { $"config/{layer}/", $"config@rollout/{layer}/" }).Append("services/"),
            Granted(EtcdPermissionType.Read), strict: true);
        Assert.Equal(
            [
                $"config-status/{name}/", $"elections/{name}/", $"locks/{name}/", $"partitions/{name}%2F", $"rwlocks/{name}%2F", $"schedules/{name}%2F",
                $"semaphores/{name}%2F", "services/api/",
            ],
            Granted(EtcdPermissionType.ReadWrite));
    }

    [Fact]
    public async Task Arguments_rename_and_narrow_the_grants()
    {
        IResourceBuilder<ExecutableResource> service = _builder.AddExecutable("cart-0", "cart", _directory)
            .WithEtcdService(_etcd, "Cart", read: ["prices/"], readWrite: ["carts/"], locks: ["a/"], settingsPrefix: "settings")
            .WithEnvironment("DOTNET_ENVIRONMENT", "Staging");
        _builder.AddExecutable("cart-1", "cart", _directory).WithEtcdService(_etcd, "Cart", locks: [], settingsPrefix: "settings/")
            .WithEnvironment("ASPNETCORE_ENVIRONMENT", "Staging");

        await using DistributedApplication application = await _builder.PrepareAsync();

        Assert.Equal("Cart", (await service.EnvironmentAsync())[ServiceName]);
        Assert.Equal(
            [
                "prices/", "services/",
                "settings/Cart/", "settings/Cart@Staging/", "settings/Development/", "settings/Local/", "settings/Production/", "settings/Staging/", "settings/common/",
                "settings@rollout/Cart/", "settings@rollout/Cart@Staging/", "settings@rollout/Development/", "settings@rollout/Local/", "settings@rollout/Production/",
                "settings@rollout/Staging/", "settings@rollout/common/",
            ],
            Granted(EtcdPermissionType.Read));
        Assert.Equal(
            ["carts/", "config-status/Cart/", "elections/a/", "locks/a/", "partitions/a%2F", "rwlocks/a%2F", "schedules/a%2F", "semaphores/a%2F", "services/cart/"],
            Granted(EtcdPermissionType.ReadWrite));
    }

    [Fact]
    public void A_service_can_be_given_all_locks()
    {
        _builder.AddExecutable("cart", "cart", _directory).WithEtcdService(_etcd, "Cart", locks: [""]);

        Assert.Equivalent((string[])["elections/", "locks/", "partitions/", "schedules/"], Granted(EtcdPermissionType.ReadWrite));
    }

    [Theory]
    [InlineData("[service]/", "b/", "config/")]
    [InlineData("a/", "data/[Service]/", "config/")]
    [InlineData("a/", "b/", "[service]/")]
    [InlineData("a/", "[[service]]/", "config/")]
    public void The_placeholder_is_refused_outside_locks(string read, string readWrite, string settingsPrefix)
    {
        IResourceBuilder<ExecutableResource> cart = _builder.AddExecutable("cart", "cart", _directory);

        Exception refusal = Assert.Throws<ArgumentException>(() => cart.WithEtcdService(_etcd, "Cart", [read], [readWrite], null, settingsPrefix));

        Assert.Contains("Write the service's name", refusal.Message, StringComparison.Ordinal);
    }

    // deploy/tests/values compares the chart's output with the same file.
    [Fact]
    public async Task The_chart_grants_the_same()
    {
        _builder.AddExecutable("cart", "cart", _directory)
            .WithEtcdService(_etcd, "Cart", read: ["x,y"], locks: ["[Service]/", "5% off"], settingsPrefix: "a/b")
            .WithEnvironment("DOTNET_ENVIRONMENT", "Local");
        _builder.AddExecutable("shop", "shop", _directory).WithEtcdService(_etcd, "Shop", readWrite: ["ü:$(A)"])
            .WithEnvironment("DOTNET_ENVIRONMENT", "Production");
        var people = PublishedSignOn.Of(new EtcdSingleSignOn
        {
            Issuer = "https://login.example",
            ClientId = "browser",
            Groups = { new() { UserName = "team", Value = "team", Owns = ["Cart", "Ext"], Views = ["Shop", "Cart"] } },
        });

        await using DistributedApplication application = await _builder.PrepareAsync();

        Assert.Equal(
            File.ReadLines(Path.Combine(Repository.Root, "deploy/tests/service-grants.txt")),
            _etcd.Resource.Users.SelectMany(static user => user.Grants).Concat(people.Grants(_etcd.Resource.Services)).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_program_that_is_not_a_project_is_told_its_name() =>
        Assert.Equal("cart", (await _builder.AddExecutable("cart", "cart", _directory).WithEtcdService(_etcd).EnvironmentAsync())[ServiceName]);

    [Fact]
    public void Invalid_arguments_are_rejected()
    {
        IResourceBuilder<ExecutableResource> service = _builder.AddExecutable("cart", "cart", _directory);

        Assert.Throws<ArgumentException>("name", () => service.WithEtcdService(_etcd, "Root"));
        Assert.Throws<ArgumentException>("name", () => service.WithEtcdService(_etcd, "a/b"));
        Assert.Throws<ArgumentException>("locks", () => service.WithEtcdService(_etcd, locks: [null!]));
        Assert.Throws<ArgumentException>("settingsPrefix", () => service.WithEtcdService(_etcd, settingsPrefix: ""));
        Assert.Throws<ArgumentException>(() => service.WithEtcdService(_etcd, read: [""]));
    }

    private IEnumerable<string> Granted(EtcdPermissionType type) =>
        Assert.Single(_etcd.Resource.Users).Prefixes.Where(prefix => prefix.Value == type).Select(static prefix => prefix.Key);
}
