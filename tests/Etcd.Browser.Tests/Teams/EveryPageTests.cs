using System.Reflection;
using System.Text.RegularExpressions;
using Deque.AxeCore.Commons;
using Deque.AxeCore.Playwright;
using Etcd.Browser.Tests.Pages;
using Etcd.TestKit.Processes;
using Microsoft.AspNetCore.Components;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Teams;

/// <summary>
/// Opens every route as people with different permissions, and uses every button. The member's audit log tells whether a page asked for too much.
/// Set ETCD_SCREENSHOTS to a folder to look at the pages.
/// </summary>
[Trait("Category", "CI")]
[Needs("chromium")]
public sealed class EveryPageTests : IAsyncLifetime
{
    // Everything exists in this cluster, so each of these would be false.
    private const string FalseNone = "No lock is held|No leases|No instance reports|No changes yet|None found\\. An|No service reports|No keys\\.|Unreachable";

    // What a page shows of a service to those who may see it. A new route fails the test until it is listed.
    private static readonly Dictionary<string, string?> ShownOfService = new()
    {
        [""] = "SERVICE",
        ["keys"] = "config/",
        ["settings"] = "shared-value",
        ["schedules"] = "SERVICE/report",
        ["locks"] = "elections/SERVICE/cleanup",
        ["leases"] = "elections/SERVICE/cleanup",
        ["users"] = "config/SERVICE/",
        ["callers"] = null,
        ["members"] = null,
        ["not-found"] = null,
    };

    // What a page shows after a button that opens no dialog.
    private static readonly Dictionary<string, string> WithoutDialog = new()
    {
        ["History"] = "No run has been recorded",
        ["Resume"] = "Pause",
        ["Show as settings"] = "Hide their settings",
        ["Hide their settings"] = "Show as settings",
        ["Show older changes"] = "setup",
        ["Run all checks"] = "All checks",
    };

    private readonly SharedCluster _cluster = new();
    private readonly SortedSet<string> _flaws = [];

    internal static IEnumerable<string> Routes =>
        from page in typeof(EtcdBrowserOptions).Assembly.GetTypes()
        where !page.IsDefined(typeof(ExcludeFromInteractiveRoutingAttribute))
        from route in page.GetCustomAttributes<Microsoft.AspNetCore.Components.RouteAttribute>()
            // Revoking a lease comes last, because it removes what other pages show.
        orderby route.Template == "/leases"
        select route.Template[1..];

