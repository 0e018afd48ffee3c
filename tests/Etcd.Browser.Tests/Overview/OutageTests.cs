using Etcd.Browser.Tests.Pages;
using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Testing;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Overview;

/// <summary>While something is down, no page says that all is well, or blames something else.</summary>
[Needs("chromium")]
public sealed class OutageTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_schedule_that_is_paused_or_has_no_instance_is_not_green()
    {
        await using KeyBrowserFixture store = new();
        await store.InitializeAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "Orders" });
        builder.Services.AddSingleton<IEtcdClient>(store.Client).AddEtcdSchedule<Job>("[service]/report", "0 3 29 2 *");
        using IHost host = builder.Build();
        await host.StartAsync(Cancel);
        IPage page = await store.OpenAsync();
        await ExpectAsync("good", "nothing failed");

        await store.Client.PauseScheduleAsync("Orders/report", Cancel);
        await ExpectAsync("warning", "Orders/report: paused");
        await host.StopAsync(Cancel);
        await ExpectAsync("bad", "Orders/report: no instance");
        await store.Client.ResumeScheduleAsync("Orders/report", Cancel);
        await store.Client.TriggerScheduleAsync("Orders/report", Cancel);
        await page.GetByRole(AriaRole.Link, new() { Name = "Schedules" }).ClickAsync();
        await Expect(page.Locator("[data-label='Next run']")).ToContainTextAsync("triggered, then in ");

        async Task ExpectAsync(string state, string text)
        {
            ILocator services = page.GetByRole(AriaRole.Region, new() { Name = "Services" });
            await Expect(services).ToContainTextAsync(text);
            await Expect(services.Locator(".light")).ToHaveAttributeAsync("data-state", state);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_alarm_and_a_dead_member_leave_no_good_news_on_the_page()
    {
        await using EtcdTestCluster cluster = await EtcdTestCluster.StartAsync(cancellationToken: Cancel);
        await using EtcdClient client = cluster.CreateClient();
        await using KeyBrowserFixture browser = await ShowAsync(cluster);
        IPage page = await browser.OpenAsync();
        await page.Button("Run all checks").ClickAsync();
        await Expect(page.GetByText("No findings")).ToHaveCountAsync(2);

        await cluster.Members.Except([await cluster.GetLeaderAsync(Cancel)]).First().KillAsync();
        await Expect(page.GetByText("2 of 3 voters are healthy")).ToBeVisibleAsync();
        await Expect(page.GetByText("No findings")).ToHaveCountAsync(0);

        EtcdMember member = (await client.Cluster.ListMembersAsync(cancellationToken: Cancel))[0];
        await new Maintenance.MaintenanceClient(client.CreateCallInvoker()).AlarmAsync(
            new() { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace, MemberID = member.Id }, cancellationToken: Cancel);
        await Expect(page.Locator(".tiles .bad dt")).ToHaveTextAsync(["Failure tolerance", "Quota"]);
        await page.GetByRole(AriaRole.Link, new() { Name = "Members" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Table)).ToContainTextAsync("Leader");
        await Expect(page.GetByText("NOSPACE")).ToHaveCountAsync(1);
        await Expect(page.GetByText("NOSPACE")).ToContainTextAsync($"{member.Name} has raised");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Without_a_quorum_connecting_and_signing_in_say_so()
    {
        await using EtcdTestCluster cluster = await EtcdTestCluster.StartAsync(options: new() { RootPassword = "secret" }, cancellationToken: Cancel);
        await using KeyBrowserFixture browser = await ShowAsync(cluster);
        IPage page = await browser.OpenAsync("keys");
        await page.SignInAsync("root", "secret");
        await Expect(page.GetByText("No keys.")).ToBeVisibleAsync();

        await Task.WhenAll(cluster.Members[1].KillAsync(), cluster.Members[2].KillAsync());
        await page.ReloadAsync();
        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("no quorum: 1 of 3");
        IPage second = await page.Context.NewPageAsync();
        await second.GotoAsync($"{browser.Address}/sign-in");
        await second.SignInAsync("root", "secret");
        await Expect(second.GetByRole(AriaRole.Alert)).ToContainTextAsync("no quorum: 1 of 3");

        await cluster.Members[1].RestartAsync(Cancel);
        await Expect(page.GetByText("No keys.")).ToBeVisibleAsync();
    }

    private static async Task<KeyBrowserFixture> ShowAsync(EtcdTestCluster cluster)
    {
        var browser = new KeyBrowserFixture();
        await browser.ShowAsync(string.Join(',', cluster.Members.Select(static member => member.Url)));
        return browser;
    }

    private sealed class Job : IScheduledJob
    {
        public Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) => Task.CompletedTask;
    }
}
