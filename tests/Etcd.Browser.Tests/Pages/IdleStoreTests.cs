using System.Text.RegularExpressions;
using Etcd.Browser.Tests.Teams;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Pages;

/// <summary>No page waits for the next write. Every key is written before the first page opens.</summary>
[Needs("chromium")]
public sealed class IdleStoreTests : IAsyncLifetime
{
    // A new route fails the test until it is listed.
    private static readonly Dictionary<string, string> Shown = new()
    {
        [""] = "No service reports",
        ["keys"] = "other",
        ["settings"] = "config/",
        ["schedules"] = "None found",
        ["locks"] = "jobs/lock",
        ["leases"] = "jobs/lock",
        ["users"] = "Authentication is disabled",
        ["callers"] = "Callers",
        ["members"] = "Leader",
        ["not-found"] = "Page not found",
    };

    private readonly KeyBrowserFixture _browser = new();
    private ServerProcess? _etcd;
    private EtcdClient _client = null!;
    private long _good;
    private long _last;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => default;

    public async ValueTask DisposeAsync()
    {
        await _browser.DisposeAsync();
        if (_etcd is null)
            return;

        await _client.DisposeAsync();
        await _etcd.DisposeAsync();
    }

    [Fact]
    public Task Every_page_loads_from_an_idle_store() => VisitAsync(ServerProgram.Ours);

    [Fact]
    [Needs("etcd")]
    public Task Every_page_loads_from_an_idle_etcd() => VisitAsync(ServerProgram.Real);

    [Fact]
    public async Task Ages_advance()
    {
        await StartAsync(ServerProgram.Ours, needsTimes: true);
        IPage page = await _browser.OpenAsync("keys?key=q/a");
        await page.Button("Previous revision").ClickAsync();
        foreach (ILocator age in (ILocator[])[page.Locator(".when .soft"), page.Locator(".edge"), page.Locator(".facts time").First])
        {
            await Expect(age).ToContainTextAsync("ago");
            await Expect(age).Not.ToHaveTextAsync(await age.InnerTextAsync());
        }
    }

    [Fact]
    public async Task The_address_holds_the_chosen_revision()
    {
        await StartAsync(ServerProgram.Ours);
        IPage page = await _browser.OpenAsync($"keys?folder=q/&revision={_good}");
        await Expect(page.Locator(".when")).ToContainTextAsync($"revision {_good}");
        await page.GetByRole(AriaRole.Link, new() { Name = "changed" }).ClickAsync();
        await Expect(page.Value).ToHaveValueAsync("good");
        await page.ReloadAsync();
        await Expect(page.Value).ToHaveValueAsync("good");
        await Expect(page.Slider).Not.ToHaveValueAsync("1000");

        await page.Button("Now").ClickAsync();
        // WaitForURLAsync can miss a navigation that happens while it starts: https://github.com/microsoft/playwright-dotnet/issues/3364
        await Assertions.Expect(page).Not.ToHaveURLAsync(new Regex("revision"));
        await Expect(page.Value).ToHaveValueAsync("bad");
        await page.GoBackAsync();
        await Expect(page.Value).ToHaveValueAsync("good");

        await _client.Kv.CompactAsync(_last, null, Cancel);
        foreach ((long revision, string cause) in ((long, string)[])[(_good, "compacted"), (_last + 1, "has not reached it")])
        {
            await page.GotoAsync($"{_browser.Address}/keys?key=q/a&revision={revision}");
            await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync(cause);
            await page.Button("Show the latest revision").ClickAsync();
            await Expect(page.Value).ToHaveValueAsync("bad");
        }
    }

