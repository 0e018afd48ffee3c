using Etcd.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Etcd.VirtualTime.Tests.Rollouts;

/// <summary>Goal: a stage passes only on evidence, and what it could not try is named.</summary>
public sealed partial class RolloutTests
{
    private static readonly EtcdRolloutOptions Short = new() { Bake = TimeSpan.FromSeconds(20) };

    [Fact]
    [Trait("Category", "CI")]
    public async Task New_failures_on_all_instances_are_inconclusive()
    {
        WebApplication[] apps = [];
        apps = await StartFleetAsync(3, _ => apps.Any(static app => app.Configuration["Color"] == "blue") ? 500 : 200);

        EtcdRolloutProgress end = await RollOutUnderTrafficAsync(apps, Short);

        Assert.StartsWith("Inconclusive: HTTP requests of orders i0: ", end.AbortReason);
        Assert.Equal(EtcdSettingsFailure.Inconclusive, end.Failure);
    }

    [Theory]
    [InlineData(500, 200, 0)]
    [InlineData(404, 200, 0)]
    [InlineData(500, 302, 0)]
    [InlineData(500, 200, 8)]
    [Trait("Category", "CI")]
    public async Task A_fix_for_a_service_that_fails_gets_through(int status, int normal, int healthySeconds)
    {
        long start = Time.GetTimestamp();
        WebApplication[] apps = await StartFleetAsync(3, color => color == "blue" || Time.GetElapsedTime(start).TotalSeconds < healthySeconds ? normal : status);

        Assert.Null((await RollOutUnderTrafficAsync(apps, Short)).AbortReason);
    }

