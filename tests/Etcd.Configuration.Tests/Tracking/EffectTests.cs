using System.Text.Json;
using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Management;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Microsoft.FeatureManagement;

namespace Etcd.Configuration.Tests.Tracking;

/// <summary>Goal: for each way in which an application reads a setting, the store reports the facts about a change.</summary>
public sealed class EffectTests(ConfigurationServerFixture etcd) : ApplicationSuite(etcd)
{
    private const string InEffect = "in effect";
    private const string Kept = "IOptions<Shop> still has the old value";
    private const string Rebuilt = "IOptionsMonitor<Shop> was built since the change";
    private const string AtStartup = "startup code read the old value";
    private const string Again = "read since the change";
    private const string NotAgain = "not read directly since the change";
    private const string Misspelt = "not read (did you mean Shop:Limit?)";

    private EtcdSettingsStore Store => new(Client, Prefix);

    [Theory]
    [InlineData(false, InEffect)]
    [InlineData(true, Kept)]
    public async Task Making_a_list_whole_leaves_an_old_value_only_if_that_hides_an_item(bool hidesItem, string facts)
    {
        await PutAsync("Shop/Hosts/0", "a");
        WebApplication app = await StartAsync(b => b.Configuration.Sources.Insert(
            0, new MemoryConfigurationSource { InitialData = [new(hidesItem ? "Shop:Hosts:1" : "Shop:Hosts:0", "b")] }));
        _ = app.Services.GetRequiredService<IOptions<Shop>>().Value;

        await ExpectAsync(("Shop:Hosts", "(whole list)", facts));
    }

    [Fact]
    public async Task A_new_empty_list_is_not_in_effect()
    {
        WebApplication app = await StartAsync();
        _ = app.Services.GetRequiredService<IOptions<Shop>>().Value;

        await ExpectAsync(("Shop:Hosts", "(empty list)", Kept));
    }

    [Fact]
    public async Task A_higher_layer_that_only_shortens_a_list_is_not_in_effect()
    {
        await PutTogetherAsync(("low/Shop/Hosts", "(whole list)"), ("low/Shop/Hosts/0", "a"), ("low/Shop/Hosts/1", "b"));
        WebApplication app = await StartAsync(configureSource: source => source.AddPrefix(Prefix + "low").AddPrefix(Prefix + "high").Selections.RemoveAt(0));
        _ = app.Services.GetRequiredService<IOptions<Shop>>().Value;

        await ExpectAsync(("high:Shop:Hosts", "(whole list)", Kept), ("high:Shop:Hosts:0", "a", InEffect));
    }

    [Theory]
    [InlineData(false, Kept)]
    [InlineData(true, $"mixed: {Rebuilt}; {Kept}")]
    public async Task IOptions_keeps_every_kind_of_old_value(bool hasMonitor, string facts)
    {
        await PutTogetherAsync(("Shop/Limit", "1"), ("Shop/Hosts/0", "a"), ("Shop/Quotas/ann", "1"));
        WebApplication app = await StartAsync();
        _ = app.Services.GetRequiredService<IOptions<Shop>>().Value;
        _ = hasMonitor ? MonitorOf(app).CurrentValue : null;
        await UntilEffectAsync("Shop/Limit", InEffect);

        EtcdRollout rollout = await ExpectAsync(
            ("Shop:Limit", "2", facts), ("Shop:Hosts:1", "b", facts), ("Shop:Quotas:anne", "1", facts), ("Shop:Quotas:ann", null, facts),
            ("Shop:Outlet:Limit", "1", facts), ("Shop:Limti", "1", Misspelt));

        Assert.Equal((hasMonitor ? 0 : 1, true), (rollout.NeedsRestart.Count, rollout.IsComplete));
    }

    [Theory]
    [InlineData(false, InEffect)]
    [InlineData(true, Rebuilt)]
    public async Task A_value_that_is_back_is_in_effect_only_if_nothing_has_read_the_other(bool hasMonitor, string facts)
    {
        await PutAsync("Shop/Limit", "1");
        WebApplication app = await StartAsync();
        _ = app.Services.GetRequiredService<IOptions<Shop>>().Value;
        _ = hasMonitor ? MonitorOf(app).CurrentValue : null;
        await ChangeAsync(app, ("Shop/Limit", "2"));

        await ExpectAsync(("Shop:Limit", "1", facts));
    }

