using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Pages;

/// <summary>The page of schedules and partitions in a real browser, with two real services.</summary>
[Trait("Category", "CI")]
[Needs("chromium")]
public sealed class WorkPageTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_operator_controls_a_schedule_and_a_reader_only_sees_its_own()
    {
        await using KeyBrowserFixture store = await WithUsersAsync("secret");
        using IHost orders = await StartAsync(store, "Orders");
        using IHost billing = await StartAsync(store, "Billing");

        IPage page = await OpenAsAsync(store, "root");
        await ControlAsync(store.Client, page);
        await Expect(page.GetByLabel("Partition groups")).ToContainTextAsync("4 of 4 owned");
        await Expect(page.GetByLabel("Partition groups")).ToContainTextAsync("Billing and Orders use the same name");
        await page.GetByRole(AriaRole.Link, new() { Name = "Locks" }).ClickAsync();
        await Expect(page.Locator(".locks")).ToContainTextAsync("Billing and Orders use the same name");

        await store.Client.TriggerScheduleAsync("Billing/report", Cancel);
        await store.Etcd.AddUserAsync("ann", "secret", EtcdRange.Prefix("schedules/Billing%2F"), EtcdPermissionType.Read, Cancel);
        page = await OpenAsAsync(store, "ann");
        await Expect(Rows(page, "Billing/report")).ToContainTextAsync("running for");
        await Expect(page.Locator(".work button")).ToHaveTextAsync(["History"]);
        await store.Client.Auth.RevokeRoleAsync("ann", "ann", cancellationToken: Cancel);
        await Expect(page.GetByText("The keys that you may read have none.")).ToHaveCountAsync(2);
        await Task.WhenAll(orders.StopAsync(Cancel), billing.StopAsync(Cancel));
    }

    private static async Task ControlAsync(EtcdClient client, IPage page)
    {
        ILocator report = Rows(page, "Orders/report");
        await ConfirmAsync("Pause");
        await Expect(report).ToContainTextAsync("paused");
        Assert.Equal(["Orders/report"], (await client.ListSchedulesAsync(Cancel)).Where(static s => s.IsPaused).Select(static s => s.Name));

        await ConfirmAsync("Trigger");
        await Expect(report).ToContainTextAsync("on <u>Orders");
        await ConfirmAsync("Cancel run");
        await ClickAsync("History");
        await Expect(page.GetByLabel("History of Orders/report")).ToContainTextAsync("cancelled");

        await ConfirmAsync("Trigger");
        await Expect(report).ToContainTextAsync("running for");
        await client.Kv.DeleteAsync(EtcdRange.Prefix("schedules/Orders%2Freport/runs/"), null, Cancel);
        await ConfirmAsync("Cancel repeat");
        await Expect(report).Not.ToContainTextAsync("waits to be repeated");

        await ClickAsync("Resume");
        await UntilAsync(async () => await client.GetScheduleAsync("Orders/report", Cancel) is { IsPaused: false });

        Task ClickAsync(string action) => report.GetByRole(AriaRole.Button, new() { Name = action }).ClickAsync();

        async Task ConfirmAsync(string action)
        {
            await ClickAsync(action);
            await page.OpenDialog.Locator("fluent-button.danger").ClickAsync();
            await Expect(page.OpenDialog).ToHaveCountAsync(0);
        }
    }

    private static ILocator Rows(IPage page, string name) => page.Locator("tbody").Filter(new() { HasText = name });

    private static async Task<IPage> OpenAsAsync(KeyBrowserFixture store, string user)
    {
        IPage page = await store.OpenAsync("sign-in");
        await page.SignInAsync(user, "secret");
        await page.GetByRole(AriaRole.Link, new() { Name = "Schedules", Exact = true }).ClickAsync();
        return page;
    }

    private static async Task<IHost> StartAsync(KeyBrowserFixture store, string service)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = service });
        builder.Services.AddSingleton<IEtcdClient>(store.Client);
        builder.Services.AddEtcdSchedule<Endless>("[service]/report", "0 3 29 2 *", null, options =>
        {
            (options.Instance, options.TimeToLive) = ($"<u>{service}", Patience);
            (options.Interruption, options.ShutdownGrace) = (EtcdInterruptionPolicy.RunAgain, TimeSpan.Zero);
        });
        builder.Services.AddEtcdPartitions("outbox", 4, options => options.Instance = service).AddPartitionService<Endless>();
        builder.Services.AddEtcdLeaderElection("elections/cleanup");
        IHost host = builder.Build();
        await host.StartAsync(Cancel);
        return host;
    }

    private sealed class Endless : IScheduledJob, IPartitionService
    {
        public Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) => Task.Delay(Timeout.Infinite, stoppingToken);

        public Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken) => Task.Delay(Timeout.Infinite, stoppingToken);
    }
}
