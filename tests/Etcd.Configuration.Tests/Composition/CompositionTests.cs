using Etcd.Client;
using Etcd.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;
using ShopOptions = Etcd.Configuration.Tests.Validation.ValidationTests.ShopOptions;

namespace Etcd.Configuration.Tests.Composition;

/// <summary>Goal: however an application puts its configuration together, a feature works or says that it cannot.</summary>
public sealed class CompositionTests(ConfigurationServerFixture etcd) : ApplicationSuite(etcd)
{
    private readonly string _folder = Directory.CreateTempSubdirectory("etcd-composition-").FullName;

    private string GoodFile => Path.Combine(_folder, "settings.json");

    private EtcdSettingsStore Store => new(Client, Prefix);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_plain_provider_adds_no_service()
    {
        await PutAsync("Color", "blue");
        WebApplicationBuilder builder = NewBuilder();
        builder.Configuration.AddEtcd(source => (source.AddPrefix(Prefix).ConnectionString, source.LastKnownGoodFile) = (Url, GoodFile));
        await StartAsync(builder);

        Assert.DoesNotContain(builder.Services, static r => r.ServiceType.Assembly == typeof(EtcdConfigurationSource).Assembly
            || (r.ImplementationType ?? r.ImplementationFactory?.Method.DeclaringType)?.Assembly == typeof(EtcdConfigurationSource).Assembly);
    }

    [Fact]
    public async Task A_value_that_the_application_sets_stays_in_memory_until_the_next_load()
    {
        await PutAsync("Color", "blue");
        WebApplicationBuilder builder = NewBuilder();
        builder.AddEtcdConfiguration("etcd", null, Connect);
        (builder.Configuration["ConnectionStrings:Db"], builder.Configuration["Color"]) = ("Password=hunter2", "hunter2");
        WebApplication app = await StartAsync(builder);

        Assert.Equal(("hunter2", 1), (app.Configuration["Color"], StatusOf(app).Count));
        Assert.DoesNotMatch("hunter2|ConnectionStrings", await File.ReadAllTextAsync(GoodFile, Token));
        Assert.Null(await ChangeAsync(app, ("Size", "1")));
        Assert.Equal(("blue", "Password=hunter2"), (app.Configuration["Color"], app.Configuration.GetConnectionString("Db")));
        Assert.DoesNotMatch("hunter2|ConnectionStrings", await File.ReadAllTextAsync(GoodFile, Token));
    }