    [Fact]
    public async Task An_open_generic_validator_of_the_application_still_runs()
    {
        WebApplication app = await StartAsync(static b => b.Services.TryAddSingleton(typeof(IValidateOptions<>), typeof(RefusesByName<>)));

        Assert.Throws<OptionsValidationException>(() => MonitorOf(app).Get("refused"));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_monitor_is_built_again_but_only_a_new_process_has_the_value_in_effect()
    {
        await PutTogetherAsync(("Shop/Limit", "1"), ("Shop/Hosts/0", "a"), ("Shop/Hosts/1", "b"));
        WebApplication app = await StartAsync();
        _ = MonitorOf(app).CurrentValue;

        await ExpectAsync(("Shop:Limit", "2", Rebuilt), ("Shop:Hosts:1", null, Rebuilt), ("Shop:Limt", "hush", Misspelt));

        Assert.DoesNotContain("hush", (await StoredReportAsync()).Value.ToString());
        await app.StopAsync(Token);
        _ = MonitorOf(await StartAsync()).CurrentValue;
        await UntilEffectAsync("Shop/Limit", InEffect);
        await UntilEffectAsync("Shop/Limt", $"{InEffect}; {Misspelt}");
    }

    [Fact]
    public async Task Options_that_are_both_cached_and_built_for_each_request_are_mixed()
    {
        await PutAsync("Shop/Limit", "1");
        WebApplication app = await StartAsync();
        _ = app.Services.GetRequiredService<IOptions<Shop>>().Value;
        Request();
        await ExpectAsync(("Shop:Limit", "2", $"mixed: {Kept}; IOptionsSnapshot<Shop> was not built since the change"), ("Color", "red", NotAgain));

        Request();

        await UntilEffectAsync("Shop/Limit", $"mixed: IOptionsSnapshot<Shop> was built since the change; {Kept}");
        await UntilEffectAsync("Color", Again);

        void Request()
        {
            using IServiceScope scope = app.Services.CreateScope();
            _ = (scope.ServiceProvider.GetRequiredService<IOptionsSnapshot<Shop>>().Value, app.Configuration["Color"]);
        }
    }

    [Fact]
    public async Task What_startup_code_has_read_is_named_beside_later_reads()
    {
        await PutTogetherAsync(("Shop/Limit", "1"), ("Shop/Hosts/0", "a"), ("Gone", "1"));
        WebApplication app = await StartAsync(static b =>
        {
            _ = (b.Configuration["Pool"], b.Configuration["Gone"], b.Configuration["Inherited"]);
            _ = b.Configuration.GetSection("Shop").Get<Shop>();
        });
        _ = MonitorOf(app).CurrentValue;

        const string Both = $"mixed: {Rebuilt}; {AtStartup}";
        await ExpectAsync(("Pool", "2", AtStartup), ("Gone", null, AtStartup), ("Shop:Limit", "2", Both), ("Shop:Hosts:1", "b", Both), ("Inherited", "same", NotAgain));
        _ = app.Configuration["Pool"];
        await UntilEffectAsync("Pool", $"mixed: {Again}; {AtStartup}");
    }

    [Fact]
    public async Task Validation_is_not_a_read()
    {
        await StartAsync(static b => b.Services.ValidateEtcdConfiguration("hook", static context =>
        {
            _ = context.Configuration["Hooked"];
            return default;
        }));

        await ExpectAsync(("Shop:Limit", "2", "not read"), ("Hooked", "1", "not read"));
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
    public async Task A_canary_names_untried_keys_and_its_options_keep_no_aborted_value()
    {
        await PutAsync("Shop/Limit", "1");
        WebApplication app = await StartAsync(static b => _ = b.Configuration["Pool"]);
        _ = MonitorOf(app).CurrentValue;

        RolloutReport report = await OfferAsync(runs: true, ("Shop/Limit", "2"), ("Pool", "2"), ("Unused", "2"));
        Assert.False(report.IsUnaffected);
        Assert.Equal([$"[{Prefix}Pool, NeedsRestart]", $"[{Prefix}Unused, NotRead]"], report.Untried!.Select(static pair => pair.ToString()));
        Assert.Equal("unknown (a rollout's candidate is in use)", await EffectAsync("Shop/Limit"));

        IOptions<Shop> cached = app.Services.GetRequiredService<IOptions<Shop>>();
        Assert.Equal(2, cached.Value.Limit);
        await Client.Kv.DeleteAsync(RolloutKeys.Candidate(Prefix), null, Token);
        await UntilAsync(async () => (await EffectAsync("Shop/Limit")).Contains(Rebuilt, StringComparison.Ordinal));
        Assert.Equal(1, cached.Value.Limit);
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

        await ExpectAsync(("Shop", """{"Limt":2,"Unused":1}""", $"mixed: {Rebuilt}; Shop:Limt: {Misspelt}"));
        await ExpectAsync(("Shop", """{"Limit":2,"Unused":1}""", Rebuilt));
    }

    [Theory]
    [InlineData("FeatureManagement:Beta")]
    [InlineData("feature_management:feature_flags:Beta:enabled")]
    [Trait("Category", "CI")]
    public async Task A_flag_is_read_again_once_it_is_evaluated(string name)
    {
        await PutAsync(name.Replace(':', '/'), "false");
        IFeatureManager flags = (await StartAsync(static b => b.Services.AddFeatureManagement())).Services.GetRequiredService<IFeatureManager>();
        Assert.False(await flags.IsEnabledAsync("Beta"));
        await ExpectAsync((name, "true", NotAgain));

        Assert.True(await flags.IsEnabledAsync("Beta"));

        await UntilEffectAsync(name.Replace(':', '/'), Again);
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

        // The application gets no calls.
        EtcdRolloutOptions options = new() { Bake = TimeSpan.Zero, AllowsUntried = true };

        Task<EtcdRolloutProgress> rollout = Store.RollOutAsync(await Suites.RolloutSuite.ImportOfAsync(Store, file), "ann", null, options, Token);
        await UntilAsync(async () => !await flags.IsEnabledAsync("Beta"));

        Assert.Null((await rollout).AbortReason);
        Assert.DoesNotContain((await rollout).Events, static text => text.Contains("no canary has tried", StringComparison.Ordinal));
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
