using System.Reflection;
using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Configuration;
using Medallion.Threading;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.FeatureManagement;
using Xunit.Sdk;

namespace Etcd.Testing.Tests.Services;

/// <summary>
/// Goal: every sample of every package's README works for a service with only the recommended grants. Method: each block is compiled from the
/// README and run. Its application then starts and uses what the block has registered. Background work reports a denial only in the log, so a
/// warning fails the sample too.
/// </summary>
public sealed partial class ReadmeSampleTests(ServiceUser etcd) : IClassFixture<ServiceUser>
{
    // These never run as a service.
    private static readonly (string Code, string Reason)[] NoClientCode =
    [
        ("EtcdTestServer", "test code with a server of its own"),
        ("builder.AddEtcd(\"etcd\")", "AppHost code"),
        ("builder.AddProject<", "AppHost code"),
        ("DistributedApplicationTestingBuilder", "a test of an AppHost"),
    ];

    private static readonly ReadmeSample[] ClientCode =
        [.. ReadmeSamples.All.Where(static sample => !NoClientCode.Any(other => sample.Code.Contains(other.Code, StringComparison.Ordinal)))];

    private static readonly Lazy<Dictionary<string, Type>> Compiled = new(static () => ReadmeSamples.Compile(ClientCode));

    public static TheoryData<string> Samples => [.. ClientCode.Select(static sample => sample.Id)];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Samples))]
    [Trait("Category", "CI")]
    public Task A_sample_runs_with_the_recommended_grants(string id) => RunAsync(Compiled.Value[id]);

    /// <summary>Background work only logs a denial, which fails <see cref="AssertNoWarnings"/>.</summary>
    [Theory]
    [InlineData("""await locks.AcquireAsync("report");""", typeof(EtcdAuthException))]
    [InlineData("""builder.Services.AddEtcdLeaderElection("elections/report");""", typeof(TrueException))]
    [InlineData("""builder.Services.AddEtcdServiceRegistration("stock");""", typeof(TrueException))]
    [InlineData("""builder.Configuration.AddEtcd("http://localhost:2379", "config/", optional: true);""", typeof(EtcdConfigurationException))]
    [Trait("Category", "CI")]
    public async Task A_sample_that_needs_more_fails(string code, Type failure)
    {
        Type sample = ReadmeSamples.Compile([new("README.md", 1, code)]).Values.Single();

        Exception error = await Assert.ThrowsAsync(failure, () => RunAsync(sample));

        Assert.Contains("permission", error.Message, StringComparison.OrdinalIgnoreCase);
    }

    private static string[] WarningsOf(WebApplication app) =>
    [
        .. from record in app.Services.GetFakeLogCollector().GetSnapshot()
           // Data Protection always warns of keys that are not encrypted.
           where record.Level >= LogLevel.Warning && record.Id.Name != "NoXMLEncryptorConfiguredKeyMayBePersistedToStorageInUnencryptedForm"
           select $"{record.Message} {record.Exception?.Message}",
    ];

    private static async Task UntilOrWarningAsync(WebApplication app, Func<Task<bool>> holds)
    {
        await UntilAsync(async () => WarningsOf(app).Length != 0 || await holds());
        AssertNoWarnings(app);
    }

    private static void AssertNoWarnings(WebApplication app) => Assert.True(WarningsOf(app) is [], string.Join('\n', WarningsOf(app)));

    private async Task RunAsync(Type type)
    {
        await etcd.Server.ResetAsync(Cancel);
        await etcd.Root.Kv.PutAsync("config/Orders/Paint/Color", "red", null, Cancel);
        await etcd.Root.Kv.PutAsync("orders/settings.json", "{}", null, Cancel);
        await using WebApplication running = await StartServiceAsync();
        IEtcdClient client = running.Services.GetRequiredService<IEtcdClient>();
        await using EtcdSession session = await client.Leases.CreateSessionAsync(Patience, Cancel);
        await using EtcdCache cache = await EtcdCache.StartAsync(client, EtcdRange.Prefix("orders/"), Cancel);
        var sample = (SampleSurroundings)Activator.CreateInstance(type)!;
        (sample.Running, sample.builder, sample.session, sample.cache) = (running.Services, CreateBuilder(), session, cache);

        var run = Task.Run(sample.RunSampleAsync, Cancel);
        // Samples that watch need changes.
        await UntilAsync(async () =>
        {
            await etcd.Root.Kv.PutAsync("orders/web/color", "blue", null, Cancel);
            await new EtcdEndpointManager(etcd.Root, "services/orders").AddAsync("running", new(running.Urls.Single()), default, Cancel);
            return run.IsCompleted;
        });
        await run;

        await using WebApplication app = sample.app;
        await app.StartAsync(Cancel);
        try
        {
            await UseAsync(app, sample.builder.Services);
            await UseDeclaredAsync(type, app, session);
        }
        finally
        {
            await app.StopAsync(Cancel);
            File.Delete(sample.TemporaryFile);
        }

        AssertNoWarnings(app);
        AssertNoWarnings(running);
        await running.StopAsync(Cancel);
    }

    private async Task UseAsync(WebApplication app, IServiceCollection registered)
    {
        foreach (IEtcdClient client in All<IEtcdClient>())
            await client.Kv.PutAsync("orders/1", "new", null, Cancel);
        foreach (IEtcdLeaderElection election in All<IEtcdLeaderElection>())
            await UntilOrWarningAsync(app, () => Task.FromResult(election.IsLeader));
        foreach (IEtcdSchedule schedule in All<IEtcdSchedule>())
            await UntilOrWarningAsync(app, async () => await schedule.GetStatusAsync(Cancel) is not null);
        foreach (IEtcdPartitions partitions in All<IEtcdPartitions>())
            await UntilOrWarningAsync(app, async () => await partitions.GetStatusAsync(Cancel) is not null);
        foreach (IDistributedLockProvider locks in All<IDistributedLockProvider>())
            await (await locks.AcquireLockAsync("report", null, Cancel)).DisposeAsync();
        foreach (IDataProtectionProvider protection in All<IDataProtectionProvider>())
            protection.CreateProtector("cookies").Protect("text");
        foreach (EtcdConfigurationProvider settings in ((IConfigurationRoot)app.Configuration).GetEtcdProviders())
            await UntilOrWarningAsync(app, () => Task.FromResult(settings.Status.State == EtcdConfigurationState.Current));
        foreach (HealthCheckService health in All<HealthCheckService>())
            await UntilOrWarningAsync(app, async () => (await health.CheckHealthAsync(Cancel)).Status == HealthStatus.Healthy);
        if (registered.Any(static service => service.ServiceType.Name == "ServiceRegistration"))
            await UntilOrWarningAsync(app, async () => await etcd.Root.Kv.CountAsync(EtcdRange.Prefix("services/"), null, Cancel) > 1);

        using HttpClient? orders = app.Services.GetService<IHttpClientFactory>()?.CreateClient("orders");
        if (orders?.BaseAddress is not null)
            await orders.GetStringAsync(orders.BaseAddress, Cancel);
        using var http = new HttpClient();
        foreach (RouteEndpoint route in ((IEndpointRouteBuilder)app).DataSources.SelectMany(static source => source.Endpoints).OfType<RouteEndpoint>())
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri(app.Urls.Single() + route.RoutePattern.RawText), Cancel);
            Assert.True(response.IsSuccessStatusCode, string.Join('\n', WarningsOf(app)));
        }

        IEnumerable<T> All<T>()
            where T : notnull =>
            registered.Where(static service => service.ServiceType == typeof(T)).Select(service => app.Services.GetRequiredKeyedService<T>(service.ServiceKey));
    }

    // A declaration of another kind fails the cast, and needs its own way to run.
    private static async Task UseDeclaredAsync(Type sample, WebApplication app, EtcdSession session)
    {
        foreach (Type type in sample.GetNestedTypes(BindingFlags.Public | BindingFlags.NonPublic).Where(static type => type.Name[0] != '<'))
        {
            await using EtcdLeadership leadership = await new EtcdElection(session, "elections/Orders/sample").CampaignAsync("me", Cancel);
            await ((ILeaderService)ActivatorUtilities.CreateInstance(app.Services, type)).RunAsync(leadership, Cancel);
        }
    }

    private async Task<WebApplication> StartServiceAsync()
    {
        WebApplicationBuilder builder = CreateBuilder();
        builder.AddEtcdClient("etcd");
        builder.AddEtcdConfiguration("etcd", static settings => settings.UseLayers = true);
        builder.Services.AddEtcdDistributedLock(prefix: "[service]/").AddFeatureManagement();
        WebApplication app = builder.Build();
        app.MapGet("/", static () => "Orders");
        await app.StartAsync(Cancel);
        app.Configuration["Address"] = app.Urls.Single();
        return app;
    }

    private WebApplicationBuilder CreateBuilder()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { ApplicationName = ServiceUser.Service, EnvironmentName = "Production" });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore().AddFakeLogging();
        foreach (string name in (string[])["etcd", "orders", "stock", "secrets"])
            builder.Configuration[$"ConnectionStrings:{name}"] = etcd.ConnectionString;
        return builder;
    }
}
