using System.Text.Json.Nodes;
using Etcd.Client;
using Etcd.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace Etcd.VirtualTime.Tests.Rollouts;

/// <summary>Goal: a single route, logger or health check that becomes worse stops a rollout, whether it is live or by restart.</summary>
public sealed partial class RolloutTests
{
    [Theory]
    [InlineData(200, 500, "Calls to POST /checkout of orders i0: ")]
    [InlineData(200, 401, "Calls to POST /checkout of orders i0: ")]
    [InlineData(500, 500, null)]
    [InlineData(500, 200, null)]
    [Trait("Category", "CI")]
    public async Task A_route_with_little_traffic_is_judged_by_its_own_past(int before, int with, string? reason)
    {
        await PutAsync("Color", "red");
        WebApplication app = await StartHostAsync("i0", map: app =>
            app.MapPost("/checkout", () => Results.StatusCode(app.Configuration["Color"] == "blue" ? with : before)));
        await UntilReportsAsync(1);
        using HttpClient http = app.GetTestClient();
        for (int i = 0; i < 6; i++)
            await SendAsync();

        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", "1", TimeSpan.FromSeconds(30));
        while (!rollout.IsCompleted)
            await SendAsync();

        Assert.StartsWith(reason ?? "committed", (await rollout).AbortReason ?? "committed");

        // One call in 125.
        async Task SendAsync()
        {
            (await http.PostAsync(new Uri("/checkout", UriKind.Relative), null, Token)).Dispose();
            for (int i = 0; i < 124; i++)
                (await http.GetAsync(new Uri("/", UriKind.Relative), Token)).Dispose();
            await Task.Delay(TimeSpan.FromSeconds(2), Time, Token);
        }
    }

