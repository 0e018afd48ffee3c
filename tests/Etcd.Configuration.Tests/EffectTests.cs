using System.Text.Json;
using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Management;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reporting;
using Etcd.Configuration.Validation;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.FeatureManagement;

namespace Etcd.Configuration.Tests;

/// <summary>Goal: for each way in which an application reads a setting, the store says what a change does.</summary>
public sealed class EffectTests(ConfigurationServerFixture etcd) : ApplicationSuite(etcd)
{
    private const string InEffect = "in effect";
    private const string Kept = "waiting for a restart (IOptions<Shop>)";
    private const string AtStartup = "waiting for a restart (read only at startup)";
    private const string NotAgain = "unknown (not read since the change)";
    private const string Misspelt = "not read (did you mean Shop:Limit?)";

    private EtcdSettingsStore Store => new(Client, Prefix);

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task IOptions_waits_for_a_restart_until_its_value_is_back(bool validates, bool hasMonitor)
    {
        await PutTogetherAsync(("Shop/Limit", "1"), ("Shop/Hosts/0", "a"), ("Shop/Quotas/ann", "1"));
        WebApplication app = await StartAsync(b => _ = validates ? b.Services.ValidateEtcdConfiguration() : null);
        _ = app.Services.GetRequiredService<IOptions<Shop>>().Value;
        _ = hasMonitor ? MonitorOf(app).CurrentValue : null;

        EtcdRollout rollout = await ExpectAsync(
            ("Shop:Limit", "2", Kept), ("Shop:Hosts:1", "b", Kept), ("Shop:Quotas:anne", "1", Kept), ("Shop:Quotas:ann", null, Kept),
            ("Shop:Outlet:Limit", "1", Kept), ("Shop:Limti", "1", Misspelt));
        Assert.Equal((0, 1, true), (rollout.Applied.Count, rollout.NeedsRestart.Count, rollout.IsComplete));

        Assert.Single((await ExpectAsync(("Shop:Limit", "1", InEffect))).Applied);
        Assert.Single((await Store.GetRolloutAsync(Token)).NeedsRestart);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [Trait("Category", "CI")]
    public async Task Tracking_does_not_displace_an_open_generic_validator(bool validates, bool usesHostBuilder)
    {
        await PutAsync("Shop/Limit", "1");
        IHost host = usesHostBuilder
            ? new HostBuilder().ConfigureAppConfiguration(c => c.AddEtcd(Select)).ConfigureServices(Register).ConfigureContainer<IServiceCollection>(Isolate).Build()
            : Build(static _ => { }, static source => source.ReportAs = "shop", b => Register(b.Services));
        Keep((IAsyncDisposable)host);
        await host.StartAsync(Token);
        _ = host.Services.GetRequiredService<IOptions<Shop>>().Value;
        IOptionsMonitor<Shop> monitor = host.Services.GetRequiredService<IOptionsMonitor<Shop>>();
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 1);

        Assert.Throws<OptionsValidationException>(() => monitor.Get("refused"));
        bool isKnown = validates || !usesHostBuilder || typeof(Options).Assembly.GetName().Version!.Major < 11;
        await ExpectAsync(("Shop:Limit", "2", isKnown ? Kept : "unknown (its options may not reload)"));

        // The providers of parallel tests observe every host of the process.
        static void Isolate(IServiceCollection services) => services.Remove(OptionsBinding.EndHook);

        void Select(EtcdConfigurationSource source)
        {
            (source.ConnectionString, source.ReloadOnChange, source.LoadTimeout, source.ReportAs) = (Url, true, Patience, "shop");
            source.AddPrefix(Prefix);
        }

        void Register(IServiceCollection services)
        {
            (validates ? services.ValidateEtcdConfiguration() : services.AddEtcdConfiguration()).AddOptions<Shop>().BindConfiguration("Shop");
            services.TryAddSingleton(typeof(IValidateOptions<>), typeof(RefusesByName<>));
        }
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Monitors_put_a_change_in_effect_with_one_report()
    {
        await PutTogetherAsync(("Shop/Limit", "1"), ("Shop/Hosts/0", "a"), ("Shop/Hosts/1", "b"));
        WebApplication app = await StartAsync();
        _ = MonitorOf(app).CurrentValue;
        await ExpectAsync(("Shop:Hosts:1", null, InEffect), ("Logging:LogLevel:Shop", "Debug", InEffect), ("AllowedHosts", "hush", InEffect), ("Shop:Limt", "hush", Misspelt));

        EtcdKeyValue before = await StoredReportAsync();
        await ExpectAsync(("Shop:Limit", "2", InEffect));
        await ExpectAsync(("Shop:Limit", "3", InEffect));

        Assert.Equal(before.Version + 2, (await StoredReportAsync()).Version);
        Assert.DoesNotContain("hush", before.Value.ToString());
    }

    [Fact]
    public async Task Snapshots_and_direct_reads_are_unknown_until_they_are_repeated()
    {
        await PutAsync("Shop/Limit", "1");
        WebApplication app = await StartAsync();
        Request();
        await ExpectAsync(("Shop:Limit", "2", NotAgain), ("Color", "red", NotAgain));

        Request();

        await UntilEffectAsync("Shop/Limit", InEffect);
        await UntilEffectAsync("Color", InEffect);

        void Request()
        {
            using IServiceScope scope = app.Services.CreateScope();
            _ = (scope.ServiceProvider.GetRequiredService<IOptionsSnapshot<Shop>>().Value, app.Configuration["Color"]);
        }
    }

    [Fact]
    public async Task Startup_code_waits_for_a_restart_even_beside_a_monitor()
    {
        await PutTogetherAsync(("Shop/Limit", "1"), ("Gone", "1"));
        WebApplication app = await StartAsync(static b =>
        {
            _ = (b.Configuration["Pool"], b.Configuration["Gone"], b.Configuration["Inherited"]);
            _ = (b.Configuration.GetSection("Shop").Get<Shop>(), b.Configuration.GetSection("Empty").Get<Shop>());
        });
        _ = MonitorOf(app).CurrentValue;

        await ExpectAsync(("Pool", "2", AtStartup), ("Gone", null, AtStartup), ("Shop:Limit", "2", AtStartup), ("Empty:Limit", "2", AtStartup), ("Inherited", "same", InEffect));
        _ = app.Configuration["Pool"];
        await UntilEffectAsync("Pool", "unknown (also read at startup, with another value)");
    }

    [Fact]
    public async Task A_method_that_reads_once_is_noticed_beside_a_busy_one()
    {
        await PutAsync("Color", "red");
        WebApplication app = await StartAsync();
        Busy();
        Once();

        await ExpectAsync(("Color", "blue", NotAgain));
        Busy();
        await UntilAsync(async () => await EffectAsync("Color") != NotAgain);
        Assert.Contains("Once", await EffectAsync("Color"), StringComparison.Ordinal);

        void Busy() => _ = Enumerable.Range(0, 2_000).Count(_ => app.Configuration["Color"] is null);
        void Once() => _ = app.Configuration["Color"] is null ? "" : app.Configuration["Color"];
    }

    [Fact]
    public async Task A_worker_that_polls_is_no_startup_code()
    {
        await PutAsync("Color", "red");
        await StartAsync(static b => b.Services.AddHostedService<Poller>());

        await PutAsync("Color", "blue");

        await UntilEffectAsync("Color", InEffect);
    }

    [Fact]
    public async Task Validation_and_enumeration_are_not_reads()
    {
        WebApplication app = await StartAsync(static b => b.Services.ValidateEtcdConfiguration("hook", static context =>
        {
            _ = context.Configuration["Hooked"];
            return default;
        }));
        await ExpectAsync(("Shop:Limit", "2", "not read"), ("Hooked", "1", "not read"), ("Kafka:Acks", "1", "not read"), ("Last", "1", "not read"));

        _ = app.Configuration.GetSection("Kafka").AsEnumerable().ToList();
        _ = (((IConfigurationRoot)app.Configuration).GetDebugView(), app.Configuration.AsEnumerable().ToList(), app.Configuration["Last"]);

        await UntilEffectAsync("Last", InEffect);
        Assert.Equal(("not read", "unknown (only enumerated)"), (await EffectAsync("Shop/Limit"), await EffectAsync("Kafka/Acks")));
    }

    [Fact]
    public async Task An_overridden_key_names_the_layer_or_source_and_leaves_the_instance_unaffected()
    {
        await PutAsync("own/Color", "red");
        await StartAsync(
            static b => b.Configuration.AddConfiguration(new ConfigurationBuilder().AddCommandLine(["--Size=1"]).Build()),
            source => source.Selections = [EtcdKeySelection.Prefix(Prefix + "common"), EtcdKeySelection.Prefix(Prefix + "own")]);

        await ExpectAsync(("common:Color", "blue", $"overridden by {Prefix}own/Color"), ("own:Size", "2", "overridden by CommandLineConfigurationProvider"));
        RolloutReport report = await OfferAsync(runs: false, ("common/Color", null), ("own/Size", "3"));

        Assert.True(report.IsUnaffected);
        Assert.Equal([EtcdSettingEffect.Overridden, EtcdSettingEffect.Overridden], report.Untried!.Values);
    }

    [Fact]
    public async Task A_canary_names_untried_keys_and_options_that_keep_an_aborted_value()
    {
        await PutAsync("Shop/Limit", "1");
        WebApplication app = await StartAsync(static b => _ = b.Configuration["Pool"]);
        _ = MonitorOf(app).CurrentValue;

        RolloutReport report = await OfferAsync(runs: true, ("Shop/Limit", "2"), ("Pool", "2"), ("Unused", "2"));
        Assert.False(report.IsUnaffected);
        Assert.Equal([$"[{Prefix}Pool, NeedsRestart]", $"[{Prefix}Unused, NotRead]"], report.Untried!.Select(static pair => pair.ToString()));
        Assert.Equal("unknown (a rollout's candidate is in use)", await EffectAsync("Shop/Limit"));

        _ = app.Services.GetRequiredService<IOptions<Shop>>().Value;
        await Client.Kv.DeleteAsync(RolloutKeys.Candidate(Prefix), null, Token);
        await UntilEffectAsync("Shop/Limit", Kept);
    }

    [Fact]
    public async Task A_failed_binding_does_not_claim_later_reads()
    {
        int attempts = 0;
        WebApplication app = await StartAsync(b => b.Services.Configure<List<int>>(_ => ArgumentOutOfRangeException.ThrowIfZero(attempts++)));
        IOptions<List<int>> options = app.Services.GetRequiredService<IOptions<List<int>>>();
        Assert.Throws<ArgumentOutOfRangeException>(() => options.Value);

        _ = (options.Value, app.Configuration["Color"]);

        await ExpectAsync(("Color", "red", NotAgain));
    }

    [Fact]
    public async Task A_document_is_judged_by_the_settings_that_changed()
    {
        await PutAsync("Shop", """{"Limit":1,"Unused":1}""");
        _ = MonitorOf(await StartAsync(null, source => source.Selections = [EtcdKeySelection.Prefix(Prefix, EtcdValueFormat.Json)])).CurrentValue;

        await ExpectAsync(("Shop", """{"Limt":2,"Unused":1}""", "Shop:Limt is " + Misspelt));
        await ExpectAsync(("Shop", """{"Limit":2,"Unused":1}""", InEffect));
    }

    [Theory]
    [InlineData("FeatureManagement:Beta")]
    [InlineData("feature_management:feature_flags:Beta:enabled")]
    [Trait("Category", "CI")]
    public async Task A_flag_is_in_effect_once_it_is_evaluated(string name)
    {
        await PutAsync(name.Replace(':', '/'), "false");
        IFeatureManager flags = (await StartAsync(static b => b.Services.AddFeatureManagement())).Services.GetRequiredService<IFeatureManager>();
        Assert.False(await flags.IsEnabledAsync("Beta"));
        await ExpectAsync((name, "true", NotAgain));

        Assert.True(await flags.IsEnabledAsync("Beta"));

        await UntilEffectAsync(name.Replace(':', '/'), InEffect);
    }

    [Theory]
    [InlineData("FeatureManagement__Beta=false")]
    [InlineData("FeatureManagement__Beta__enabled=false FeatureManagement__Beta__conditions__client_filters__0__name=AlwaysOn")]
    [InlineData("feature_management__feature_flags__Beta__enabled=false feature_management__feature_flags__Beta__conditions__requirement_type=All")]
    [Trait("Category", "CI")]
    public async Task Switching_a_flag_off_tries_its_filters_too(string file)
    {
        await PutTogetherAsync(("FeatureManagement/Beta/EnabledFor/0/Name", "AlwaysOn"), ("FeatureManagement/Beta/EnabledFor/0/Parameters/Value", "1"));
        WebApplication app = await StartAsync(static b => b.Services.AddFeatureManagement());
        IFeatureManager flags = app.Services.GetRequiredService<IFeatureManager>();
        Assert.True(await flags.IsEnabledAsync("Beta"));
        EtcdRolloutOptions options = new() { Bake = TimeSpan.Zero, RequiresAllKeysTried = true };

        Task<EtcdRolloutProgress> rollout = Store.RollOutAsync(await Suites.RolloutSuite.ImportOfAsync(Store, file), "ann", null, options, Token);
        await UntilAsync(async () => !await flags.IsEnabledAsync("Beta"));

        Assert.Null((await rollout).AbortReason);
    }

    // As under Native AOT without stack trace data, no cache is on the stack.
    [Fact]
    public async Task Options_of_an_unknown_caller_are_unknown_even_beside_a_monitor()
    {
        await PutTogetherAsync(("Shop/Limit", "1"), ("Shop/Hosts/0", "a"));
        WebApplication app = await StartAsync();
        _ = (app.Services.GetRequiredService<IOptionsFactory<Shop>>().Create(""), MonitorOf(app).CurrentValue);

        const string Unknown = "unknown (its options may not reload)";
        await ExpectAsync(("Shop:Limit", "2", Unknown), ("Shop:Hosts:1", "b", Unknown));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Beyond_the_bounds_effects_are_unknown()
    {
        WebApplication app = await StartAsync();
        await ExpectAsync([.. Enumerable.Range(100, 110).Select(static i => ($"Item{i}", (string?)"1", i < 200 ? "not read" : "unknown (the instance's report is full)"))]);

        for (int i = 0; i < 10_000; i++)
            _ = app.Configuration[$"Tenant{i}"];

        await ExpectAsync(("Tenant9999", "1", "unknown (the application reads too many names)"));
    }

    [Fact]
    public void Contents_share_unchanged_keys_and_forget_the_oldest_deletions()
    {
        KeyContents first = ContentsOf(1_100, "old", null), second = ContentsOf(1_100, "new", first);
        Assert.Same(first["1"], second["1"]);
        Assert.Equal((1, 0), (second.ChangedAt("0"), second.ChangedAt("1")));

        KeyContents last = ContentsOf(1, "new", ContentsOf(1_025, "new", second));
        Assert.Equal((true, 1_025, true), (last.OmitsDeletions, last.Keys.Count, Assert.Single(last["1024"]).IsDeleted));

        static KeyContents ContentsOf(int count, string firstValue, KeyContents? before)
        {
            EtcdEffectiveSetting[] all = [.. from i in Enumerable.Range(0, count) select SettingOf($"{i}", i == 0 ? firstValue : "")];
            return new(SettingsSnapshot.Empty() with { Stored = all, Winners = all.ToDictionary(static s => s.Name) }, 0, before);
        }

        static EtcdEffectiveSetting SettingOf(string name, string value) => new(name, value, "", new(name, value, 1, 1, 1));
    }

    [Fact]
    public async Task A_repeated_read_allocates_nothing()
    {
        await PutAsync("Color", "red");
        EtcdConfigurationProvider provider = ProviderOf(Follow(static source => source.ReportAs = "shop"));
        Read();

        long before = GC.GetAllocatedBytesForCurrentThread();
        Read();

        Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);
        await UntilEffectAsync("Color", InEffect);

        void Read() => _ = (provider.TryGet("Color", out _), provider.TryGet("Missing", out _));
    }

    private static IOptionsMonitor<Shop> MonitorOf(WebApplication app) => app.Services.GetRequiredService<IOptionsMonitor<Shop>>();

    private async Task<WebApplication> StartAsync(Action<WebApplicationBuilder>? configure = null, Action<EtcdConfigurationSource>? configureSource = null)
    {
        WebApplication app = Build(
            static b => b.Configuration.AddCommandLine(["--Inherited=same"]),
            source =>
            {
                source.ReportAs = "shop";
                configureSource?.Invoke(source);
            },
            b =>
            {
                b.Services.Configure<Shop>(b.Configuration.GetSection("Shop"));
                configure?.Invoke(b);
            });
        await app.StartAsync(Token);
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 1);
        return app;
    }

