using System.Net.ServerSentEvents;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Aspire.Hosting.Testing;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Etcd.AppHost.Tests.AppHost;

/// <summary>Live settings end to end: the seeded shop under load, a user per service, and the Settings page in a real browser.</summary>
[Trait("Category", "Slow")]
[CollectionDefinition(nameof(ShopSettingsTests), DisableParallelization = true)] // The shop's load saturates two cores.
[Collection(nameof(ShopSettingsTests))]
public sealed partial class ShopSettingsTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [GeneratedRegex("Rejected revision.*config/common/Shop/Price.*between 1 and 999")]
    private static partial Regex Rejection { get; }

    [Fact]
    [Needs("chromium")]
    public async Task An_invalid_price_fails_no_order_and_the_settings_page_shows_who_rejected_it_and_reverts_it()
    {
        await using var app = new RunningAppHost { HasPassword = true };
        await app.InitializeAsync();
        SetDefaultExpectTimeout(Dashboard.Timeout);
        using HttpClient shop = app.Application.CreateHttpClient("shop", "http");
        await using Dashboard browser = await Dashboard.OpenAsync($"{app.Application.GetEndpoint("etcd-browser", "http")}settings?service=Orders");
        IPage page = browser.Page;
        page.SetDefaultTimeout(Dashboard.Timeout);
        ILocator instances = page.GetByRole(AriaRole.Region, new() { Name = "Instances" });
        ILocator history = page.GetByRole(AriaRole.Article).Filter(new() { HasText = "Shop/Price" });
        ILocator dialog = page.Locator("fluent-dialog-body");
        await Expect(instances).ToContainTextAsync("6 of 6 applied");
        (await shop.PutAsync("/load", null, Cancel)).EnsureSuccessStatusCode();

        await page.GetByLabel("Edit Shop:Price").ClickAsync();
        await dialog.GetByLabel("Value").FillAsync("-5");
        await dialog.GetByText("Review").ClickAsync();
        await dialog.GetByLabel("Author").FillAsync("ann");
        await dialog.GetByLabel("Comment").FillAsync("Winter sale");
        await dialog.GetByText("Save").ClickAsync();
        await Expect(dialog.GetByRole(AriaRole.Alert)).ToContainTextAsync("between 1 and 999");
        await dialog.GetByText("Save anyway").ClickAsync();

        foreach (string name in new[] { "orders-0", "orders-1", "orders-2", "scheduler-0", "scheduler-1", "shop" })
            await Expect(browser.Row(name)).ToContainTextAsync(Rejection);

        Assert.Equal(25, (decimal)(await ShipMoreAsync(shop))["price"]!);
        Assert.Equal("Degraded", await shop.GetStringAsync("/health", Cancel));

        await history.First.GetByRole(AriaRole.Button, new() { Name = "Revert" }).ClickAsync();
        await dialog.GetByText("Save").ClickAsync();

        await Expect(instances).ToContainTextAsync("6 of 6 applied");
        await Expect(history).ToContainTextAsync(["Revert revision", "Winter sale", "Seed from common.json"]);
        await Expect(history.Locator("b")).ToHaveTextAsync(["ann", "ann", "AppHost"]);
        await Expect(history.Locator("del")).ToHaveTextAsync(["-5", "25"]);
        await StatesAsync(shop).FirstAsync(
            state => state["shippers"]!.AsArray().Sum(s => s!["name"] is null ? 0 : s["partitions"]!.AsArray().Count) == 8, Cancel);
        JsonNode orders = (await StatesAsync(shop).FirstAsync(Cancel))["orders"]!;
        Assert.Equal((0, 0, 0), ((int)orders["errors"]!, (int)orders["lost"]!, (int)orders["doubled"]!));
    }

    /// <summary>Waits until new orders are placed and shipped, and returns the shop's order metrics.</summary>
    private static async Task<JsonNode> ShipMoreAsync(HttpClient shop)
    {
        long placed = (long)(await StatesAsync(shop).FirstAsync(Cancel))["orders"]!["placed"]!;
        return (await StatesAsync(shop).FirstAsync(state => (long)state["shipped"]! > placed + 60, Cancel))["orders"]!;
    }

    private static async IAsyncEnumerable<JsonNode> StatesAsync(HttpClient shop)
    {
        using var limit = new CancellationTokenSource(Patience);
        await using Stream live = await shop.GetStreamAsync("/live", limit.Token);
        await foreach (SseItem<string> state in SseParser.Create(live).EnumerateAsync(limit.Token))
            yield return JsonNode.Parse(state.Data)!;
    }
}