    [Theory]
    [InlineData("blue", 1_000, true)]
    [InlineData("blue", 8, false)]
    [InlineData(null, 1_000, false)]
    [Trait("Category", "CI")]
    public async Task An_error_that_a_worker_only_logs_counts_if_it_is_new_and_lasts(string? failsWith, int errors, bool aborts)
    {
        await PutAsync("Color", "red");
        WebApplication app = await StartHostAsync("i0");
        await UntilReportsAsync(1);
        ILogger logger = app.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Outbox");
        for (int i = 0; i < 60; i++)
            await WorkAsync();

        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", "1", TimeSpan.FromSeconds(30));
        while (!rollout.IsCompleted)
            await WorkAsync();

        Assert.StartsWith(aborts ? "The logger Outbox (event 7) of orders i0: it keeps" : "committed", (await rollout).AbortReason ?? "committed");

        async Task WorkAsync()
        {
            if ((failsWith is null || app.Configuration["Color"] == failsWith) && errors-- > 0)
                logger.Log(LogLevel.Error, 7, "Publishing failed", null, static (text, _) => text);
            await RequestAsync(app);
            await Task.Delay(TimeSpan.FromSeconds(1), Time, Token);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Category", "CI")]
    public async Task A_rare_route_that_fails_42_of_147_calls_aborts_with_default_options(int seed)
    {
        bool[] fails = [.. Enumerable.Range(0, 147).Select(static i => i < 42)];
        new Random(seed).Shuffle(fails);
        int calls = 0;
        await PutAsync("Color", "red");
        WebApplication app = await StartHostAsync("i0", map: app =>
            app.MapPost("/checkout", () => Results.StatusCode(app.Configuration["Color"] == "blue" && fails.ElementAtOrDefault(calls++) ? 500 : 200)));
        await UntilReportsAsync(1);
        for (int i = 0; i < 40; i++)
            await SendAsync();

        Task<EtcdRolloutProgress> rollout = Store.RollOutAsync(await PlanAsync("blue"), "ann", null, null, Token);
        while (!rollout.IsCompleted)
            await SendAsync();

        Assert.StartsWith("Calls to POST /checkout of orders i0: ", (await rollout).AbortReason);

        async Task SendAsync()
        {
            await CheckOutAsync(app, otherCalls: 49);
            await Task.Delay(TimeSpan.FromSeconds(60.0 / 147), Time, Token);
        }
    }

    [Theory]
    [InlineData(false, "Calls to POST /checkout of orders i0: ")]
    [InlineData(true, null)]
    [Trait("Category", "CI")]
    public async Task A_route_that_fails_one_call_in_eight_aborts_and_its_outage_on_all_instances_does_not(bool isOutage, string? reason)
    {
        (int calls, long start) = (0, Time.GetTimestamp());
        await PutAsync("Color", "red");
        WebApplication[] apps = [await StartAsync("i0"), await StartAsync("i1")];
        await UntilReportsAsync(2);
        for (int i = 0; i < 150; i++)
            await SendAsync();

        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", "1,100%", TimeSpan.FromSeconds(90));
        while (!rollout.IsCompleted)
            await SendAsync();

        Assert.StartsWith(reason ?? "committed", (await rollout).AbortReason ?? "committed");

        Task<WebApplication> StartAsync(string name) => StartHostAsync(name, map: app => app.MapPost("/checkout", () =>
        {
            bool fails = isOutage ? Time.GetElapsedTime(start).TotalSeconds is > 50 and < 67 : app.Configuration["Color"] == "blue" && ++calls % 8 == 0;
            return Results.StatusCode(fails ? 500 : 200);
        }));

        async Task SendAsync()
        {
            await Task.WhenAll(apps.Select(static app => CheckOutAsync(app, otherCalls: 20)));
            await Task.Delay(TimeSpan.FromMilliseconds(250), Time, Token);
        }
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(5, true)]
    [InlineData(20, true)]
    [Trait("Category", "CI")]
    public async Task A_rare_route_that_fails_two_calls_in_seven_aborts_however_many_canaries_share_them(int size, bool isByRestart)
    {
        var random = new Random(size);
        await PutAsync("Color", "red");
        List<WebApplication> apps = [];
        await StartAllAsync("old");
        await UntilReportsAsync(size);
        for (int i = 0; i < 5 * size + 40; i++)
            await SendAsync();

        EtcdRolloutOptions options = new() { Stages = [EtcdRolloutStage.Percent(100)], Restart = isByRestart ? ReplaceAsync : null, RestartTimeout = TimeSpan.FromSeconds(20) };
        Task<EtcdRolloutProgress> rollout = Store.RollOutAsync(await PlanAsync("blue"), "ann", null, options, Token);
        while (!rollout.IsCompleted)
            await SendAsync();

        Assert.Contains("Calls to POST /checkout of orders", (await rollout).AbortReason);

        async Task StartAllAsync(string name)
        {
            for (int i = 0; i < size; i++)
            {
                apps.Add(await StartHostAsync($"{name}{i}", map: app =>
                    app.MapPost("/checkout", () => Results.StatusCode(app.Configuration["Color"] == "blue" && random.Next(7) < 2 ? 500 : 200))));
            }
        }

        async Task ReplaceAsync(CancellationToken cancellation)
        {
            WebApplication[] old = [.. apps];
            await StartAllAsync($"new{random.Next()}-");
            apps.RemoveRange(0, size);
            await Task.Delay(TimeSpan.FromSeconds(1), Time, cancellation);
            await Task.WhenAll(old.Select(app => app.StopAsync(cancellation)));
        }

        // Once a second, as one call in 50.
        async Task SendAsync()
        {
            await CheckOutAsync(apps[random.Next(apps.Count)], otherCalls: 49);
            await Task.Delay(TimeSpan.FromSeconds(1), Time, Token);
        }
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task An_outage_of_a_route_stays_excused_once_the_old_instances_are_gone()
    {
        bool isDown = false;
        await PutAsync("Color", "red");
        List<WebApplication> apps = [await StartAsync("old")];
        await UntilReportsAsync(1);
        for (int i = 0; i < 40; i++)
            await SendAsync();

        Task<EtcdRolloutProgress> rollout = Store.RollOutAsync(await PlanAsync("blue"), "ann", null, new() { Restart = ReplaceAsync }, Token);
        while (!rollout.IsCompleted)
            await SendAsync();

        Assert.Null((await rollout).AbortReason);

        Task<WebApplication> StartAsync(string name) => StartHostAsync(name, map: app => app.MapPost("/checkout", () => Results.StatusCode(isDown ? 500 : 200)));

        async Task ReplaceAsync(CancellationToken cancellation)
        {
            apps.AddRange(await StartAsync("a"), await StartAsync("b"));
            isDown = true;
            await Task.Delay(TimeSpan.FromSeconds(18), Time, cancellation);
            isDown = false;
            await Task.Delay(TimeSpan.FromSeconds(5), Time, cancellation);
            WebApplication old = apps[0];
            apps.RemoveAt(0);
            await Task.Delay(TimeSpan.FromSeconds(1), Time, cancellation);
            await old.StopAsync(cancellation);
        }

        async Task SendAsync()
        {
            await Task.WhenAll(apps.ToArray().Select(static app => CheckOutAsync(app, otherCalls: 60)));
            await Task.Delay(TimeSpan.FromMilliseconds(500), Time, Token);
        }
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_route_without_a_past_is_named_if_it_refuses_calls()
    {
        EtcdRolloutProgress end = await RollOutByRestartAsync(
            (name, isNew) => StartHostAsync(name, map: app => _ = isNew ? app.MapPost("/checkout", static () => Results.Unauthorized()) : null),
            static (app, _) => CheckOutAsync(app, otherCalls: 124));

        Assert.Contains("Warning: too few calls to judge these routes of orders: POST /checkout.", end.Events);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_new_error_during_the_start_is_named()
    {
        EtcdRolloutProgress end = await RollOutByRestartAsync(
            (name, isNew) => StartHostAsync(name, map: app => app.Services.GetRequiredService<ILoggerFactory>().CreateLogger(isNew ? "Cache" : "Mail")
                .Log(LogLevel.Error, 3, "The value is ignored", null, static (text, _) => text)),
            static (app, _) => RequestAsync(app));

        Assert.Contains("Warning: not judged in orders: a new error that Cache (event 3) logged during the start.", end.Events);
    }

    [Theory]
    [InlineData(200, 401, 1_000, "Calls to POST /checkout of orders new: ")]
    [InlineData(200, 500, 1_000, "Calls to POST /checkout of orders new: ")]
    [InlineData(200, 500, 3, null)]
    [InlineData(401, 401, 1_000, null)]
    [InlineData(500, 500, 1_000, null)]
    [InlineData(500, 302, 1_000, null)]
    [Trait("Category", "CI")]
    public async Task A_new_instance_judges_a_rare_route_by_its_predecessor(int before, int with, int calls, string? reason)
    {
        EtcdRolloutProgress end = await RollOutByRestartAsync(
            (name, isNew) => StartHostAsync(name, map: app => app.MapPost("/checkout", () => Results.StatusCode(isNew && calls-- > 0 ? with : before))),
            static (app, _) => CheckOutAsync(app, otherCalls: 124));

        Assert.StartsWith(reason ?? "committed", end.AbortReason ?? "committed");
    }

    [Theory]
    [InlineData(12, null)]
    [InlineData(1_000, "Calls to POST /checkout of orders new: ")]
    [Trait("Category", "CI")]
    public async Task A_new_instance_may_be_slow_only_while_it_warms_up(int slowCalls, string? reason)
    {
        EtcdRolloutProgress end = await RollOutByRestartAsync(
            (name, isNew) => StartHostAsync(name, map: app =>
                app.MapPost("/checkout", () => Task.Delay(TimeSpan.FromSeconds(isNew && slowCalls-- > 0 ? 1.7 : 0), Time, Token))),
            static (app, _) => CheckOutAsync(app, otherCalls: 124),
            pauseSeconds: 0.5);

        Assert.StartsWith(reason ?? "committed", end.AbortReason ?? "committed");
    }

    [Theory]
    [InlineData(0, 1_000, true)]
    [InlineData(0, 5, false)]
    [InlineData(1_000, 1_000, false)]
    [Trait("Category", "CI")]
    public async Task A_new_instance_must_not_keep_logging_an_error_that_its_predecessor_never_logged(int oldErrors, int newErrors, bool aborts)
    {
        EtcdRolloutProgress end = await RollOutByRestartAsync((name, _) => StartHostAsync(name), (app, isNew) =>
        {
            if ((isNew ? newErrors-- : oldErrors--) > 0)
                app.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Outbox").Log(LogLevel.Error, 7, "", null, static (text, _) => text);
            return CheckOutAsync(app, otherCalls: 1);
        });

        Assert.StartsWith(aborts ? "The logger Outbox (event 7) of orders new: it keeps" : "committed", end.AbortReason ?? "committed");
        Assert.DoesNotContain(end.Events, static text => text.Contains("not judged", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(HealthStatus.Degraded, HealthStatus.Unhealthy, "The health check 'database' became worse on orders new.")]
    [InlineData(HealthStatus.Degraded, HealthStatus.Degraded, null)]
    [InlineData(HealthStatus.Unhealthy, HealthStatus.Degraded, null)]
    [Trait("Category", "CI")]
    public async Task A_health_check_of_a_new_instance_is_compared_by_its_status(HealthStatus before, HealthStatus with, string? reason)
    {
        EtcdRolloutProgress end = await RollOutByRestartAsync(
            (name, isNew) => StartHostAsync(name, b => b.Services.AddHealthChecks().AddCheck("database", () => new(isNew ? with : before))),
            static (app, _) => CheckOutAsync(app, otherCalls: 20));

        Assert.StartsWith(reason ?? "committed", end.AbortReason ?? "committed");
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_baseline_is_small_and_has_no_names()
    {
        await PutAsync("Color", "red");
        WebApplication app = await StartHostAsync(
            "old",
            static b => b.Services.AddHealthChecks().AddCheck("private", static () => HealthCheckResult.Degraded()),
            map: static app => Enumerable.Range(0, 300).ToList().ForEach(i => app.MapGet($"/private/{i}", static () => "")));
        using HttpClient http = app.GetTestClient();
        for (int i = 0; i < 300; i++)
        {
            (await http.GetAsync(new Uri($"/private/{i}", UriKind.Relative), Token)).Dispose();
            app.Services.GetRequiredService<ILoggerFactory>().CreateLogger("private").Log(LogLevel.Error, i, "private", null, static (text, _) => text);
        }

        await UntilReportsAsync(1);
        string candidate = "";
        await Store.RollOutAsync(await PlanAsync("blue"), "ann", null, new() { Restart = ReadAndFailAsync }, Token);

        JsonNode baseline = JsonNode.Parse(candidate)!["restart"]!["baselines"]!["orders"]!;
        Assert.InRange(baseline.ToJsonString().Length, 2_000, 5_000);
        Assert.DoesNotContain("private", candidate);

        async Task ReadAndFailAsync(CancellationToken cancellation)
        {
            EtcdRangeResult candidates = await Client.Kv.GetRangeAsync(EtcdRange.Prefix(Store.CandidatePrefix), null, cancellation);
            candidate = candidates.Items.Select(static item => item.Value.ToString()).First(static json => json.Contains("baselines", StringComparison.Ordinal));
            throw new InvalidOperationException();
        }
    }

    private static async Task CheckOutAsync(WebApplication app, int otherCalls)
    {
        using HttpClient http = app.GetTestClient();
        (await http.PostAsync(new Uri("/checkout", UriKind.Relative), null, Token)).Dispose();
        for (int i = 0; i < otherCalls; i++)
            (await http.GetAsync(new Uri("/", UriKind.Relative), Token)).Dispose();
    }

    /// <summary>Replaces one instance by another. Whichever is current works 30 times before the rollout, and then until its end.</summary>
    private async Task<EtcdRolloutProgress> RollOutByRestartAsync(
        Func<string, bool, Task<WebApplication>> start, Func<WebApplication, bool, Task> work, double pauseSeconds = 2)
    {
        await PutAsync("Color", "red");
        WebApplication current = await start("old", false);
        using var turn = new SemaphoreSlim(1);
        int restarts = 0;
        await UntilReportsAsync(1);
        for (int i = 0; i < 30; i++)
            await WorkAsync();

        Task<EtcdRolloutProgress> rollout = Store.RollOutAsync(await PlanAsync("blue"), "ann", null, new() { Restart = RestartAsync }, Token);
        while (!rollout.IsCompleted)
            await WorkAsync();
        return await rollout;

        async Task WorkAsync()
        {
            await turn.WaitAsync(Token);
            await work(current, restarts == 1);
            turn.Release();
            await Task.Delay(TimeSpan.FromSeconds(pauseSeconds), Time, Token);
        }

        async Task RestartAsync(CancellationToken cancellation)
        {
            WebApplication old = current, next = await start(restarts == 0 ? "new" : "restored", restarts == 0);
            await turn.WaitAsync(cancellation);
            (current, restarts) = (next, restarts + 1);
            turn.Release();
            await old.StopAsync(cancellation);
            await old.Configuration.GetEtcdProviders().Single().DisposeAsync();
        }
    }
}