    private async Task<EtcdRollout> ExpectAsync(params (string Name, string? Value, string Effect)[] changes)
    {
        EtcdSettingsPlan plan = await Store.PlanEditAsync(changes.ToDictionary(static c => c.Name, static c => c.Value), Token);
        EtcdRollout rollout = await Store.WaitForPropagationAsync(await Store.ApplyAsync(plan, "ann", null, Token), Patience, Token);
        Assert.All(changes, change => Assert.Equal(change.Effect, rollout.Effects.Single(e => e.Key == Prefix + change.Name.Replace(':', '/')).Description));
        return rollout;
    }

    /// <summary>Offers a candidate without a driver, whose choice of canaries depends on the report.</summary>
    private async Task<RolloutReport> OfferAsync(bool runs, params (string Key, string? Value)[] values)
    {
        EtcdSession session = Keep(await Client.Leases.CreateSessionAsync(Patience, Token));
        EtcdInstanceReport instance = (await Store.GetInstancesAsync(Token))[0];
        FolderSnapshot now = await FolderSnapshot.ReadAsync(Client.Kv, Prefix, 0, Token);
        CandidateChange[] changes = [.. values.Select(v => new CandidateChange(Prefix + v.Key, v.Value, now.ModRevisionOf(Prefix + v.Key)))];
        EtcdOp[] puts =
        [
            .. from layer in instance.Layers
               let candidate = new Candidate("one", layer, [.. changes.Where(change => RolloutKeys.Covers(layer, change.Key))])
               {
                   Canaries = runs ? [instance.Rollout!.Provider] : [],
                   Interval = TimeSpan.FromSeconds(1),
                   Patience = Patience,
               }
               let json = JsonSerializer.Serialize(candidate, StoredJson.Stored.Candidate)
               select EtcdOp.Put(RolloutKeys.Candidate(layer), json, new EtcdPutOptions { Lease = session.LeaseId }),
        ];
        await Client.Kv.CommitAsync(new EtcdTxn().Then(puts), null, Token);
        await UntilAsync(async () => (instance = (await Store.GetInstancesAsync(Token))[0]).Rollout!.Id == "one");
        return instance.Rollout!;
    }

