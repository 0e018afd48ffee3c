using Etcd.Client;
using Etcd.Configuration;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Pages;

/// <summary>Saving in a real browser, with a real provider: the check before, batches, and the effects after.</summary>
[Trait("Category", "CI")]
[Needs("chromium")]
public sealed class SavePageTests(KeyBrowserFixture store) : IClassFixture<KeyBrowserFixture>, IAsyncDisposable
{
    private readonly string _layer = $"{Guid.NewGuid():N}/";
    private IHost? _host;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private IConfiguration Running => _host!.Services.GetRequiredService<IConfiguration>();

    public async ValueTask DisposeAsync()
    {
        using IHost? host = Interlocked.Exchange(ref _host, null);
        await (host?.StopAsync(CancellationToken.None) ?? Task.CompletedTask);
    }

    [Fact]
    public async Task An_invalid_value_is_stored_only_by_force_and_a_kill_switch_gets_past_it()
    {
        IPage page = await StartAsync();
        await EditAsync(page, "Shop:Limit", "abc");
        await page.Button("Save").ClickAsync();
        await Expect(page.OpenDialog.GetByRole(AriaRole.Alert)).ToContainTextAsync("Shop/Limit");
        Assert.Equal("10", await GetAsync("Shop/Limit"));

        await page.Button("Save anyway").ClickAsync();
        await Expect(page.GetByText("1 of 1 instances rejected")).ToBeVisibleAsync();
        await PutAsync("Waiting", "valid");
        await page.GetByRole(AriaRole.Switch).ClickAsync();
        await page.Button("Save").ClickAsync();
        await page.Button("Restore the values in use with this change").ClickAsync();
        await Expect(page.OpenDialog.Locator("del, ins")).ToHaveTextAsync(["true", "false", "abc", "10"]);
        await page.Button("Save").ClickAsync();

        await UntilAsync(() => Running["FeatureManagement:Beta"] == "false", "the flag to be off");
        Assert.Equal(("10", "valid"), (Running["Shop:Limit"], Running["Waiting"]));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_frozen_instance_delays_a_save_but_does_not_prevent_it()
    {
        IPage page = await StartAsync();
        EtcdKeyValue report = await store.Client.Kv.ListAsync(EtcdRange.Prefix("config-status/"), null, Cancel)
            .SingleAsync(item => item.Value.ToString().Contains($"\"{_layer}\"", StringComparison.Ordinal), Cancel);
        await DisposeAsync();
        await store.Client.Kv.PutAsync(report.Key, report.Value, null, Cancel);

        await EditAsync(page, "Shop:Limit", "20");
        await page.Button("Save").ClickAsync();
        await Expect(page.Button("Skip the check")).ToBeVisibleAsync();
        page.Dialog += static (sender, question) => _ = question.AcceptAsync();
        await page.Keyboard.PressAsync("Escape");
        await EditAsync(page, "Shop:Limit", "30");
        await page.Button("Save").ClickAsync();
        await Expect(page.GetByText("without a complete check")).ToContainTextAsync("shop a did not");
        await EditAsync(page, "Shop:Limit", "40");
        await page.Button("Save").ClickAsync();
        await page.Button("Skip the check").ClickAsync();

        await Expect(page.GetByText("without a complete check")).ToContainTextAsync("skipped");
        await Expect(page.Locator("article del")).ToHaveTextAsync(["30", "10"]);
    }

    [Fact]
    public async Task A_batch_is_one_change_and_is_saved_without_instances()
    {
        await PutAsync("common/FeatureManagement/Beta/EnabledFor/0/Name", "Percentage");
        await PutAsync("common/FeatureManagement/Beta/EnabledFor/0/Parameters/Value", "30");
        await PutAsync("cart/Limit", "10");
        IPage page = await store.OpenAsync($"settings?layer={_layer}common/&layer={_layer}cart/");
        await Expect(page.GetByRole(AriaRole.Banner)).ToContainTextAsync(new Uri(store.Etcd.Url).Authority);

        await page.GetByRole(AriaRole.Switch).ClickAsync();
        await page.Button("Add to batch").ClickAsync();
        await EditAsync(page, "Limit", "20");
        await page.Button("Add to batch").ClickAsync();
        await page.Button("Review batch").ClickAsync();
        Assert.Equal("10", await GetAsync("cart/Limit"));
        await page.Button("Save").ClickAsync();

        await Expect(page.GetByRole(AriaRole.Article).First.Locator("del:visible, ins:visible"))
            .ToHaveTextAsync(["On: 30% of checks", "Off. When on: 30% of checks", "10", "20"]);
        await Expect(page.GetByText("without a complete check")).ToContainTextAsync("No running instance");
        await Expect(page.Button("Review batch")).ToHaveCountAsync(0);
    }

    [Fact]
    public async Task A_batch_comes_back_if_its_rollout_is_rejected()
    {
        IPage page = await StartAsync();
        await EditAsync(page, "Shop:Limit", "abc");
        await page.Button("Add to batch").ClickAsync();
        await page.Button("Review batch").ClickAsync();
        await page.GetByLabel("Roll out gradually").CheckAsync();
        await page.Button("Start rollout").ClickAsync();

        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Rollout" }).GetByRole(AriaRole.Alert)).ToContainTextAsync("Shop/Limit");
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Batch" })).ToContainTextAsync("1 unsaved edit");
    }

    [Fact]
    public async Task Each_changed_key_shows_its_effect()
    {
        IPage page = await StartAsync();
        var settings = new EtcdSettingsStore(store.Client, _layer);
        var edits = new Dictionary<string, string?> { ["Pool:Size"] = "5", ["Region"] = "us", ["Shop:Limit"] = null, ["Shop:Limt"] = "20" };
        ILocator effects = page.GetByRole(AriaRole.Article).Locator(".effect");

        await settings.ApplyAsync(await settings.PlanEditAsync(edits, Cancel), "ann", null, Cancel);

        await Expect(effects).ToContainTextAsync(
            ["IOptions<Pool> still has the old value", "overridden by", "IOptionsMonitor<Shop> was built since the change", "did you mean Shop:Limit?"]);
        await Expect(page.Locator("td .effect")).ToContainTextAsync(["still has the old value", "overridden by", "not read"]);
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Instances" })).ToContainTextAsync("Has an old value");
        await DisposeAsync();
        await Expect(effects).ToContainTextAsync(["unknown", "unknown", "unknown", "unknown"]);
    }

    [Theory]
    [InlineData(1280)]
    [InlineData(390)]
    public async Task Flags_and_instances_are_not_below_the_settings(int width)
    {
        IPage page = await store.OpenAsync($"settings?layer={_layer}", width);

        Assert.True(Math.Max(await TopAsync("Feature flags"), await TopAsync("Instances")) < await TopAsync("Effective settings"));

        async Task<float> TopAsync(string name) => (await page.GetByRole(AriaRole.Region, new() { Name = name }).BoundingBoxAsync())!.Y;
    }

    [Fact]
    public async Task A_flag_in_a_document_is_not_shown_as_applied_without_the_format_that_it_needs()
    {
        IPage page = await StartAsync();
        await Expect(page.GetByRole(AriaRole.Note)).ToHaveCountAsync(0);

        await PutAsync("FeatureManagement.json", """{"Gamma": true}""");

        await UntilAsync(() => Running["FeatureManagement.json"] is not null, "the instance to read the document as text");
        Assert.Null(Running["FeatureManagement:Gamma"]);
        await Expect(page.GetByRole(AriaRole.Switch, new() { Name = "Gamma" })).ToBeVisibleAsync();
        string note = Assert.Single(await page.GetByRole(AriaRole.Note).AllInnerTextsAsync());
        Assert.Contains($"{_layer}FeatureManagement.json apply only", note, StringComparison.Ordinal);
    }

    private static async Task EditAsync(IPage page, string name, string value)
    {
        // The page behind a dialog that is still closing ignores clicks.
        await Expect(page.OpenDialog).ToHaveCountAsync(0);
        await page.GetByLabel($"Edit {name}").ClickAsync();
        await page.Value.FillAsync(value);
        await page.Button("Review").ClickAsync();
    }

    private async Task<IPage> StartAsync()
    {
        await PutAsync("Shop/Limit", "10");
        await PutAsync("FeatureManagement/Beta", "true");
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.AddEtcdSource(source =>
        {
            (source.ConnectionString, source.ReloadOnChange, source.ReportAs, source.InstanceName) = (store.Etcd.ConnectionString, true, "shop", "a");
            source.AddPrefix(_layer);
        });
        builder.Configuration.AddCommandLine(["--Region=eu"]);
        builder.Services.AddOptions<Shop>().BindConfiguration("Shop");
        builder.Services.AddOptions<Pool>().BindConfiguration("Pool");
        _host = builder.Build();
        await _host.StartAsync(Cancel);
        _ = _host.Services.GetRequiredService<IOptionsMonitor<Shop>>().CurrentValue;
        _ = _host.Services.GetRequiredService<IOptions<Pool>>().Value;

        IPage page = await store.OpenAsync($"settings?layer={_layer}");
        await Expect(page.GetByText("1 of 1 applied")).ToBeVisibleAsync();
        return page;
    }

    private async Task PutAsync(string key, string value) => await store.Client.Kv.PutAsync(_layer + key, value, null, Cancel);

    private async Task<string?> GetAsync(string key) => (await store.Client.Kv.GetAsync(_layer + key, null, Cancel))?.Value.ToString();

    public sealed class Shop
    {
        public int Limit { get; set; }
    }

    public sealed class Pool
    {
        public int Size { get; set; }
    }
}
