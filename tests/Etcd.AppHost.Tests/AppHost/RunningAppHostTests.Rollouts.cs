using System.Diagnostics;
using System.Net;
using System.Text.Json;
using Aspire.Hosting.Testing;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Etcd.AppHost.Tests.AppHost;

public sealed partial class RunningAppHostTests
{
    // The attribute http.response.status_code = 502 in protobuf.
    private const string BadGateway = "http.response.status_code\u0012\u0003\u0018\u00f6\u0003";

    private static readonly string[] s_orders = ["orders-0", "orders-1", "orders-2"];

    /// <summary>
    /// A rollout also ends when its driver cannot renew its lease, as on a saturated machine. So only <see cref="TourTests"/>, which has the
    /// machine to itself, adds the shop's load.
    /// </summary>
    [Fact]
    [Needs("chromium")]
    public Task A_setting_that_fails_orders_reaches_one_instance_and_takes_itself_back_and_a_good_one_reaches_all() =>
        RollOutBadAndGoodSettingAsync(underLoad: false);

    /// <summary>A step of README's tour. The test orders from each instance itself, to see which settings it runs.</summary>
    internal async Task RollOutBadAndGoodSettingAsync(bool underLoad)
    {
        SetDefaultExpectTimeout(Dashboard.Timeout);
        using HttpClient shop = app.Application.CreateHttpClient("shop", "http");
        await using Dashboard browser = await Dashboard.OpenAsync($"{app.Application.GetEndpoint("etcd-browser", "http")}settings?service=Orders");
        IPage page = browser.Page;
        page.SetDefaultTimeout(Dashboard.Timeout);
        ILocator history = page.GetByRole(AriaRole.Article);
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Instances" })).ToContainTextAsync("6 of 6 applied");
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        try
        {
            // Only its health can end a stage that bakes for an hour.
            await ReviewAsync(page, "CHF", bakeSeconds: 3600);
            var clock = Stopwatch.StartNew();
            Task<List<TimeSpan>[]> refusals = Task.WhenAll(s_orders.Select(name => OrderUntilAsync(name, clock, enough.Token)));
            // The load saturates a small machine, so it does not run while a dialog is filled in.
            if (underLoad)
                (await shop.PutAsync("/load", null, Cancel)).EnsureSuccessStatusCode();
            await page.GetByText("Start rollout").ClickAsync();
            await Expect(history.First).ToContainTextAsync("Rollout aborted, nothing changed.");
            await Task.WhenAll(s_orders.Select(name => WaitForCurrencyAsync(name, "EUR")));
            await enough.CancelAsync();
            await shop.DeleteAsync("/load", Cancel);

            await Expect(history.First).ToContainTextAsync("HTTP requests of Orders orders-");
            string entry = await history.First.InnerTextAsync();
            string canary = Assert.Single(s_orders, name => entry.Contains($"HTTP requests of Orders {name}", StringComparison.Ordinal));
            // The shop's load may cause the abort before one of this test's orders is refused. The instances' metrics count both.
            await app.Receiver.WaitForAsync("metrics", canary, BadGateway);
            string[] failing = [.. app.Receiver.Received("metrics").Where(static body => body.Contains(BadGateway, StringComparison.Ordinal))];
            Assert.Equal([canary], s_orders.Where(name => failing.Any(body => body.Contains(name, StringComparison.Ordinal))));
            Assert.DoesNotContain(s_orders.Zip(await refusals), instance => instance.First != canary && instance.Second.Count > 0);
            await Expect(history.First.Locator("del, ins")).ToHaveTextAsync(["EUR", "CHF"]);
            await Expect(history.First.GetByText("Revert")).ToHaveCountAsync(0);
            await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Rollout" }).GetByRole(AriaRole.Alert)).ToContainTextAsync(canary);
            if ((await refusals).SingleOrDefault(static times => times.Count > 0) is { } refused)
                TestContext.Current.TestOutputHelper!.WriteLine($"{canary} refused orders for {(refused[^1] - refused[0]).TotalSeconds:0.0} s. {entry}");

            await ReviewAsync(page, "USD", bakeSeconds: 0);
            // The load may have ended within the canary's last whole second.
            await page.GetByLabel("Less traffic").CheckAsync();
            using var committed = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
            Task orders = Task.WhenAll(s_orders.Select(name => OrderUntilAsync(name, clock, committed.Token)));
            await page.GetByText("Start rollout").ClickAsync();
            await Expect(history.First).ToContainTextAsync("Rolled out gradually.");
            await committed.CancelAsync();
            await orders;
            await Task.WhenAll(s_orders.Select(name => WaitForCurrencyAsync(name, "USD")));
        }
        finally
        {
            await enough.CancelAsync();
            await shop.DeleteAsync("/load", CancellationToken.None);
        }
    }

    private static async Task ReviewAsync(IPage page, string currency, int bakeSeconds)
    {
        ILocator dialog = page.Locator("fluent-dialog-body");
        await page.GetByLabel("Edit Payment:Currency").ClickAsync();
        await dialog.GetByLabel("Value").FillAsync(currency);
        await dialog.GetByText("Review").ClickAsync();
        await Expect(dialog).ToContainTextAsync("This change affects 3 instances of Orders.");
        await dialog.GetByLabel("Roll out gradually").CheckAsync();
        await dialog.GetByLabel("Bake time").FillAsync($"{bakeSeconds}");
    }

    /// <summary>Returns when the instance's payments were refused.</summary>
    private async Task<List<TimeSpan>> OrderUntilAsync(string instance, Stopwatch clock, CancellationToken enough)
    {
        using HttpClient orders = app.Application.CreateHttpClient(instance, "http");
        using var turns = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        List<TimeSpan> refusals = [];
        while (!enough.IsCancellationRequested && await turns.WaitForNextTickAsync(Cancel))
        {
            using HttpResponseMessage answer = await orders.PutAsync($"/orders/{instance}/{Guid.NewGuid():N}", null, Cancel);
            // An election on a busy machine causes a 503, which has nothing to do with the setting.
            if (!answer.IsSuccessStatusCode && answer.StatusCode != HttpStatusCode.ServiceUnavailable)
                refusals.Add(clock.Elapsed);
        }

        return refusals;
    }

    private async Task WaitForCurrencyAsync(string instance, string currency)
    {
        using HttpClient orders = app.Application.CreateHttpClient(instance, "http");
        await UntilAsync(async () =>
        {
            using HttpResponseMessage answer = await orders.PutAsync($"/orders/{instance}/{Guid.NewGuid():N}", null, Cancel);
            return answer.IsSuccessStatusCode && (await answer.Content.ReadFromJsonAsync<JsonElement>(Cancel)).GetProperty("currency").GetString() == currency;
        }, $"{instance} to charge {currency}");
    }
}