    private async Task<EtcdKeyValue> StoredReportAsync() => (await Client.Kv.GetAsync((await Store.GetInstancesAsync(Token))[0].Origin.Key, null, Token))!;

    private async Task<string> EffectAsync(string key) => Assert.Single(await Store.GetEffectsAsync([Prefix + key], Token)).Description;

    private Task UntilEffectAsync(string key, string effect) => UntilAsync(async () => await EffectAsync(key) == effect);

    /// <summary>It holds up the host's start until it has read.</summary>
    private sealed class Poller(IConfiguration configuration) : BackgroundService
    {
        private readonly TaskCompletionSource _hasRead = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override Task StartAsync(CancellationToken cancellationToken) => Task.WhenAll(base.StartAsync(cancellationToken), _hasRead.Task);

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            using var ticks = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
            while (configuration["Color"] is not null && await ticks.WaitForNextTickAsync(stoppingToken))
                _hasRead.TrySetResult();
        }
    }

    public sealed class RefusesByName<T> : IValidateOptions<T>
        where T : class
    {
        public ValidateOptionsResult Validate(string? name, T options) => name == "refused" ? ValidateOptionsResult.Fail(name) : ValidateOptionsResult.Success;
    }

    public sealed class Shop
    {
        public int Limit { get; set; }

        public IList<string> Hosts { get; } = [];

        public Dictionary<string, int> Quotas { get; } = [];

        public Shop? Outlet { get; set; }
    }
}