    [Fact]
    public async Task A_link_reveals_a_key_far_down_its_folder()
    {
        await StartAsync(ServerProgram.Ours);
        foreach (int[] some in Enumerable.Range(1, 5000).Chunk(100))
            await _client.Kv.CommitAsync(new EtcdTxn().Then([.. some.Select(static i => EtcdOp.Put($"many/{i:0000}", ""))]), null, Cancel);

        IPage page = await _browser.OpenAsync("keys?key=many/4000");
        await Expect(page.Row("4000")).ToBeInViewportAsync();
        await page.Button("Previous revision").ClickAsync();
        await Expect(page.Locator(".foot")).ToContainTextAsync($"revision {_last + 49}");
        await Expect(page.Row("4000")).ToBeInViewportAsync();

        // The same from a link within the page.
        page = await _browser.OpenAsync("keys?key=other");
        await Expect(page.Value).ToHaveValueAsync("1");
        await page.EvaluateAsync("Blazor.navigateTo('/keys?key=many/3000')");
        await Expect(page.Row("3000")).ToBeInViewportAsync();
        await Expect(page.Row("3000")).ToHaveAttributeAsync("aria-selected", "true");
    }

    // A revision has a time only if it was written after the first second that the member has recorded.
    private async Task<bool> KnowsTimesAsync() => await Record.ExceptionAsync(
        async () => await _client.Kv.FindRevisionAsync(EtcdPointInTime.Ago(TimeSpan.FromSeconds(1)), null, Cancel)) is null;

    private async Task StartAsync(ServerProgram program, bool needsTimes = false)
    {
        _etcd = ServerProcess.Create(program);
        _etcd.Flags = ["--unsafe-no-fsync", $"--advertise-client-urls={_etcd.ClientUrl}"];
        await _etcd.StartAsync(Cancel);
        _client = new EtcdClient(_etcd.ClientUrl);
        if (needsTimes)
            await UntilAsync(KnowsTimesAsync, "the member to record times");

        var settings = new EtcdSettingsStore(_client, "config/common/");
        await settings.ApplyAsync(await settings.PlanEditAsync(new Dictionary<string, string?> { ["Color"] = "teal" }, Cancel), "ann", null, Cancel);
        EtcdLeaseId lease = (await _client.Leases.GrantAsync(TimeSpan.FromHours(1), cancellationToken: Cancel)).Id;
        await _client.Kv.PutAsync($"jobs/lock/{lease}", "", new EtcdPutOptions { Lease = lease }, Cancel);
        _good = (await _client.Kv.PutAsync("q/a", "good", null, Cancel)).Revision;
        await _client.Kv.PutAsync("q/a", "bad", null, Cancel);
        _last = (await _client.Kv.PutAsync("other", "1", null, Cancel)).Revision;
        await _browser.ShowAsync(_etcd.ClientUrl);
    }

    private async Task VisitAsync(ServerProgram program)
    {
        await StartAsync(program);
        IPage page = await _browser.OpenAsync("keys?folder=q/");
        await page.Button("Previous revision").ClickAsync();
        await ExpectAsync("Nothing has changed since");
        await page.Button("Previous revision").ClickAsync();
        await ExpectAsync("1 key has changed since");

        (string Path, string Text)[] pages =
        [
            .. EveryPageTests.Routes.Select(static route => (route, Shown[route])),
            ("settings?layer=config/common/", "teal"),
            ($"keys?revision={_good}", "2 keys have changed since"),
            ($"keys?key=q/a&revision={_good}", "Current value"),
        ];
        foreach ((string path, string text) in pages)
        {
            await EveryPageTests.GoToAsync(page, path);
            await ExpectAsync(text);
        }

        Assert.Equal(_last, (await _client.Kv.GetRangeAsync(EtcdRange.Single("other"), null, Cancel)).Header.Revision);

        async Task ExpectAsync(string text)
        {
            await Expect(page.GetByRole(AriaRole.Main)).ToContainTextAsync(text);
            await Expect(page.GetByRole(AriaRole.Main)).Not.ToContainTextAsync(new Regex("(Loading|Comparing revisions|Connecting|Retrying)…"));
            await Expect(page.GetByRole(AriaRole.Alert)).ToHaveCountAsync(0);
        }
    }
}