    public async ValueTask InitializeAsync() => await _cluster.StartAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public Task Every_page_shows_and_offers_what_a_person_in_two_teams_may() => VisitAsync("two-teams", "orders billing", "Billing", mayChange: true);

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("root", null, "Orders Billing", true)]
    [InlineData("owner", "orders", "Orders", true)]
    [InlineData("viewer", "viewers", "Orders", false)]
    [InlineData("guest", "guests", "", false)]
    public Task Every_page_shows_and_offers_what_a_person_may(string person, string? groups, string visible, bool mayChange) =>
        VisitAsync(person, groups, visible, mayChange);

    private async Task VisitAsync(string person, string? groups, string visible, bool mayChange)
    {
        string[] services = visible.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        IPage page = await _cluster.SignInAsync(groups?.Split(' '));
        if (person == "two-teams")
            await ActAsBillingAsync(page);

        // Also the links that somebody of either team would send.
        (string Path, string[] Shown)[] pages =
        [
            .. from service in SharedCluster.Services
               where person != "root" || service == "Orders"
               from path in (string[])[$"?key=config/{service}/Limit", $"keys?folder=config/{service}@Production/", $"settings?layer=config/common/&layer=config/{service}/"]
               let text = path.Contains("folder", StringComparison.Ordinal) ? "Url" : path[0] == '?' ? "Modified" : $"{service}-value"
               select (path, services.Contains(service) ? (string[])[text] : []),
            .. Routes.Select(route => (route, ShownOfService[route] is { } text ? Array.ConvertAll(services, s => text.Replace("SERVICE", s, StringComparison.Ordinal)) : [])),
        ];
        foreach ((string path, string[] shown) in pages)
        {
            await GoToAsync(page, path);
            await CheckContentAsync(page, shown, [.. SharedCluster.Services.Except(services)], isLimited: person != "root" && path is not ("members" or "not-found"));
            // A page asks for the revision of its permissions as often as for its data, so two of those include a refresh.
            // The overview's survey is slower.
            long polls = await _cluster.CountCallsAsync("AuthStatus") + (person == "root" ? 0 : path == "" ? 4 : 2);
            await CheckUsabilityAsync(page, $"{person}-{Regex.Replace(path, @"\W+", "-")}");
            await UntilAsync(async () => await _cluster.CountCallsAsync("AuthStatus") >= polls);
            Assert.Empty(_cluster.Denials);
        }

        List<string> used = [];
        foreach ((string path, string[] shown) in pages)
        {
            // Each change starts from a freshly loaded page, whose buttons stay where they are.
            do
            {
                await _cluster.ResetSettingsAsync();
                await GoToAsync(page, path);
                if (shown is [var text, ..] && !used.Contains("Revoke"))
                    await Expect(page.GetByRole(AriaRole.Main)).ToContainTextAsync(text);

                await Expect(page.GetByRole(AriaRole.Main)).Not.ToContainTextAsync("Loading…");
            }
            while (await MakeChangeAsync(page, services.FirstOrDefault(), used));
        }

        Assert.Empty(_cluster.Denials);
        Assert.True(_flaws.Count == 0, string.Join('\n', _flaws));
        if (mayChange)
            Assert.Superset(new HashSet<string> { "Edit", "Delete", "Revert", "Add setting", "Trigger", "Pause", "Evict", "New key", "Delete this folder" }, used.ToHashSet());
        else
            Assert.Empty(used.Except(WithoutDialog.Keys));
    }

    // By way of another page, so that nothing of the previous one is left. Loading the application again would take much longer.
    internal static async Task GoToAsync(IPage page, string path)
    {
        await page.EvaluateAsync("Blazor.navigateTo('/not-found')");
        ILocator between = page.GetByRole(AriaRole.Heading, new() { Name = "Page not found" });
        await Expect(between).ToBeVisibleAsync();
        if (path == "not-found")
            return;

        await page.EvaluateAsync("path => Blazor.navigateTo('/' + path)", path);
        await Expect(between).ToHaveCountAsync(0);
        await Expect(page.GetByRole(AriaRole.Main).GetByRole(AriaRole.Heading).First).ToBeAttachedAsync();
    }

    private static async Task ActAsBillingAsync(IPage page)
    {
        ILocator services = page.GetByRole(AriaRole.Region, new() { Name = "Services" });
        await Expect(services).ToContainTextAsync("Orders");
        await page.Button("billing").ClickAsync();
        await Expect(services).ToContainTextAsync("Billing");
        await Expect(page.Button("billing")).ToHaveAttributeAsync("aria-pressed", "true");
        // One person has the dark theme, whose contrast differs.
        await page.GetByTitle("Toggle theme").ClickAsync();
        await Expect(page.Locator("body")).ToHaveAttributeAsync("data-theme", "dark");
    }

    private static async Task CheckContentAsync(IPage page, string[] shown, string[] hiddenServices, bool isLimited)
    {
        ILocator main = page.GetByRole(AriaRole.Main);
        foreach (string text in isLimited ? [.. shown, "hidden"] : shown)
            await Expect(main).ToContainTextAsync(text);

        await Expect(main).Not.ToContainTextAsync("Loading…");
        await Expect(Errors(page)).ToHaveTextAsync(Array.Empty<string>());
        Assert.DoesNotMatch(FalseNone, await main.InnerTextAsync());
        string all = await page.ContentAsync() + await page.EvaluateAsync<string>("[...document.querySelectorAll('textarea')].map(e => e.value).join()");
        Assert.All(hiddenServices, service => Assert.DoesNotMatch($"{service}(-value|-url|-0|/report|/cleanup)", all));
    }

    private async Task CheckUsabilityAsync(IPage page, string name)
    {
        await CheckAccessibilityAsync(page);
        foreach ((int width, int height) in ((int, int)[])[(390, 800), (1366, 650)])
        {
            await page.SetViewportSizeAsync(width, height);
            string[] cut = await page.EvaluateAsync<string[]>("""
                [...document.querySelectorAll('.top a, main')]
                    .filter(e => e.getBoundingClientRect().right > innerWidth || (e.matches('main') && e.scrollWidth > e.clientWidth)).map(e => e.tagName)
                """);
            _flaws.UnionWith(cut.Select(element => $"{page.Url}: {element} is wider than {width} pixels"));
            if (Environment.GetEnvironmentVariable("ETCD_SCREENSHOTS") is { } folder)
                await page.ScreenshotAsync(new() { Path = Path.Combine(folder, $"{name}-{width}.png") });
        }
    }

    private async Task CheckAccessibilityAsync(IPage page)
    {
        AxeResult result = await page.RunAxe(new AxeRunOptions { ResultTypes = [ResultType.Violations], Iframes = false });
        _flaws.UnionWith(
            from violation in result.Violations
            where violation.Impact is "serious" or "critical"
            from node in violation.Nodes
            select $"{page.Url}: {violation.Id} at {node.Target}. {node.Any.FirstOrDefault()?.Message}");
    }

    private static ILocator Errors(IPage page) => page.Locator("[role=alert]:visible, .problem");

    /// <summary>Uses buttons whose names are new, up to the first that opens a dialog. Returns whether there was one.</summary>
    private async Task<bool> MakeChangeAsync(IPage page, string? service, List<string> used)
    {
        // A triggered run ends too soon to be cancelled. WorkPageTests has one that lasts.
        const string Find = """
            used => [...document.querySelectorAll('main :is(button, fluent-button):not([disabled], .times *)')]
                .map(e => (e.dataset.name = e.role === 'switch' ? 'switch' : e.title || e.innerText.trim()))
                .find(name => name !== 'Cancel run' && !used.includes(name)) ?? null
            """;
        while (await page.EvaluateAsync<string?>(Find, used) is { } name)
        {
            used.Add(name);
            await page.Locator($"[data-name='{name}']").First.ClickAsync();
            if (WithoutDialog.TryGetValue(name, out string? result))
                await Expect(page.GetByRole(AriaRole.Main)).ToContainTextAsync(result);
            else
                await FinishDialogAsync(page, name, service);

            await Expect(Errors(page)).ToHaveTextAsync(Array.Empty<string>());
            if (result is null)
                return true;
        }

        return false;
    }

    private async Task FinishDialogAsync(IPage page, string button, string? service)
    {
        ILocator dialog = page.OpenDialog;
        await Expect(dialog).ToBeVisibleAsync();
        if (button is "Edit" or "Evict" or "New key")
        {
            // A dialog that is still fading in has too little contrast.
            await Expect(page.Locator("dialog[open]")).ToHaveCSSAsync("opacity", "1");
            await CheckAccessibilityAsync(page);
        }

        foreach (ILocator field in await dialog.Locator("textarea.editor, .field input:not([readonly], [maxlength])").AllAsync())
            await field.FillAsync(button == "New key" ? $"config/{service}/New" : button.Replace(" ", "", StringComparison.Ordinal));

        if (await page.Button("Review").CountAsync() > 0)
        {
            foreach (ILocator check in await dialog.Locator("input[type=checkbox]").AllAsync())
                await check.ClickAsync();

            await page.Button("Review").ClickAsync();
            await Expect(page.Button("Review")).ToHaveCountAsync(0);
        }

        await dialog.Locator("fluent-button").Last.ClickAsync();
        await Expect(dialog).ToHaveCountAsync(0);
        await page.WaitForFunctionAsync("() => document.activeElement !== document.body");
    }
}
