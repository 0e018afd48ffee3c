using Etcd.Client;
using Etcd.Configuration;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Pages;

/// <summary>Rollouts and the flag editor in a real browser, with real providers. The AppHost's tests cover a rollback under load.</summary>
[Trait("Category", "CI")]
[Needs("chromium")]
public sealed class RolloutPageTests(KeyBrowserFixture store) : IClassFixture<KeyBrowserFixture>, IAsyncDisposable
{
    private const string Markup = "<u>text";

    private readonly List<IHost> _hosts = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        foreach (IHost host in _hosts)
        {
            await host.StopAsync(CancellationToken.None);
            host.Dispose();
        }

        _hosts.Clear();
    }

    [Fact]
    public async Task A_flag_edit_is_rolled_out_outlives_its_tab_and_is_promoted()
    {
        const string Percentage = "FeatureManagement:Beta:EnabledFor:0:Parameters:Value";
        await store.Client.Kv.PutAsync("flag/FeatureManagement/Beta", "true", null, Cancel);
        await StartInstancesAsync(store, "flag/", "a", "b");
        IPage page = await store.OpenAsync("settings?layer=flag/");
        await Expect(page.GetByText("2 of 2 applied")).ToBeVisibleAsync();

        await page.GetByLabel("Edit Beta").ClickAsync();
        await page.Button("Add percentage").ClickAsync();
        await page.GetByLabel("Percent of checks").FillAsync("30");
        await page.Button("Add time window").ClickAsync();
        await page.GetByLabel("End (UTC)").FillAsync("2999-01-02T03:04");
        await page.Button("Add targeting").ClickAsync();
        await page.GetByLabel("Included users").FillAsync("ann\nbob");
        await page.Button("Add group").ClickAsync();
        await page.GetByLabel("Group", new() { Exact = true }).FillAsync("staff");
        await page.GetByLabel("All filters must match").CheckAsync();
        await page.Button("Review").ClickAsync();
        await Expect(page.OpenDialog).ToContainTextAsync("This change affects 2 instances of shop.");
        await page.GetByLabel("Roll out gradually").CheckAsync();
        await page.GetByLabel("Bake time").FillAsync("3600");
        await page.GetByLabel("More 4xx responses").CheckAsync();
        await page.GetByLabel("Commit even if a key is not tried").CheckAsync();
        await page.GetByLabel("Expected own signals").FillAsync("payments");
        await page.OpenDialog.GetByLabel("Stages").FillAsync("1,half");
        await page.Button("Start rollout").ClickAsync();
        await Expect(page.OpenDialog.GetByRole(AriaRole.Alert)).ToContainTextAsync("The stage 'half'");
        await page.OpenDialog.GetByLabel("Stages").FillAsync("1,100%");
        await page.Button("Start rollout").ClickAsync();
        await Expect(Rollout(page).GetByRole(AriaRole.Heading)).ToBeFocusedAsync();

        page = await store.OpenAsync("settings?layer=flag/");
        await Expect(Rollout(page)).ToContainTextAsync("1 of 2 instances run the change");
        await Expect(Rollout(page).Locator("ins:visible")).ToContainTextAsync("On: 30% of checks");
        Assert.Single(_hosts, static host => host.Services.GetRequiredService<IConfiguration>()[Percentage] == "30");
        await Expect(Rollout(page)).ToContainTextAsync("not judged: 4xx, payments");
        await page.GetByRole(AriaRole.Switch).ClickAsync();
        await Expect(page.OpenDialog).ToContainTextAsync("Saving aborts it");
        await page.Button("Cancel").ClickAsync();
        await page.Button("Promote").ClickAsync();
        await Expect(Rollout(page)).ToContainTextAsync("2 of 2 instances run the change");
        await page.Button("Promote to all").ClickAsync();

        await Expect(Rollout(page)).ToContainTextAsync("Rollout committed");
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Feature flags" }))
            .ToContainTextAsync("On: 30% of checks and until 2999-01-02 03:04 UTC and 2 users, 1 group, 0% of all users");
        await Expect(page.GetByText(Percentage)).ToHaveCountAsync(0);
        await page.Button("Show as settings").ClickAsync();
        await Expect(page.GetByLabel($"Edit {Percentage}")).ToBeVisibleAsync();
    }

    [Fact]
    public async Task Another_programs_rollout_to_1000_instances_is_shown_as_text_and_aborted()
    {
        await StartInstancesAsync(store, "fleet/", Markup);
        foreach (int[] numbers in Enumerable.Range(0, 999).Chunk(100))
        {
            await store.Client.Kv.CommitAsync(
                new EtcdTxn().Then([.. numbers.Select(static i =>
                    EtcdOp.Put($"config-status/old/{i}/0", $$"""{"service":"old","instance":"old-{{i}}","layers":["fleet/"],"revision":1}"""))]),
                null,
                Cancel);
        }

        IPage page = await store.OpenAsync("settings?layer=fleet/");
        await Expect(page.GetByText("of 1000 applied")).ToBeVisibleAsync();
        Task<EtcdRolloutProgress> rollout = RollOutAsync(store, "fleet/below/");

        await Expect(Rollout(page)).ToContainTextAsync("1 of 1000 instances run the change");
        await Expect(Rollout(page).Locator("tbody tr")).ToHaveCountAsync(10);
        await Expect(Rollout(page).Locator("tbody tr").First).ToContainTextAsync(Markup);
        await Expect(Rollout(page).Locator("ins")).ToHaveTextAsync(Markup);
        await Expect(Rollout(page).GetByText("Reveal")).ToBeVisibleAsync();
        Assert.DoesNotContain("hunter", await page.ContentAsync(), StringComparison.Ordinal);
        await page.Button("Show all 1000").ClickAsync();
        await Expect(Rollout(page).Locator("tbody tr")).ToHaveCountAsync(1000);
        await Expect(page.Locator("u")).ToHaveCountAsync(0);
        await page.Button("Abort").ClickAsync();

        Assert.Equal("Aborted by anonymous.", (await rollout).AbortReason);
        await Expect(Rollout(page).GetByRole(AriaRole.Alert)).ToHaveTextAsync("Aborted by anonymous.");
        await Expect(page.GetByRole(AriaRole.Article)).ToContainTextAsync("Rollout aborted, nothing changed. Aborted by anonymous.");
        await Expect(page.Button("Revert")).ToHaveCountAsync(0);
        await Expect(page.Locator("u")).ToHaveCountAsync(0);
    }

    [Fact]
    public async Task A_startup_setting_gets_the_command_for_a_restart_whose_rollout_is_shown_and_aborted()
    {
        const string Command = "etcdctl config import start/ appsettings.json --restart-with 'kubectl rollout restart deployment/shop'";
        await store.Client.Kv.PutAsync("start/Url", "old", null, Cancel);
        await StartInstancesAsync(store, "start/", "a");
        IPage page = await store.OpenAsync("settings?layer=start/");
        await Expect(page.GetByText("1 of 1 applied")).ToBeVisibleAsync();

        await page.GetByLabel("Edit Url").ClickAsync();
        await page.Value.FillAsync("new");
        await page.Button("Review").ClickAsync();
        await page.GetByText("Is it read only at startup?").ClickAsync();
        await Expect(page.OpenDialog.GetByText(Command)).ToBeVisibleAsync();
        await page.GetByLabel("Roll out gradually").CheckAsync();
        await page.GetByLabel("Bake time").FillAsync("0");
        await page.Button("Start rollout").ClickAsync();
        await Expect(Rollout(page).GetByRole(AriaRole.Alert)).ToContainTextAsync("No canary has tried start/Url (shop still has its old value).");
        await Expect(Rollout(page).GetByText(Command)).ToBeVisibleAsync();

        var settings = new EtcdSettingsStore(store.Client, "start/");
        EtcdSettingsPlan plan = await settings.PlanEditAsync(new Dictionary<string, string?> { ["Url"] = "new" }, Cancel);
        var options = new EtcdRolloutOptions { Restart = _ => _hosts.Count == 1 ? StartInstancesAsync(store, "start/", "b") : throw new IOException() };
        Task<EtcdRolloutProgress> rollout = settings.RollOutAsync(plan, "ann", null, options, Cancel);
        await Expect(Rollout(page).GetByRole(AriaRole.Heading)).ToHaveTextAsync("Rolling out by restart");
        await Expect(Rollout(page)).ToContainTextAsync("1 of 2 instances run the change");
        await Expect(Rollout(page)).ToContainTextAsync("Waiting for shop a to be replaced.");
        await page.Button("Abort").ClickAsync();

        Assert.Equal("Aborted by anonymous.", (await rollout).AbortReason);
        await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "Started with a change that was not committed." })).ToContainTextAsync("b");
    }

    [Fact]
    public async Task A_reader_can_only_watch_and_a_rollout_has_the_permissions_of_who_started_it()
    {
        await using KeyBrowserFixture secured = await WithUsersAsync("root-secret");
        await secured.Client.Kv.PutAsync("config/Limit", "10", null, Cancel);
        await secured.Etcd.AddUserAsync("ann", "secret", EtcdRange.Prefix("config"), EtcdPermissionType.Read, Cancel);
        await StartInstancesAsync(secured, "config/", "a");
        IPage page = await secured.OpenAsync("sign-in");
        await page.SignInAsync("ann", "secret");
        await page.GetByRole(AriaRole.Link, new() { Name = "Settings" }).ClickAsync();
        await Expect(page.GetByText("1 of 1 applied")).ToBeVisibleAsync();

        Task<EtcdRolloutProgress> rollout = RollOutAsync(secured, "config/");
        await Expect(Rollout(page)).ToContainTextAsync("Abort and Promote need write access to config@history/");
        await Expect(page.Button("Abort")).ToHaveCountAsync(0);
        await new EtcdSettingsStore(secured.Client, "config/").AbortRolloutAsync("root", cancellationToken: Cancel);
        await rollout;
        await Expect(page.GetByLabel("Edit Limit")).ToHaveCountAsync(0);

        string role = (await secured.Client.Auth.GetUserRolesAsync("ann", null, Cancel))[0];
        foreach (string prefix in (string[])["config/", "config@history/"])
            await secured.Client.Auth.GrantPermissionAsync(role, EtcdPermissionType.ReadWrite, EtcdRange.Prefix(prefix), null, Cancel);
        await page.GetByLabel("Edit Limit").ClickAsync();
        await page.Value.FillAsync("20");
        await page.Button("Review").ClickAsync();
        await Expect(page.OpenDialog).ToContainTextAsync("needs write access to config@rollout/");
        await Expect(page.GetByLabel("Roll out gradually")).ToBeDisabledAsync();

        // The permission is lost again after the dialog has offered the rollout.
        await secured.Client.Auth.GrantPermissionAsync(role, EtcdPermissionType.ReadWrite, EtcdRange.Prefix("config"), null, Cancel);
        await page.Button("Back").ClickAsync();
        await page.Button("Review").ClickAsync();
        await page.GetByLabel("Roll out gradually").CheckAsync();
        await secured.Client.Auth.GrantPermissionAsync(role, EtcdPermissionType.Read, EtcdRange.Prefix("config"), null, Cancel);
        await page.Button("Start rollout").ClickAsync();
        await Expect(page.OpenDialog.GetByRole(AriaRole.Alert)).ToContainTextAsync("Permission denied");

        // The instance stops before its store does.
        await DisposeAsync();
    }

    private static ILocator Rollout(IPage page) => page.GetByRole(AriaRole.Region, new() { Name = "Rollout" });

    private static async Task<EtcdRolloutProgress> RollOutAsync(KeyBrowserFixture shown, string prefix)
    {
        var settings = new EtcdSettingsStore(shown.Client, prefix);
        EtcdSettingsPlan plan = await settings.PlanEditAsync(new Dictionary<string, string?> { [Markup] = Markup, ["Password"] = "hunter" }, Cancel);
        return await settings.RollOutAsync(plan, Markup, Markup, new() { Bake = TimeSpan.FromHours(1) }, Cancel);
    }

    private async Task StartInstancesAsync(KeyBrowserFixture shown, string layer, params string[] names)
    {
        foreach (string name in names)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.AddEtcdSource(source =>
            {
                (source.ConnectionString, source.ReloadOnChange, source.ReportAs, source.InstanceName) = (shown.Etcd.ConnectionString, true, "shop", name);
                source.AddPrefix(layer);
            });
            builder.Services.AddSingleton(builder.Configuration["Url"] ?? "");
            _hosts.Add(builder.Build());
            await _hosts[^1].StartAsync(Cancel);
        }
    }
}
