using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Pages;

/// <summary>Pages that stay open while their member stops and restarts say so, and catch up.</summary>
[Trait("Category", "Slow")]
[Needs("chromium")]
public sealed class OpenPageOutageTests : IAsyncLifetime
{
    // Ten polls. A page that takes an outage for the cost of a read rests for at least twice as long.
    private static readonly LocatorAssertionsToContainTextOptions Soon = new() { Timeout = 20_000 };

    private readonly KeyBrowserFixture _store = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => _store.InitializeAsync();

    public ValueTask DisposeAsync() => _store.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Pages_catch_up_soon_after_an_outage(bool readsFail)
    {
        IPage[] pages = await OpenAsync("locks", "leases", "schedules", "");
        await ExpectNewsAsync(pages, "before");

        await _store.Etcd.KillAsync();
        if (readsFail)
        {
            await Task.WhenAll(pages.Select(static page => Expect(page.Locator("main p.problem").First).ToBeVisibleAsync()));
        }
        else
        {
            // The pages' reads have a longer deadline, so they succeed late.
            await Assert.ThrowsAnyAsync<EtcdException>(
                async () => await _store.Client.Kv.GetAsync("a", new() { Timeout = TimeSpan.FromSeconds(11) }, Cancel));
        }

        await _store.Etcd.RestartAsync(Cancel);

        // A read that has waited for the member may see the first change.
        await ExpectNewsAsync(pages, "first");
        await ExpectNewsAsync(pages, "second");
    }

    [Fact]
    public async Task Pages_that_do_not_poll_show_an_outage_while_it_lasts()
    {
        IPage[] pages = await OpenAsync("keys", "users");
        await Expect(pages[0].GetByText("No keys.")).ToBeVisibleAsync();
        await Expect(pages[1].GetByText("Authentication is disabled")).ToBeVisibleAsync();

        await _store.Etcd.KillAsync();
        await Task.WhenAll(pages.Select(static page => Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("may be out of date", Soon)));
        await Expect(pages[0].GetByText("No keys.")).ToBeVisibleAsync();

        await _store.Etcd.RestartAsync(Cancel);
        await Task.WhenAll(pages.Select(static page => Expect(page.GetByRole(AriaRole.Alert)).ToHaveCountAsync(0)));
    }

    [Fact]
    public async Task The_users_page_loads_after_the_outage_in_which_it_was_opened()
    {
        IPage page = await _store.OpenAsync("keys");
        await Expect(page.GetByText("No keys.")).ToBeVisibleAsync();

        await _store.Etcd.KillAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "Users" }).ClickAsync();
        await Expect(page.Locator("main p.problem")).ToBeVisibleAsync();
        await _store.Etcd.RestartAsync(Cancel);

        await Expect(page.GetByRole(AriaRole.Main)).ToContainTextAsync("Authentication is disabled", Soon);
    }

    private async Task<IPage[]> OpenAsync(params string[] paths)
    {
        List<IPage> pages = [await _store.OpenAsync(paths[0])];
        foreach (string path in paths[1..])
        {
            pages.Add(await pages[0].Context.NewPageAsync());
            await pages[^1].GotoAsync($"{_store.Address}/{path}");
        }

        return [.. pages];
    }

    /// <summary>Creates a lock, its lease, a service and its schedule under one name, which each page has to show.</summary>
    private async Task ExpectNewsAsync(IPage[] pages, string name)
    {
        name += "-service";
        EtcdLeaseId lease = (await _store.Client.Leases.GrantAsync(TimeSpan.FromHours(1), cancellationToken: Cancel)).Id;
        await _store.Client.Kv.PutAsync($"{name}/{lease}", "", new EtcdPutOptions { Lease = lease }, Cancel);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = name });
        builder.Services.AddSingleton<IEtcdClient>(_store.Client).AddEtcdSchedule<Job>("[service]/report", "0 3 29 2 *");
        using IHost host = builder.Build();
        await host.StartAsync(Cancel);
        await Task.WhenAll(pages.Select(page => Expect(page.GetByRole(AriaRole.Main)).ToContainTextAsync(name, Soon)));
        await host.StopAsync(Cancel);
    }

    private sealed class Job : IScheduledJob
    {
        public Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) => Task.CompletedTask;
    }
}
