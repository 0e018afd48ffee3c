using System.Text.RegularExpressions;
using Aspire.Hosting.Testing;
using Etcd.AppHost.Tests.Clusters;
using Etcd.Client;
using Etcd.Protocol.Errors;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Etcd.AppHost.Tests.Services;

/// <summary>Goal: the examples of docs/auth.md#a-user-for-each-service work. Method: they run against real members that enforce their users' permissions.</summary>
public sealed partial class ServicesPageTests : IDisposable
{
    private const string Page = "docs/auth.md";

    private readonly CancellationTokenSource _limit = new(2 * Patience);
    private readonly string _directory = Directory.CreateTempSubdirectory("services-").FullName;

    private CancellationToken Cancel => _limit.Token;

    [GeneratedRegex(@"^(ETCD_\w+)=(\S+)", RegexOptions.Multiline)]
    private static partial Regex Variables { get; }

    public void Dispose()
    {
        _limit.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public void Every_code_block_is_an_example_that_is_run() =>
        ReadmeExamples.AssertCompiled(Page, "tests/Etcd.AppHost.Tests/Services/ServicesPageExamples.cs", 3);

    [Fact]
    [Trait("Category", "CI")]
    public async Task One_call_lets_a_service_use_settings_status_discovery_and_locks_and_nothing_else()
    {
        IDistributedApplicationTestingBuilder builder = RunningClusters.CreateBuilder().UseTemporaryEtcd();
        builder.Configuration["Parameters:etcd-password"] = "secret";
        ServicesPageExamples.AppHost(builder);
        builder.CreateResourceBuilder<EtcdClusterResource>("etcd").WithMemberArgs("--bcrypt-cost=4");
        builder.CreateResourceBuilder<ProjectResource>("orders").WithEnvironment("DOTNET_ENVIRONMENT", "Testing").WithHttpEndpoint(isProxied: false);
        // Only its environment matters, so the machine needs no Python.
        builder.CreateResourceBuilder<ExecutableResource>("report").WithCommand("dotnet");
        await using DistributedApplication application = await builder.BuildAsync(Cancel);
        await application.StartAsync(Cancel);
        await application.ResourceNotifications.WaitForResourceHealthyAsync("etcd", Cancel);
        await using var root = new EtcdClient((await application.GetConnectionStringAsync("etcd", Cancel))!);

        // The real process gets past its layers, whose names the AppHost had to predict.
        await UntilKeysAsync(root, "config-status/Orders/", 1);
        await UntilKeysAsync(root, "services/orders/", 1);

        foreach (string layer in new[] { "common", "Testing", "Orders" })
            await root.Kv.PutAsync($"config/{layer}/{layer}", layer, null, Cancel);

        await using WebApplication service = await StartServiceAsync(await ConnectionOfAsync(application, "orders"));
        Assert.All(["common", "Testing", "Orders"], layer => Assert.Equal(layer, service.Configuration[layer]));
        await UntilKeysAsync(root, "config-status/Orders/", 2);
        await UntilKeysAsync(root, "services/orders/", 2);
        await UntilKeysAsync(root, "elections/Orders/reports/", 1);
        IEtcdLocks locks = service.Services.GetRequiredService<IEtcdLocks>();
        await (await locks.AcquireAsync("[service]/b", Cancel)).DisposeAsync();
        await (await locks.AcquireWriteAsync("[service]/b", Cancel)).DisposeAsync();
        await (await locks.AcquireSemaphoreAsync("[service]/b", 2, Cancel)).DisposeAsync();
        IEtcdClient orders = service.Services.GetRequiredService<IEtcdClient>();
        await orders.Kv.PutAsync("orders/1", "new", null, Cancel);
        Assert.Null(await orders.Kv.GetAsync("services/payments/1", null, Cancel));
        await RequireDeniedAsync(orders, read: ["config/Payments/a", "reports/1"], write: ["config/Orders/a", "services/payments/1", "locks/Payments/a"]);

        await using var report = new EtcdClient(await ConnectionOfAsync(application, "report"));
        await report.Kv.PutAsync("reports/1", (await report.Kv.GetAsync("orders/1", null, Cancel))!.Value, null, Cancel);
        await RequireDeniedAsync(report, read: ["config/common/a"], write: ["orders/1", "locks/a"]);
        await service.StopAsync(Cancel);
        await application.StopAsync(Cancel);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task The_variables_for_managed_users_create_a_limited_user()
    {
        var variables = Variables.Matches(await File.ReadAllTextAsync(Path.Combine(Repository.Root, Page), Cancel))
            .ToDictionary(static m => m.Groups[1].Value, static m => m.Groups[2].Value);
        variables["ETCD_INITIAL_ROOT_PASSWORD"] = "secret";
        int port = FreePorts.TakeRow(2);
        (string url, string peer) = ($"http://127.0.0.1:{port}", $"http://127.0.0.1:{port + 1}");
        await using var member = CapturedProcess.Start(
            PackagedProgram.PathOf(PackagedProgram.Server, null),
            ["--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer, "--bcrypt-cost=4"],
            variables,
            folder: _directory);
        await member.WaitForLineAsync("ready to serve client requests", Cancel);
        await using var orders = new EtcdClient($"Endpoints={url};Username=orders;Password=PASSWORD");

        await orders.Kv.PutAsync("orders/1", "new", null, Cancel);
        Assert.Null(await orders.Kv.GetAsync("config/Production/a", null, Cancel));
        await RequireDeniedAsync(orders, read: ["other"], write: ["config/a"]);
    }

    private async Task<WebApplication> StartServiceAsync(string connectionString)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions
        {
            ApplicationName = "Orders",
            EnvironmentName = "Testing",
            Args = ["--urls", "http://127.0.0.1:0", "--ConnectionStrings:etcd", connectionString, "--Aspire:Etcd:Configuration:LoadTimeout=0:1:0"],
        });
        builder.Logging.ClearProviders();
        ServicesPageExamples.Service(builder);
        WebApplication service = builder.Build();
        await service.StartAsync(Cancel);
        return service;
    }

    private async Task<string> ConnectionOfAsync(DistributedApplication application, string resource)
    {
        const string Name = "ConnectionStrings__etcd";
        ResourceEvent started = await application.ResourceNotifications.WaitForResourceAsync(
            resource, static e => e.Snapshot.EnvironmentVariables.Any(static v => v is { Name: Name, Value.Length: > 0 }), Cancel);
        return started.Snapshot.EnvironmentVariables.First(static v => v.Name == Name).Value!;
    }

    private Task UntilKeysAsync(EtcdClient client, string prefix, int count) =>
        UntilAsync(async () => await client.Kv.CountAsync(EtcdRange.Prefix(prefix), null, Cancel) >= count, $"{count} keys in {prefix}");

    private async Task RequireDeniedAsync(IEtcdClient client, string[] read, string[] write)
    {
        IEnumerable<Func<Task>> calls =
        [
            .. read.Select<string, Func<Task>>(key => async () => await client.Kv.GetAsync(key, null, Cancel)),
            .. write.Select<string, Func<Task>>(key => async () => await client.Kv.PutAsync(key, "", null, Cancel)),
        ];
        foreach (Func<Task> call in calls)
            Assert.Equal(EtcdErrorId.PermissionDenied, (await Assert.ThrowsAnyAsync<EtcdException>(call)).ErrorId);
    }
}
