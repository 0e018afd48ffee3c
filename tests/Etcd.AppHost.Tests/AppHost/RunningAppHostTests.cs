using System.Net;
using System.Net.ServerSentEvents;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Aspire.Hosting.Testing;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Etcd.AppHost.Tests.AppHost;

/// <summary>What a user sees of the running application: the dashboard's page, traces, and whether the cluster is well.</summary>
[Trait("Category", "CI")]
public sealed partial class RunningAppHostTests(RunningAppHost app) : IClassFixture<RunningAppHost>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    [Needs("chromium")]
    public async Task The_dashboard_shows_three_healthy_members_below_their_cluster()
    {
        await using Dashboard dashboard = await Dashboard.OpenAsync((await app.Application.GetDashboardUrlAsync(Cancel)).ToString());

        await Expect(dashboard.Page.GetByRole(AriaRole.Row, new() { Name = "etcd cluster: etcd" }))
            .ToContainTextAsync("Leader: etcd-", new() { Timeout = Dashboard.Timeout });
        foreach (string name in new[] { "etcd-0", "etcd-1", "etcd-2" })
        {
            ILocator row = dashboard.Row(name);
            await Expect(row).ToContainTextAsync("Running", new() { Timeout = Dashboard.Timeout });
            await Expect(row).Not.ToContainTextAsync("Unhealthy");
            foreach (string url in new[] { "client", "health", "metrics", "peer" })
                await Expect(row.GetByRole(AriaRole.Link, new() { Name = url, Exact = true })).ToHaveCountAsync(1);
        }
    }

    [Fact]
    [Needs("chromium")]
    public async Task The_clusters_row_links_to_its_keys_settings_and_health()
    {
        await using Dashboard dashboard = await Dashboard.OpenAsync((await app.Application.GetDashboardUrlAsync(Cancel)).ToString());
        ILocator row = dashboard.Page.GetByRole(AriaRole.Row, new() { Name = "etcd cluster: etcd" });
        Uri browser = app.Application.GetEndpoint("etcd-browser", "http");
        using var http = new HttpClient();

        Assert.Equal(new Uri(browser, "keys"), await LinkAsync(row, "keys"));
        Assert.Equal(new Uri(browser, "settings"), await LinkAsync(row, "settings"));
        Assert.Contains("\"health\"", await http.GetStringAsync(await LinkAsync(row, "health"), Cancel), StringComparison.Ordinal);
    }

    [Fact]
    [Needs("chromium")]
    public async Task The_shop_links_to_the_browser_and_to_the_dashboard_without_its_token()
    {
        await using Dashboard shop = await Dashboard.OpenAsync(app.Application.GetEndpoint("shop", "http").ToString());
        ILocator tools = shop.Page.GetByRole(AriaRole.Navigation);

        Assert.Equal(app.Application.GetEndpoint("etcd-browser", "http"), await LinkAsync(tools, "Key browser"));
        Assert.Equal(new Uri(await app.Application.GetDashboardUrlAsync(Cancel), "/"), await LinkAsync(tools, "Aspire dashboard"));
    }

    [Fact]
    [Needs("chromium")]
    public async Task The_shops_headline_keeps_clear_of_its_links_and_buttons()
    {
        await using Dashboard shop = await Dashboard.OpenAsync(app.Application.GetEndpoint("shop", "http").ToString());
        await LinkAsync(shop.Page.GetByRole(AriaRole.Navigation), "Key browser");

        foreach (int width in new[] { 400, 800, 1300, 1920 })
        {
            await shop.Page.SetViewportSizeAsync(width, 900);
            double gap = await shop.Page.EvaluateAsync<double>("""
                () => {
                    const [links, headline, buttons] = ['nav', 'h1', '.actions'].map(s => document.querySelector(s).getBoundingClientRect());
                    return Math.min(headline.top - links.bottom, buttons.top - headline.bottom);
                }
                """);
            Assert.True(gap >= 12, $"{gap} px at a width of {width}");
        }
    }

    /// <summary>The page gets one real state with errors added, and then loses its connection. Its requests are refused.</summary>
    [Fact]
    [Needs("chromium")]
    public async Task The_shop_shows_errors_in_red()
    {
        const string Red = "rgb(200, 50, 30)";
        using HttpClient http = app.Application.CreateHttpClient("shop", "http");
        await using Stream live = await http.GetStreamAsync("/live", Cancel);
        JsonNode state = await SseParser.Create(live).EnumerateAsync(Cancel)
            .Select(static item => JsonNode.Parse(item.Data)!).FirstAsync(static s => s["members"]!.AsArray().Count > 0, Cancel);
        state["orders"]!["errors"] = 3;
        state["members"]![0]!["problem"] = "disk is full";
        await using Dashboard shop = await Dashboard.OpenAsync("about:blank");
        IPage page = shop.Page;
        await page.RouteAsync("**/live", route => route.FulfillAsync(
            new() { ContentType = "text/event-stream", Body = $"retry: 600000\ndata: {state.ToJsonString()}\n\n" }));
        await page.RouteAsync("**/leader", static route => route.FulfillAsync(new() { Status = 409 }));

        await page.GotoAsync(http.BaseAddress!.ToString());
        await page.GetByText("Kill the leader").ClickAsync();

        foreach (string text in new[] { "3 errors", "disk is full", "Connection to the shop lost", "Could not kill the leader" })
        {
            await Expect(page.GetByText(text)).ToBeVisibleAsync(new() { Timeout = Dashboard.Timeout });
            await Expect(page.GetByText(text)).ToHaveCSSAsync("color", Red);
        }
    }

    /// <summary>If Aspire finds an endpoint twice, it stops following all resources. It looks only for those of shown URLs.</summary>
    [Theory]
    [InlineData("etcd-0", 4)]
    [InlineData("etcd-browser", 1)]
    [InlineData("shop", 1)]
    [InlineData("orders-0", 1)]
    public void The_shown_URLs_need_no_endpoint(string name, int count)
    {
        Assert.True(app.Application.ResourceNotifications.TryGetCurrentState(name, out ResourceEvent? now));
        Assert.Equal(count, now.Snapshot.Urls.Length);
        Assert.All(now.Snapshot.Urls, url => Assert.Equal((null, false, "http"), (url.Name, url.IsInactive, new Uri(url.Url).Scheme)));
    }

    [Fact]
    public async Task A_put_of_a_sample_is_one_trace_down_to_the_member_and_there_are_none_of_probes()
    {
        const string Trace = "4bf92f3577b34da6a3ce929d0e0e4736";
        string id = Encoding.Latin1.GetString(Convert.FromHexString(Trace));
        using HttpClient shop = app.Application.CreateHttpClient("shop", "http");
        using var request = new HttpRequestMessage(HttpMethod.Put, "/settings/Color") { Content = JsonContent.Create("crimson") };
        request.Headers.Add("traceparent", $"00-{Trace}-00f067aa0ba902b7-01");

        using HttpResponseMessage answer = await shop.SendAsync(request, Cancel);

        Assert.Equal(HttpStatusCode.NoContent, answer.StatusCode);
        await app.Receiver.WaitForAsync("traces", id, "Etcd.Client", "shop");
        await app.Receiver.WaitForAsync("traces", id, "/oncepb.KV/Put", "etcd-");
        await app.Receiver.WaitForAsync("traces", id, "waiting", "log", "sync", "majority", "apply", "etcd-");
        await app.Receiver.WaitForAsync("metrics", "rpc.server.call.duration", "etcdserverpb.KV/Put", "etcd.server.wal.sync.duration", "etcd-");
        Assert.All(["/raft", "/health", "/leases"], path =>
            Assert.DoesNotContain(app.Receiver.Received("traces"), body => body.Contains(path, StringComparison.Ordinal)));
        // Members are asked all the time. The command that makes one the leader, which another test uses, asks once.
        Assert.InRange(app.Receiver.Received("traces").Count(body => body.Contains("Maintenance/Status", StringComparison.Ordinal)), 0, 1);
    }

    /// <summary>A caller that has no answer asks again, perhaps another instance.</summary>
    [Fact]
    public async Task Two_instances_of_the_orders_service_number_a_customers_orders_and_place_each_once()
    {
        using HttpClient first = app.Application.CreateHttpClient("orders-0", "http");
        using HttpClient second = app.Application.CreateHttpClient("orders-1", "http");

        Assert.Equal(1, await PlaceAsync(first, "a"));
        Assert.Equal(1, await PlaceAsync(second, "a"));
        int[] numbers = await Task.WhenAll(Enumerable.Range(0, 10).Select(i => PlaceAsync(i % 2 == 0 ? first : second, $"b{i}")));
        Assert.Equal(Enumerable.Range(2, 10), numbers.Order());

        static async Task<int> PlaceAsync(HttpClient orders, string id)
        {
            using HttpResponseMessage answer = await orders.PutAsync($"/orders/somebody/{id}", null, Cancel);
            return (await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>(Cancel)).GetProperty("number").GetInt32();
        }
    }

    [Fact]
    public async Task Members_and_the_cluster_show_how_they_are_and_take_commands()
    {
        ResourceNotificationService states = app.Application.ResourceNotifications;
        await states.WaitForResourceAsync("etcd", static e => Shown(e, "Leader") is string and not "none" && Shown(e, "Failure tolerance") is 1, Cancel);

        await RunAsync("etcd-1", "lead");
        await states.WaitForResourceAsync("etcd-1", static e => Shown(e, "Role") is "leader" && Shown(e, "Revision") is long, Cancel);
        await states.WaitForResourceAsync("etcd", static e => Shown(e, "Leader") is "etcd-1", Cancel);
        await states.WaitForResourceAsync("etcd-1", static e => e.Snapshot.IconName == "Crown", Cancel);
        await states.WaitForResourceAsync("etcd-0", static e => e.Snapshot.IconName == "Database", Cancel);

        await RunAsync("etcd-1", "defragment");
        await RunAsync("etcd", "compact");
        string saved = (await RunAsync("etcd", "snapshot")).Message!["Saved ".Length..];
        Assert.NotEqual(0, new FileInfo(saved).Length);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(saved));
        Assert.Contains("/etcd-*.db", File.ReadAllLines(Path.Combine(Path.GetDirectoryName(saved)!, ".gitignore")));
        File.Delete(saved);

        static object? Shown(ResourceEvent e, string name) => e.Snapshot.Properties.FirstOrDefault(p => p.Name == name)?.Value;

        async Task<ExecuteCommandResult> RunAsync(string resource, string command)
        {
            ExecuteCommandResult result = await app.Application.ResourceCommands.ExecuteCommandAsync(resource, command, Cancel);
            Assert.True(result.Success, result.Message);
            return result;
        }
    }

    /// <summary>Samples wait for a healthy cluster, and are to start without some members.</summary>
    [Fact]
    public async Task The_cluster_is_healthy_while_a_majority_of_its_members_is()
    {
        await RunAsync("etcd-0", KnownResourceCommands.StopCommand);
        await IsAsync(HealthStatus.Healthy);

        await RunAsync("etcd-1", KnownResourceCommands.StopCommand);
        await IsAsync(HealthStatus.Unhealthy);

        await RunAsync("etcd-0", KnownResourceCommands.StartCommand);
        await RunAsync("etcd-1", KnownResourceCommands.StartCommand);
        await app.Application.ResourceNotifications.WaitForResourceHealthyAsync("etcd-0", Cancel);
        await app.Application.ResourceNotifications.WaitForResourceHealthyAsync("etcd-1", Cancel);
        await IsAsync(HealthStatus.Healthy);

        async Task RunAsync(string member, string command) =>
            Assert.True((await app.Application.ResourceCommands.ExecuteCommandAsync(member, command, Cancel)).Success);

        async Task IsAsync(HealthStatus expected)
        {
            HealthCheckService checks = app.Application.Services.GetRequiredService<HealthCheckService>();
            await UntilAsync(async () => (await checks.CheckHealthAsync(static c => c.Name == "etcd_check", Cancel)).Status == expected);
        }
    }

    private static async Task<Uri> LinkAsync(ILocator parent, string name) =>
        new((await parent.GetByRole(AriaRole.Link, new() { Name = name, Exact = true }).GetAttributeAsync("href", new() { Timeout = Dashboard.Timeout }))!);
}
