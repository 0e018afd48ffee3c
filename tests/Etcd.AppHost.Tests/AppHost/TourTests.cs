using System.Text.RegularExpressions;
using Aspire.Hosting.Testing;
using Etcd.Client;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Etcd.AppHost.Tests.AppHost;

/// <summary>The four steps of README's tour, in a real browser.</summary>
[Trait("Category", "Slow")]
[CollectionDefinition(nameof(TourTests), DisableParallelization = true)] // The shop's load takes a small machine's whole CPU.
[Collection(nameof(TourTests))]
public sealed class TourTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    [Needs("chromium")]
    public async Task Each_step_does_what_README_says(int members)
    {
        SetDefaultExpectTimeout(Dashboard.Timeout);
        await using var app = new RunningAppHost { Members = members };
        await app.InitializeAsync();

        await KillTheLeaderAsync(app.Application);
        await MoveTheSliderAsync(app.Application);
        await new RunningAppHostTests(app).RollOutBadAndGoodSettingAsync(underLoad: true);

        string endpoint = app.Application.GetEndpoint("etcd-0", "client").GetLeftPart(UriPartial.Authority);
        string[] etcdctl = ["run", "--no-build", "-c", new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name, "--project", "packages/Etcd.Ctl", "--"];
        CommandResult put = await CapturedProcess.RunAsync(
            "dotnet", [.. etcdctl, "--endpoints", endpoint, "put", "greeting", "hello"], folder: Repository.Root, cancellation: Cancel);
        Assert.True(put is { ExitCode: 0, Stdout: "OK\n" }, put.ToString());
    }

    private static async Task KillTheLeaderAsync(DistributedApplication application)
    {
        await using Dashboard shop = await Dashboard.OpenAsync(application.GetEndpoint("shop", "http").ToString());
        IPage page = shop.Page;
        page.SetDefaultTimeout(Dashboard.Timeout);
        await page.GetByText("Generate load").ClickAsync();
        await Expect(page.Locator("#placed")).ToHaveTextAsync(new Regex(@"\d{3}"));

        await page.GetByText("Kill the leader").ClickAsync();

        await Expect(page.GetByText("took over from").First).ToBeVisibleAsync();
        const string Placed = "+document.getElementById('placed').textContent.replace(/\\D/g, '')";
        await page.WaitForFunctionAsync($"before => {Placed} > before + 200", await page.EvaluateAsync<int>(Placed));
        await Expect(page.Locator("h1")).ToContainTextAsync(", 0 lost, 0 duplicated");
        await page.Locator("#load").ClickAsync();
        await Expect(page.Locator("#load")).ToHaveAttributeAsync("aria-pressed", "false");
    }

    private static async Task MoveTheSliderAsync(DistributedApplication application)
    {
        await using var client = new EtcdClient((await application.GetConnectionStringAsync("etcd", Cancel))!);
        await client.Kv.PutAsync("newest", "", cancellationToken: Cancel);
        await using Dashboard browser = await Dashboard.OpenAsync($"{application.GetEndpoint("etcd-browser", "http")}keys");
        ILocator key = browser.Page.GetByRole(AriaRole.Treeitem).Filter(new() { HasText = "newest" });
        await Expect(key).ToBeVisibleAsync();

        await browser.Page.GetByRole(AriaRole.Slider).PressAsync("Home");
        await Expect(key).ToHaveCountAsync(0);
        await browser.Page.GetByRole(AriaRole.Slider).PressAsync("End");
        await Expect(key).ToBeVisibleAsync();
    }
}