    [Theory]
    [InlineData("4xx", EtcdRolloutPhase.Committed)]
    [InlineData("latency", EtcdRolloutPhase.Aborted)]
    [Trait("Category", "CI")]
    public async Task A_kill_switch_passes_only_if_its_effect_is_expected(string effect, EtcdRolloutPhase end)
    {
        WebApplication[] apps = await StartFleetAsync(2, static color => color == "blue" ? 404 : 200);

        Assert.Equal(end, (await RollOutUnderTrafficAsync(apps, Short with { ExpectedEffects = [effect] })).Phase);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_quiet_service_that_refuses_its_few_requests_does_not_pass()
    {
        using HttpClient http = (await StartFleetAsync(1, static color => color == "blue" ? 400 : 200))[0].GetTestClient();
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", "1", Short.Bake);
        await UntilStageAsync(1);
        for (int i = 0; i < 3; i++)
            (await http.GetAsync(new Uri("/status", UriKind.Relative), Token)).Dispose();

        await UntilAsync(async () => await Store.GetRolloutProgressAsync(Token) is { Doubt: not null });
        Assert.Contains("3 of 3 got 4xx", (await rollout).AbortReason);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Traffic_that_vanishes_rolls_a_change_back()
    {
        WebApplication[] apps = await StartFleetAsync(2);

        Assert.Contains("fell from", (await RollOutUnderTrafficAsync(apps.Where(static app => app.Configuration["Color"] == "red"), Short)).AbortReason);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Traffic_that_ended_before_the_rollout_is_not_missed()
    {
        using HttpClient http = (await StartFleetAsync(1))[0].GetTestClient();
        for (int i = 0; i < 600; i++)
        {
            (await http.GetAsync(new Uri("/status", UriKind.Relative), Token)).Dispose();
            await Task.Delay(TimeSpan.FromMilliseconds(100), Time, Token);
        }

        await Task.Delay(TimeSpan.FromSeconds(2), Time, Token);

        Assert.Null((await RollOutAsync("blue", "1", TimeSpan.FromMinutes(1))).AbortReason);
    }

    [Theory]
    [InlineData("/status", "curl/8", null)]
    [InlineData("/status", "kube-probe/1.34", "Inconclusive: The canaries of orders have had 0 calls, and 50 are required.")]
    [InlineData("/ops/ping", "curl/8", "Inconclusive: The canaries of orders have had 0 calls, and 50 are required.")]
    [Trait("Category", "CI")]
    public async Task Probes_do_not_count_towards_a_minimum_of_calls(string path, string agent, string? reason) =>
        Assert.Equal(reason, (await RollOutUnderTrafficAsync(await StartFleetAsync(1), Short with { CallsMin = 50 }, path, agent)).AbortReason);

    [Theory]
    [InlineData(1, null)]
    [InlineData(2, "orders i1 stopped while it ran the candidate.")]
    [Trait("Category", "CI")]
    public async Task One_canary_that_is_scaled_in_is_replaced(int stops, string? reason)
    {
        WebApplication[] apps = await StartFleetAsync(3);
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", "1", Short.Bake);
        foreach (WebApplication app in apps[..stops])
        {
            await UntilAsync(() => app.Configuration["Color"] == "blue");
            await Task.Delay(TimeSpan.FromSeconds(8), Time, Token);
            await app.StopAsync(Token);
            await app.Configuration.GetEtcdProviders().Single().DisposeAsync();
        }

        Assert.Equal(reason, (await rollout).AbortReason);
        Assert.Contains("orders i0 shut down. The stage begins again with orders i1.", (await rollout).Events);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task An_instance_that_overrides_the_key_is_no_canary()
    {
        await PutAsync("Color", "red");
        WebApplication[] apps = [await StartHostAsync("a", static b => b.Configuration.AddInMemoryCollection([new("Color", "red")])), await StartHostAsync("b")];
        await UntilReportsAsync(2);

        Assert.StartsWith("The health check 'paint' became worse on orders b.", (await RollOutAsync("check", "1", Short.Bake)).AbortReason);
        await UntilAsync(() => apps[1].Configuration["Color"] == "red");
    }

    [Theory]
    [InlineData("Color", null, "")]
    [InlineData("Colour", "Colour (orders has not read it).", "Check its name, and send calls that use it. Otherwise roll it out by restart")]
    [InlineData("Wall:Color", "Wall/Color (orders still has its old value).", "Roll it out by restart")]
    [InlineData("Payments:Url", "Payments/Url (orders still has its old value).", "Roll it out by restart")]
    [Trait("Category", "CI")]
    public async Task A_key_that_no_canary_has_tried_is_committed_only_on_request(string key, string? untried, string advice)
    {
        await PutTogetherAsync(("Color", "red"), ("Wall/Color", "red"), ("Payments/Url", "http://pay.test"));
        WebApplication app = await StartHostAsync("a", static b => b.Services
            .Configure<Paint>(b.Configuration.GetSection("Wall")).AddSingleton(new Uri(b.Configuration["Payments:Url"]!)));
        Assert.Equal("red", app.Services.GetRequiredService<IOptions<Paint>>().Value.Color);
        await UntilReportsAsync(1);

        EtcdRolloutProgress end = await RollOutUnderTrafficAsync([app], Short, "/", key: key);

        Assert.Equal(untried is null ? null : $"No canary has tried {Prefix}{untried} {advice}, or allow untried changes.", end.AbortReason);
        Assert.Equal(untried is null, (await Store.ExportAsync(Token)).GetValueOrDefault(key) == "blue");
        if (untried is not null)
            Assert.Contains($"Warning: no canary has tried {Prefix}{untried}", (await RollOutUnderTrafficAsync([app], Short with { AllowsUntried = true }, "/", key: key)).Events);
    }

    [Fact]
    public async Task A_key_whose_old_value_is_kept_ends_the_rollout_after_its_first_stage()
    {
        await PutAsync("Size", "1");
        WebApplication[] apps = [await StartAsync("a"), await StartAsync("b")];
        await UntilReportsAsync(2);

        EtcdRolloutProgress end = await RollOutUnderTrafficAsync(apps, Short, "/", key: "Size");

        Assert.Equal((EtcdSettingsFailure.Untried, 1), (end.Failure, end.Stage));

        Task<WebApplication> StartAsync(string name) => StartHostAsync(name, static b => b.Services.AddSingleton(b.Configuration["Size"]!));
    }

    [Theory]
    [InlineData(false, "The canaries of orders have had no calls. Send it calls during the rollout, or allow untried changes.")]
    [InlineData(true, null)]
    public async Task A_service_that_gets_no_calls_passes_only_on_request(bool isAllowed, string? reason)
    {
        await StartFleetAsync(1, static color => color == "blue" ? 500 : 200);

        EtcdRolloutProgress end = await Store.RollOutAsync(await PlanAsync("blue"), "ann", null, Short with { AllowsUntried = isAllowed }, Token);

        Assert.Equal(reason, end.AbortReason);
        Assert.Equal(isAllowed, end.Events.Contains("Warning: orders got no calls in stage 1, so only its health checks and logs count."));
    }

    [Fact]
    public async Task A_worker_needs_no_calls()
    {
        await PutAsync("Color", "red");
        IConfigurationRoot worker = (await StartAsync("mailer"))[0];
        Record(worker, () => worker["Color"]);

        Assert.Null((await Store.RollOutAsync(await PlanAsync("blue"), "ann", null, Short, Token)).AbortReason);
    }

    private async Task<WebApplication[]> StartFleetAsync(int size, Func<string?, int>? statusFor = null)
    {
        await PutAsync("Color", "red");
        var apps = new WebApplication[size];
        for (int i = 0; i < size; i++)
        {
            apps[i] = await StartHostAsync($"i{i}", map: app =>
            {
                app.MapGet("/status", () => Results.StatusCode(statusFor?.Invoke(app.Configuration["Color"]) ?? 200));
                app.MapHealthChecks("/ops/ping");
            });
        }

        await UntilReportsAsync(size);
        return apps;
    }

    /// <summary>Sends five requests per second to each instance, from twelve seconds before the rollout.</summary>
    private async Task<EtcdRolloutProgress> RollOutUnderTrafficAsync(
        IEnumerable<WebApplication> apps, EtcdRolloutOptions options, string path = "/status", string agent = "curl/8", string key = "Color")
    {
        for (int i = 0; i < 60; i++)
            await SendAsync();
        EtcdSettingsPlan plan = await Store.PlanEditAsync(new Dictionary<string, string?> { [key] = "blue" }, Token);
        Task<EtcdRolloutProgress> rollout = Store.RollOutAsync(plan, "ann", null, options, Token);
        while (!rollout.IsCompleted)
            await SendAsync();
        return await rollout;

        async Task SendAsync()
        {
            foreach (WebApplication app in apps)
            {
                using HttpClient http = app.GetTestClient();
                http.DefaultRequestHeaders.Add("User-Agent", agent);
                (await http.GetAsync(new Uri(path, UriKind.Relative), Token)).Dispose();
            }

            await Task.Delay(TimeSpan.FromMilliseconds(200), Time, Token);
        }
    }
}
