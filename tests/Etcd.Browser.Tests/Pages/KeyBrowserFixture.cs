using System.Reflection;
using System.Security.Cryptography;
using Etcd.Client;
using Etcd.Testing;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;

namespace Etcd.Browser.Tests.Pages;

/// <summary>A member, the program that shows it, and a real browser to look at it. Each test has its own keys.</summary>
public sealed class KeyBrowserFixture : IAsyncLifetime
{
    /// <summary><see cref="Patience"/> in Playwright's unit.</summary>
    private static readonly float Timeout = (float)Patience.TotalMilliseconds;

    private static readonly string Program =
        typeof(KeyBrowserFixture).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(static a => a.Key == "EtcdBrowser").Value!;

    private readonly string? _rootPassword;
    private EtcdTestServer? _etcd;
    private CapturedProcess? _program;
    private IPlaywright? _playwright;
    private IBrowser? _browser;

    public KeyBrowserFixture()
        : this(null)
    {
    }

    private KeyBrowserFixture(string? rootPassword) => _rootPassword = rootPassword;

    public static RSA ServiceKey { get; } = RSA.Create(2048);

    public EtcdTestServer Etcd => _etcd!;

    public EtcdClient Client { get; private set; } = null!;

    public string Address { get; } = $"http://127.0.0.1:{FreePorts.Take()}";

    /// <summary>Makes a member look as it does behind a port forward. Pages dial advertised URLs, and port 2379 may be another store's.</summary>
    internal static string UnreachableUrlFlag => $"--advertise-client-urls=http://127.0.0.1:{FreePorts.Take()}";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>Starts a store where people have to sign in.</summary>
    public static async Task<KeyBrowserFixture> WithUsersAsync(string rootPassword)
    {
        var store = new KeyBrowserFixture(rootPassword);
        await store.InitializeAsync();
        return store;
    }

    public async ValueTask InitializeAsync()
    {
        if (!ExternalPrograms.IsInstalled("chromium"))
            return;

        _etcd = await EtcdTestServer.StartAsync(new() { RootPassword = _rootPassword }, Cancel);
        Client = _etcd.CreateClient();
        await ShowAsync(_etcd.Url);
    }

    /// <summary>Starts only the program and the browser, for a test that has its own member.</summary>
    internal async Task ShowAsync(string endpoint, Dictionary<string, string>? variables = null)
    {
        variables = new(variables ?? []) { ["ETCD_BROWSER_PUBLIC_KEY_orders"] = ServiceKey.ExportSubjectPublicKeyInfoPem() };
        _program = CapturedProcess.Start(Program, ["--endpoints", endpoint, "--listen", Address], variables, folder: Path.GetTempPath());
        await _program.WaitForLineAsync(Address, Cancel);
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(new()
        {
            ExecutablePath = ExternalPrograms.Resolve("chromium"),
            Args =
            [
                "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
                // Its sandbox refuses to work for root.
                .. Environment.IsPrivilegedProcess ? ["--no-sandbox"] : Array.Empty<string>(),
            ],
        });
    }

    internal async Task StopProgramAsync()
    {
        await _program!.DisposeAsync();
        _program = null;
    }

    /// <summary>Opens a page as a new visitor. Closes those of earlier tests, which would keep rendering every change.</summary>
    /// <param name="path">What follows the address.</param>
    /// <param name="width">The width of the window; that of a phone makes it one.</param>
    internal async Task<IPage> OpenAsync(string path = "", int width = 1280)
    {
        foreach (IBrowserContext earlier in _browser!.Contexts.ToArray())
            await earlier.CloseAsync();

        bool isPhone = width < 500;
        IBrowserContext visitor = await _browser.NewContextAsync(new() { ViewportSize = new() { Width = width, Height = 800 }, IsMobile = isPhone, HasTouch = isPhone });
        visitor.SetDefaultTimeout(Timeout);
        IPage page = await visitor.NewPageAsync();
        await page.GotoAsync($"{Address}/{path}");
        return page;
    }

    /// <summary>Waits until something holds on a page.</summary>
    internal static ILocatorAssertions Expect(ILocator what)
    {
        Assertions.SetDefaultExpectTimeout(Timeout);
        return Assertions.Expect(what);
    }

    public async ValueTask DisposeAsync()
    {
        if (_browser is not null)
            await _browser.DisposeAsync();

        _playwright?.Dispose();
        if (_program is not null)
            await _program.DisposeAsync();

        if (Client is not null)
            await Client.DisposeAsync();

        if (_etcd is not null)
            await _etcd.DisposeAsync();
    }
}
