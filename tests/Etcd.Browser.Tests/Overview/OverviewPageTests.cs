using Etcd.Browser.Tests.Pages;
using Etcd.Browser.Tests.Teams;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Overview;

[Trait("Category", "CI")]
[Needs("chromium")]
public sealed class OverviewPageTests : IAsyncLifetime
{
    private readonly SharedCluster _cluster = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => await _cluster.StartAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task An_owner_rolls_out_and_the_overview_shows_that_beside_what_is_wrong()
    {
        IPage overview = await _cluster.SignInAsync(["orders"]);
        ILocator orders = overview.GetByRole(AriaRole.Row).Filter(new() { HasText = "Orders" });
        await Expect(overview.Locator(".tiles dd b")).ToHaveTextAsync(["0", "0%", "No archive"]);
        await Expect(orders).ToContainTextAsync("1 instance, nothing rejected");

        IPage settings = await overview.Context.NewPageAsync();
        await settings.GotoAsync($"{_cluster.Shown.Address}/{await orders.GetByRole(AriaRole.Link).GetAttributeAsync("href")}");
        await settings.GetByRole(AriaRole.Switch, new() { Name = "Open" }).ClickAsync();
        await settings.GetByLabel("Roll out gradually").CheckAsync();
        await settings.GetByLabel("Bake time").FillAsync("3600");
        await settings.GetByLabel("Commit even if a key is not tried").CheckAsync();
        await settings.Button("Start rollout").ClickAsync();
        await Expect(orders).ToContainTextAsync("stage 1 of");
        // Until then the button is disabled, which Playwright cannot tell of a custom element.
        await Expect(settings.GetByText("Rolling out: stage 1")).ToBeVisibleAsync();
        await settings.Button("Promote to all").ClickAsync();
        await Expect(settings.GetByText("Rollout committed")).ToBeVisibleAsync();
        await Expect(orders).Not.ToContainTextAsync("stage");

        var common = new EtcdSettingsStore(_cluster.Root, "config/common/");
        EtcdSettingsPlan plan = await common.PlanEditAsync(new Dictionary<string, string?> { ["Color"] = "red" }, Cancel);
        Task rollout = common.RollOutAsync(plan, "platform", null, new() { Bake = TimeSpan.FromHours(1) }, Cancel);
        await Expect(orders).ToContainTextAsync("by platform");
        await Expect(settings.GetByText("Abort and Promote need write access")).ToBeVisibleAsync();
        await common.AbortRolloutAsync("platform", cancellationToken: Cancel);
        await rollout;

        await _cluster.Root.Kv.PutAsync(
            "config-status/Orders/b/0", """{"service":"Orders","instance":"b","layers":["config/Orders/"],"revision":1,"reason":"invalid"}""", null, Cancel);
        _cluster.JobsFail = true;
        await _cluster.Root.TriggerScheduleAsync("Orders/report", Cancel);
        await Expect(orders).ToContainTextAsync("1 of 2 instances reject");
        await Expect(orders).ToContainTextAsync("Orders/report: failed");
        await Expect(overview.Locator("figure").First).ToContainTextAsync("at most");
        Assert.Empty(_cluster.Denials);

        // The audit log would have shown one.
        await _cluster.Root.Auth.AddUserAsync("stranger", "secret", null, Cancel);
        await using var stranger = new EtcdClient($"Endpoints={_cluster.Url};Username=stranger;Password=secret");
        await Assert.ThrowsAsync<EtcdAuthException>(async () => await stranger.Kv.GetAsync("config/Orders/Limit", null, Cancel));
        await UntilAsync(() => _cluster.Denials.Any());

        ulong member = (await _cluster.Root.Cluster.ListMembersAsync(cancellationToken: Cancel))[0].Id;
        await new Maintenance.MaintenanceClient(_cluster.Root.CreateCallInvoker()).AlarmAsync(
            new() { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace, MemberID = member }, cancellationToken: Cancel);
        await Expect(overview.Locator(".findings summary")).ToContainTextAsync(["NOSPACE"]);
    }
}
