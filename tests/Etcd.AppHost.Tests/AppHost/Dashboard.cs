using Etcd.TestKit.Processes;
using Microsoft.Playwright;

namespace Etcd.AppHost.Tests.AppHost;

/// <summary>A page of the dashboard in a real browser.</summary>
internal sealed class Dashboard : IAsyncDisposable
{
    /// <summary><see cref="Patience"/> in Playwright's unit.</summary>
    public static readonly float Timeout = (float)Patience.TotalMilliseconds;

    private readonly IPlaywright _playwright;
    private readonly IBrowser _browser;

    private Dashboard(IPlaywright playwright, IBrowser browser, IPage page)
    {
        _playwright = playwright;
        _browser = browser;
        Page = page;
    }

    public IPage Page { get; }

    /// <summary>Opens an address, for a test with <c>[Needs("chromium")]</c>.</summary>
    public static async Task<Dashboard> OpenAsync(string url)
    {
        string chromium = ExternalPrograms.Resolve("chromium");
        IPlaywright playwright = await Playwright.CreateAsync();
        IBrowser browser = await playwright.Chromium.LaunchAsync(new()
        {
            ExecutablePath = chromium,
            Args =
            [
                "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
                // Its sandbox refuses to work for root.
                .. Environment.IsPrivilegedProcess ? ["--no-sandbox"] : Array.Empty<string>(),
            ],
        });
        IPage page = await browser.NewPageAsync(new() { ViewportSize = new() { Width = 1600, Height = 900 } });
        await page.GotoAsync(url, new() { Timeout = Timeout });
        return new Dashboard(playwright, browser, page);
    }

    /// <summary>The line of a resource.</summary>
    public ILocator Row(string resource) => Page.GetByRole(AriaRole.Row).Filter(new() { Has = Page.GetByText(resource, new() { Exact = true }) });

    public async ValueTask DisposeAsync()
    {
        await _browser.DisposeAsync();
        _playwright.Dispose();
    }
}
