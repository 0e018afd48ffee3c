using Aspire.Hosting.Testing;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>WithSettings, on the real orchestrator.</summary>
public sealed class SeedTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("seed-").FullName;
    private readonly int _port = FreePorts.TakeRow(2);
    private readonly CancellationTokenSource _limit = new(2 * Patience);

    public void Dispose()
    {
        _limit.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("{ \"Limit\": ")]
    public async Task A_missing_or_malformed_file_fails_the_start(string? json)
    {
        await using DistributedApplication application = await BuildAsync(json);

        DistributedApplicationException e = await Assert.ThrowsAsync<DistributedApplicationException>(() => application.StartAsync(_limit.Token));

        Assert.StartsWith("WithSettings cannot read base.json: ", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_healthy_cluster_has_its_settings_and_a_later_start_keeps_edits()
    {
        await RunAsync("""{ "Deleted": 1, "Dropped": 1, "Edited": 1, "Local": 1, "Untouched": 1 }""", "Deleted=1 Dropped=1 Edited=1 Local=env Untouched=1");
        await RunAsync("""{ "Added": 2, "Deleted": 2, "Edited": 2, "Local": 2, "Untouched": 2 }""", "Added=2 Edited=mine Local=env Untouched=2");

        async Task RunAsync(string json, string expected)
        {
            await using DistributedApplication application = await BuildAsync(json);
            await application.StartAsync(_limit.Token);
            await application.ResourceNotifications.WaitForResourceHealthyAsync("etcd", _limit.Token);
            await using var client = new EtcdClient($"http://localhost:{_port}");

            IReadOnlyDictionary<string, string?> settings = await new EtcdSettingsStore(client, "config/").ExportAsync(_limit.Token);

            Assert.Equal(expected.Split(' '), settings.Select(static s => $"{s.Key}={s.Value}").Order(StringComparer.Ordinal));
            await client.Kv.CommitAsync(new EtcdTxn().Then(EtcdOp.Put("config/Edited", "mine"), EtcdOp.Delete("config/Deleted")), null, _limit.Token);
            await application.StopAsync(_limit.Token);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_later_file_replaces_a_list_and_warnings_reach_the_log()
    {
        await using DistributedApplication application = await BuildAsync("""{ "Local": ["a", "b"], "Nothing": null }""");
        await application.StartAsync(_limit.Token);
        ResourceEvent healthy = await application.ResourceNotifications.WaitForResourceHealthyAsync("etcd", _limit.Token);
        await using var client = new EtcdClient($"http://localhost:{_port}");

        Assert.Equal(["LOCAL"], (await new EtcdSettingsStore(client, "config/").ExportAsync(_limit.Token)).Keys);
        await application.Services.GetRequiredService<ResourceLoggerService>().WatchAsync(healthy.Resource)
            .FirstAsync(static lines => lines.Any(static l => l.Content.Contains("Nothing is null", StringComparison.Ordinal)), _limit.Token);
        await application.StopAsync(_limit.Token);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_seed_that_is_refused_keeps_the_cluster_unhealthy_and_says_why()
    {
        await using DistributedApplication application = await BuildAsync($$"""{ "Huge": "{{new string('x', 1_800_000)}}" }""");
        await application.StartAsync(_limit.Token);

        ResourceEvent refused = await application.ResourceNotifications.WaitForResourceAsync(
            "etcd",
            static e => e.Snapshot.HealthReports.Any(static r => $"{r.Description}".StartsWith("Cannot seed 'config/'", StringComparison.Ordinal)),
            _limit.Token);

        Assert.Equal("Unhealthy", $"{refused.Snapshot.HealthStatus}");
        await application.StopAsync(_limit.Token);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_parameter_is_sealed_once_and_only_its_service_gets_the_private_key()
    {
        Assert.Equal((1, 1, 2), (await RunAsync("hunter2"), await RunAsync("hunter2"), await RunAsync("hunter3")));

        async Task<long> RunAsync(string secret)
        {
            IDistributedApplicationTestingBuilder builder = RunningClusters.CreateBuilder();
            IResourceBuilder<EtcdClusterResource> etcd = builder.AddEtcd("etcd", _port).WithDataDirectory(_directory).WithBrowser();
            builder.AddExecutable("orders", "dotnet", _directory, "--list-runtimes")
                .WithSealedSettings(etcd, "config/Orders", ("Db", builder.AddParameter("db", secret, secret: true)));
            await using DistributedApplication application = await builder.BuildAsync(_limit.Token);
            await application.StartAsync(_limit.Token);
            await application.ResourceNotifications.WaitForResourceHealthyAsync("etcd", _limit.Token);
            await using var client = new EtcdClient($"http://localhost:{_port}");
            EtcdKeyValue stored = (await client.Kv.GetAsync("config/Orders/Db", null, _limit.Token))!;

            using var settings = new ConfigurationManager();
            string? key = (await VariablesOfAsync("orders"))["Aspire__Etcd__Configuration__PrivateKey"];
            settings.AddEtcd(source => (source.AddPrefix("config/Orders").ConnectionString, source.PrivateKey) = ($"http://localhost:{_port}", key));
            Assert.Equal(secret, settings["Db"]);
            Dictionary<string, string?> browser = await VariablesOfAsync("etcd-browser");
            Assert.True(EtcdSealingKey.Parse(browser["ETCD_BROWSER_PUBLIC_KEY_orders"]!).IsKeyOf($"{stored.Value}"));
            Assert.DoesNotContain(key, browser.Values.Concat((await VariablesOfAsync("etcd-0")).Values));
            await application.StopAsync(_limit.Token);
            return stored.Version;

            async Task<Dictionary<string, string?>> VariablesOfAsync(string resource) =>
                (await application.ResourceNotifications.WaitForResourceAsync(resource, static e => !e.Snapshot.EnvironmentVariables.IsEmpty, _limit.Token))
                .Snapshot.EnvironmentVariables.ToDictionary(static variable => variable.Name, static variable => variable.Value);
        }
    }

    private async Task<DistributedApplication> BuildAsync(string? json)
    {
        (string first, string second) = (Path.Combine(_directory, "base.json"), Path.Combine(_directory, "local.env"));
        if (json is not null)
            await File.WriteAllTextAsync(first, json, _limit.Token);

        await File.WriteAllTextAsync(second, "LOCAL=env\n", _limit.Token);
        IDistributedApplicationTestingBuilder builder = RunningClusters.CreateBuilder();
        builder.AddEtcd("etcd", _port).WithDataDirectory(Path.Combine(_directory, "data")).WithSettings(first).WithSettings(second, "config");
        return await builder.BuildAsync(_limit.Token);
    }
}
