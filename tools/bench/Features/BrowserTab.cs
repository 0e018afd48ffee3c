using Etcd.Bench.AppHost;
using Etcd.Bench.Compare;
using Microsoft.Playwright;

namespace Etcd.Bench.Features;

/// <summary>Etcd.Browser for a cluster, and a tab of Chromium to look at it.</summary>
internal sealed class BrowserTab : IAsyncDisposable
{
    private readonly string _address = $"http://127.0.0.1:{RunningServer.FreePorts(1)[0]}";
    private readonly ProcessFamily _program;
    private IPlaywright? _playwright;
    private IBrowser? _chromium;
    private IPage? _page;

    public BrowserTab(string executable, string[] urls) =>
        _program = new(Path.GetTempPath(), [executable, "--endpoints", string.Join(',', urls), "--listen", _address]);

    public static string FindChromium() =>
        Environment.GetEnvironmentVariable("PATH")!.Split(':').Select(static folder => Path.Combine(folder, "chromium")).FirstOrDefault(File.Exists)
            ?? throw new SetupException("The pages need chromium on the PATH.");

    public async Task StartAsync(CancellationToken stop)
    {
        await _program.ReadAsync("The key browser is listening", stop);
        _playwright = await Playwright.CreateAsync();
        _chromium = await _playwright.Chromium.LaunchAsync(new()
        {
            ExecutablePath = FindChromium(),
            Args = ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update", "--disable-sync"],
        });
        _page = await _chromium.NewPageAsync();
    }

    /// <summary>Loads a page, and waits until it has an element.</summary>
    public async Task ShowAsync(string path, string selector)
    {
        await _page!.GotoAsync($"{_address}/{path}");
        // Polls on every animation frame; a locator would back off.
        await _page.WaitForFunctionAsync("selector => document.querySelector(selector) !== null", selector);
    }

    /// <summary>Leaves the page, which would keep reading the store.</summary>
    public Task LeaveAsync() => _page!.GotoAsync("about:blank");

    public async ValueTask DisposeAsync()
    {
        using ProcessFamily program = _program;
        using IPlaywright? playwright = _playwright;
        if (_chromium is not null)
            await _chromium.DisposeAsync();
    }
}