    [Fact]
    public async Task A_value_that_the_application_sets_is_the_one_that_is_validated_and_its_key_is_unknown()
    {
        await PutAsync("Shop/Limit", "0");
        WebApplicationBuilder builder = NewBuilder();
        builder.AddEtcdConfiguration("etcd", null, Connect);
        builder.Services.AddOptions<ShopOptions>().BindConfiguration("Shop").ValidateDataAnnotations();
        builder.Configuration["Shop:Limit"] = "5";
        WebApplication app = await StartAsync(builder);

        Assert.Equal((5, null), (app.Services.GetRequiredService<IOptions<ShopOptions>>().Value.Limit, StatusOf(app).Problem));
        await UntilAsync(async () => await Store.GetEffectsAsync([Prefix + "Shop/Limit"], Token) is [{ Detail: "the application also sets it in code" }]);
        Assert.False(await app.Configuration.GetEtcdProviders().Single().ReloadAsync(Token));
        Assert.StartsWith($"The change to '{Prefix}Shop/Limit'", await ChangeAsync(app, ("Color", "red")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_provider_that_is_built_again_still_finds_the_good_file()
    {
        await PutAsync("Shop/Limit", "5");
        await ProviderOf(Build(Connect)).DisposeAsync();
        await Client.Kv.CompactAsync(await PutAsync("Shop/Limit", "500"), cancellationToken: Token);
        WebApplicationBuilder builder = NewBuilder();
        builder.AddEtcdSource(Connect);
        ((IConfigurationBuilder)builder.Configuration).Sources.RemoveAt(0);
        builder.Configuration["urls"] = "http://127.0.0.1:0";
        builder.Services.AddOptions<ShopOptions>().BindConfiguration("Shop").ValidateDataAnnotations();

        Assert.Equal("5", (await StartAsync(builder)).Configuration["Shop:Limit"]);
    }

    [Fact]
    public async Task Options_with_a_name_from_run_time_may_lose_their_settings()
    {
        await PutAsync("Tenants/acme", "1");
        WebApplication app = Build(static b => b.Services.ConfigureOptions<Tenants>());
        _ = app.Services.GetRequiredService<IOptionsMonitor<List<string>>>().Get("acme");

        await Client.Kv.DeleteAsync(Prefix + "Tenants/acme", Token);

        Assert.Null(await ChangeAsync(app, ("Color", "red")));
    }

    [Fact]
    public async Task Validation_reports_and_the_file_work_within_a_source_that_wraps_the_provider()
    {
        await PutTogetherAsync(("Shop/Limit", "5"), ("Pool", "1"));
        WebApplication app = await StartWrappedAsync();
        IOptionsMonitor<ShopOptions> shop = app.Services.GetRequiredService<IOptionsMonitor<ShopOptions>>();
        Assert.Equal(5, shop.CurrentValue.Limit);

        await PutAsync("Shop/Limit", "500");
        await UntilAsync(async () => (await HealthOfAsync(app)).Description?.Contains("between 1 and 100", StringComparison.Ordinal) == true);
        await PutTogetherAsync(("Shop/Limit", "6"), ("Pool", "2"));

        await UntilAsync(async () => (await Store.GetEffectsAsync([Prefix + "Pool", Prefix + "Shop/Limit"], Token)).Select(static e => e.Effect)
            .SequenceEqual([EtcdSettingEffect.NeedsRestart, EtcdSettingEffect.Reloaded]));
        Assert.Contains("\"Shop:Limit\":\"6\"", await File.ReadAllTextAsync(GoodFile, Token), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_configuration_that_was_built_to_read_a_value_neither_reports_nor_saves()
    {
        await PutTogetherAsync(("Shop/Limit", "5"), ("Shop/Name", "old"));
        IConfigurationRoot? early = null;
        using IHost host = new HostBuilder()
            .AddEtcdConfiguration("etcd", null, Connect)
            .ConfigureAppConfiguration(c => _ = (early = c.Build())["Shop:Name"])
            .ConfigureServices(static s => s.AddOptions<ShopOptions>().BindConfiguration("Shop").ValidateDataAnnotations())
            .Build();
        Keep(ProviderOf(early!));
        EtcdConfigurationProvider provider = Keep(host.Services.GetRequiredService<IConfiguration>().GetEtcdProviders().Single());
        await host.StartAsync(Token);
        _ = host.Services.GetRequiredService<IOptionsMonitor<ShopOptions>>().CurrentValue;
        await UntilAsync(async () => await Store.GetInstancesAsync(Token) is [{ Rollout.Provider: var id }] && id == provider.Components.Reporter!.ProviderId);

        Assert.Null(await RollOutAsync("Shop:Limit", "6"));
        Assert.Contains("still has its old value", await RollOutAsync("Shop:Name", "new"), StringComparison.Ordinal);
        await PutAsync("Shop/Limit", "500");
        Assert.Equal((true, false), (await ProviderOf(early!).ReloadAsync(Token), await provider.ReloadAsync(Token)));
        Assert.Contains("\"Shop:Limit\":\"6\"", await File.ReadAllTextAsync(GoodFile, Token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_denied_report_and_a_file_that_cannot_be_written_degrade_the_health_check()
    {
        EtcdTestServer server = Keep(await EtcdTestServer.StartAsync(new() { RootPassword = "secret" }, Token));
        string user = await server.AddUserAsync("orders", "hunter2", EtcdRange.Prefix(Prefix), cancellationToken: Token);
        Directory.CreateDirectory(GoodFile);
        WebApplication app = Build(
            static b => b.Services.AddHealthChecks().AddEtcdConfiguration(failureStatus: HealthStatus.Unhealthy),
            source => (source.ConnectionString, source.ReportAs, source.LastKnownGoodFile) = (user, "shop", GoodFile));

        await UntilAsync(async () => (await HealthOfAsync(app)).Description?.Contains("cannot be reported", StringComparison.Ordinal) == true);

        HealthReportEntry health = await HealthOfAsync(app);
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Matches("settings.json' cannot be written.*the user 'orders'", health.Description);
        Directory.Delete(GoodFile);
        await app.Configuration.GetEtcdProviders().Single().ReloadAsync(Token);
        Assert.DoesNotContain("settings.json", (await HealthOfAsync(app)).Description, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_listener_that_throws_degrades_the_health_check_until_a_change_succeeds()
    {
        WebApplication app = Build(static b => b.Services.AddHealthChecks().AddEtcdConfiguration());
        Record(app.Configuration, () => app.Configuration["Color"] == "red" ? throw new IOException() : 0);

        await ChangeAsync(app, ("Color", "red"));
        Assert.Contains("a change listener has thrown", (await HealthOfAsync(app)).Description, StringComparison.Ordinal);
        await ChangeAsync(app, ("Color", "blue"));
        Assert.Equal(HealthStatus.Healthy, (await HealthOfAsync(app)).Status);
    }

    [Fact]
    public async Task A_watch_that_is_refused_degrades_the_health_check()
    {
        EtcdTestServer server = Keep(await EtcdTestServer.StartAsync(new() { RootPassword = "secret" }, Token));
        string user = await server.AddUserAsync("orders", "hunter2", EtcdRange.Prefix(Prefix), cancellationToken: Token);
        EtcdClient root = Keep(server.CreateClient());
        WebApplication app = Build(static b => b.Services.AddHealthChecks().AddEtcdConfiguration(), source => source.ConnectionString = user);

        await root.Auth.RevokeRoleAsync("orders", "orders", cancellationToken: Token);
        await root.Kv.PutAsync(Prefix + "Color", "red", null, Token);

        await UntilAsync(async () => (await HealthOfAsync(app)).Description?.Contains("permission denied", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task An_unknown_name_that_fails_the_binding_is_rejected_by_running_and_starting_instances()
    {
        static void Bind(WebApplicationBuilder b) =>
            b.Services.AddOptions<ShopOptions>().BindConfiguration("Shop", static o => o.ErrorOnUnknownConfiguration = true);
        await PutAsync("Shop/Limit", "5");

        string? rejection = await ChangeAsync(Build(Bind), ("Shop/Limti", "6"), ("Shop/Name", "new"));

        Assert.StartsWith($"The change to '{Prefix}Shop/Limti' is not valid for ShopOptions", rejection, StringComparison.Ordinal);
        Assert.Equal(rejection, StatusOf(Build(Bind)).Problem?.Message);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_callback_that_reads_a_setting_rejects_it_only_if_it_works_with_the_earlier_value(bool isRepeatable)
    {
        int runs = 0;
        await PutAsync("Limit", "5");
        WebApplication app = Build(b => b.Services.Configure<List<int>>(list =>
        {
            list.Add(b.Configuration.GetValue<int>("Limit"));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(++runs, isRepeatable ? int.MaxValue : 1);
        }));
        _ = app.Services.GetRequiredService<IOptions<List<int>>>().Value;

        Assert.Equal((null, 1), (await ChangeAsync(app, ("Other", "1")), runs));
        Assert.Null(await ChangeAsync(app, ("Limit", "6")));
        Assert.Equal(isRepeatable, await ChangeAsync(app, ("Limit", "many")) is not null);
    }

    private static async Task<HealthReportEntry> HealthOfAsync(WebApplication app) =>
        (await app.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Token)).Entries.Values.Single();

    private void Connect(EtcdConfigurationSource source)
    {
        (source.ConnectionString, source.ReloadOnChange, source.LoadTimeout) = (Url, true, Patience);
        (source.Selections, source.ReportAs, source.LastKnownGoodFile) = ([EtcdKeySelection.Prefix(Prefix)], "shop", GoodFile);
    }

    private async Task<string?> RollOutAsync(string name, string value) => (await Store.RollOutAsync(
        await Store.PlanEditAsync(new Dictionary<string, string?> { [name] = value }, Token),
        "ann",
        null,
        new() { Bake = TimeSpan.Zero, CheckTimeout = Patience, Patience = Patience },
        Token)).AbortReason;

    private WebApplicationBuilder NewBuilder()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--hostBuilder:reloadConfigOnChange=false", "--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders().AddProvider(new FakeLoggerProvider(Log));
        return builder;
    }

    private async Task<WebApplication> StartAsync(WebApplicationBuilder builder)
    {
        foreach (EtcdConfigurationProvider provider in builder.Configuration.GetEtcdProviders())
            Keep(provider);
        WebApplication app = Keep(builder.Build());
        await app.StartAsync(Token);
        return app;
    }

    private Task<WebApplication> StartWrappedAsync()
    {
        WebApplicationBuilder builder = NewBuilder();
        builder.AddEtcdConfiguration("etcd", null, Connect);
        builder.Services.AddOptions<ShopOptions>().BindConfiguration("Shop").ValidateDataAnnotations();
        _ = builder.Configuration["Pool"];

        IConfigurationBuilder configuration = builder.Configuration;
        var wrapper = new Wrapper([.. configuration.Sources]);
        configuration.Sources.Clear();
        configuration.Add(wrapper);
        return StartAsync(builder);
    }

    private sealed class Tenants(IConfiguration configuration) : IConfigureNamedOptions<List<string>>
    {
        public void Configure(List<string> options) => Configure("", options);

        public void Configure(string? name, List<string> options) => options.Add(configuration[$"Tenants:{name}"] ?? throw new KeyNotFoundException());
    }

    /// <summary>Takes over the earlier sources, as a placeholder resolver does.</summary>
    private sealed class Wrapper(IConfigurationSource[] sources) : IConfigurationSource, IConfigurationProvider, IDisposable
    {
        private IConfigurationRoot _inner = null!;

        public IConfigurationProvider Build(IConfigurationBuilder builder)
        {
            var inner = new ConfigurationBuilder();
            Array.ForEach(sources, source => inner.Add(source));
            _inner = inner.Build();
            return this;
        }

        public bool TryGet(string key, out string? value) => (value = _inner[key]) is not null;

        public void Set(string key, string? value) => _inner[key] = value;

        public IChangeToken GetReloadToken() => _inner.GetReloadToken();

        public void Load()
        {
        }

        public IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath) =>
            (parentPath is null ? _inner : (IConfiguration)_inner.GetSection(parentPath)).GetChildren().Select(static child => child.Key).Concat(earlierKeys);

        public void Dispose() => ((IDisposable)_inner).Dispose();
    }
}
