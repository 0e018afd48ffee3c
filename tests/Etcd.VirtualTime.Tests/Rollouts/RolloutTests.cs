using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Configuration.Tests.Suites;
using Etcd.TestKit.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;

namespace Etcd.VirtualTime.Tests.Rollouts;

/// <summary>Goal: validation, health and every failure of a participant take a candidate back. Method: real hosts on ASP.NET Core's test server.</summary>
public sealed partial class RolloutTests : RolloutSuite
{
    protected override string Url => Member.Url;

    [Fact]
    public async Task A_check_asks_applications_that_do_not_validate_and_changes_nothing()
    {
        await PutAsync("Color", "red");
        WebApplication app = await StartHostAsync("a", static b => b.Services.AddOptions<Paint>().Bind(b.Configuration).Validate(static p => p.Color != "pink", "No pink."));
        await UntilReportsAsync(1);
        IEnumerable<string?> seen = Record(app.Configuration, () => app.Configuration["Color"]);

        Assert.Equal(EtcdRolloutPhase.Checked, (await Store.CheckAsync(await PlanAsync("blue"), "ann", null, Token)).Phase);
        Assert.StartsWith("orders a rejected the candidate: The change to", (await Store.CheckAsync(await PlanAsync("pink"), "ann", null, Token)).AbortReason);
        Assert.Single(await Store.GetHistoryAsync(Token));
        Assert.Empty(seen);
    }

    [Theory]
    [InlineData("http", "HTTP requests of orders a: ")]
    [InlineData("signal", "payments of orders a: ")]
    [InlineData("check", "The health check 'paint' became worse on orders a.")]
    [InlineData("listener", "orders a dropped the candidate: A change listener failed")]
    public async Task A_change_that_harms_its_canary_is_rolled_back_and_never_saved(string harm, string reason)
    {
        using var folder = new TempFolder();
        await PutAsync("Color", "red");
        WebApplication[] apps = [await StartHostAsync("a", file: folder.File("good.json")), await StartHostAsync("b")];
        await UntilReportsAsync(2);
        await RequestAsync(apps[0]);

        // Canaries are chosen by their traffic, then by name.
        Task<EtcdRolloutProgress> rollout = RollOutAsync(harm, "1,100%", Forever);
        while (!rollout.IsCompleted)
        {
            await RequestAsync(apps[0]);
            Assert.Equal(HttpStatusCode.OK, await RequestAsync(apps[1]));
            Assert.DoesNotContain(harm, File.ReadAllText(folder.File("good.json")));
            await Task.WhenAny(rollout, Task.Delay(TimeSpan.FromMilliseconds(50), Time, Token));
        }

        Assert.StartsWith(reason, (await rollout).AbortReason);
        Assert.Equal((await rollout).AbortReason, (await Store.GetHistoryAsync(Token))[0].AbortReason);
        await UntilAsync(() => apps[0].Configuration["Color"] == "red");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Failures_with_earlier_settings_do_not_excuse_a_candidate(bool wereRolledOut)
    {
        await PutAsync("Color", wereRolledOut ? "red" : "signal");
        WebApplication app = await StartHostAsync("a");
        await UntilReportsAsync(1);
        if (wereRolledOut)
        {
            await RollOutWithFailuresAsync();
        }
        else
        {
            Fail();
            await PutAsync("Color", "red");
        }

        await UntilAsync(() => app.Configuration["Color"] == "red");

        Assert.Contains("against 0 of 0 before", (await RollOutWithFailuresAsync()).AbortReason);

        void Fail()
        {
            for (int i = 0; i < 10; i++)
                app.Services.GetRequiredService<EtcdRolloutSignals>().Record("payments", succeeded: false);
        }

        async Task<EtcdRolloutProgress> RollOutWithFailuresAsync()
        {
            Task<EtcdRolloutProgress> rollout = RollOutAsync("signal", "1", Forever);
            await UntilStageAsync(1);
            Fail();
            await Store.PromoteRolloutAsync(all: true, null, Token);
            return await rollout;
        }
    }

    [Fact]
    public async Task A_stage_that_fails_as_badly_as_before_passes_with_a_warning()
    {
        await PutAsync("Color", "red");
        EtcdRolloutSignals signals = (await StartHostAsync("a")).Services.GetRequiredService<EtcdRolloutSignals>();
        await UntilReportsAsync(1);
        signals.Record("payments", succeeded: false);
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", "1", Forever);
        await UntilStageAsync(1);

        signals.Record("payments", succeeded: false);
        await Store.PromoteRolloutAsync(all: true, null, Token);

        Assert.Contains((await rollout).Events, static text => text.StartsWith("Warning: 1 of 1 calls of orders failed", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_check_of_the_stored_settings_warns_if_no_instance_reports()
    {
        await PutAsync("Color", "red");

        Assert.EndsWith("so nothing was checked.", (await Store.CheckAsync(await PlanAsync("red"), "ann", null, Token)).Events[^1]);
    }

    [Fact]
    public async Task A_check_of_the_stored_settings_fails_if_they_are_rejected()
    {
        await PutAsync("Color", "red");
        await StartHostAsync("a", static b => b.Services.AddOptions<Paint>().Bind(b.Configuration).Validate(static p => p.Color != "pink"));
        await PutAsync("Color", "pink");
        await UntilAsync(async () => await Store.GetInstancesAsync(Token) is [{ Reason: not null }]);

        Assert.StartsWith("orders a rejects the stored settings: ", (await Store.CheckAsync(await PlanAsync("pink"), "ann", null, Token)).AbortReason);

        await PutAsync("Color", "blue");
        Assert.Equal(EtcdRolloutPhase.Checked, (await Store.CheckAsync(await PlanAsync("blue"), "ann", null, Token)).Phase);
    }

    [Fact]
    public async Task A_check_ignores_a_rejection_that_is_older_than_a_deletion()
    {
        await PutAsync("Color", "red");
        long bad = (await Client.Kv.PutAsync(Prefix + "Size", "-1", null, Token)).Revision;
        await Client.Kv.PutAsync(
            $"config-status/slow/a/{Prefix}",
            $$"""{"service":"slow","instance":"a","layers":["{{Prefix}}"],"revision":{{bad - 1}},"rejectedRevision":{{bad}},"reason":"negative"}""",
            null,
            Token);
        Assert.Equal("slow a rejects the stored settings: negative", (await Store.CheckAsync(await PlanAsync("red"), "ann", null, Token)).AbortReason);

        await Client.Kv.DeleteAsync(Prefix + "Size", Token);

        Assert.Equal(EtcdRolloutPhase.Checked, (await Store.CheckAsync(await PlanAsync("red"), "ann", null, Token)).Phase);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_rollout_ends_at_once_in_a_full_store(bool isAborted)
    {
        VirtualMember server = (await World.StartClusterAsync(1, static options => options with { QuotaBackendBytes = 8_000_000, QuotaReservePercent = 50 }))[0];
        EtcdClient client = NewClient(server.Url);
        var store = new EtcdSettingsStore(client, Prefix, Time);
        await client.Kv.PutAsync(Prefix + "Color", "red", null, Token);
        IConfigurationRoot canary = Follow(static source => source.ReportAs = "orders", server.Url);
        await UntilAsync(async () => (await store.GetInstancesAsync(Token)).Count == 1);
        EtcdSettingsPlan plan = await store.PlanEditAsync(new Dictionary<string, string?> { ["Color"] = "blue" }, Token);
        Task<EtcdRolloutProgress> rollout = store.RollOutAsync(plan, "ann", null, new() { Bake = Forever, AllowsUntried = true }, Token);
        await UntilAsync(() => canary["Color"] == "blue");
        foreach (int bytes in (int[])[400_000, 40_000, 4000, 1])
        {
            await UntilAsync(async () =>
                await Xunit.Record.ExceptionAsync(async () => await client.Kv.PutAsync("fill", new byte[bytes], null, Token)) is EtcdException { Limit: "reserve" });
        }

        Assert.True(await (isAborted ? store.AbortRolloutAsync("bob", null, null, Token) : store.PromoteRolloutAsync(all: true, null, Token)));

        Assert.Contains(isAborted ? "etcd refused writes" : "database space exceeded", (await rollout).AbortReason);
        await UntilAsync(() => canary["Color"] == "red");
    }

    [Fact]
    public async Task A_change_that_hangs_requests_is_rolled_back()
    {
        var released = new TaskCompletionSource();
        await PutAsync("Color", "red");
        WebApplication app = await StartHostAsync("a", b => b.Services.AddSingleton(released));
        await UntilReportsAsync(1);

        Task<EtcdRolloutProgress> rollout = RollOutAsync("hang", "1", Forever);
        List<Task> requests = [];
        while (await Task.WhenAny(rollout, Task.Delay(TimeSpan.FromMilliseconds(100), Time, Token)) != rollout)
            requests.Add(RequestAsync(app));
        released.SetResult();
        await Task.WhenAll(requests);

        Assert.StartsWith("Responses within 5 s of orders a: ", (await rollout).AbortReason);
    }

    [Fact]
    public async Task A_fault_from_before_does_not_block_a_change()
    {
        await PutAsync("Color", "check");
        await StartHostAsync("a", static b => b.Services.AddHealthChecks().AddCheck("database", static () => HealthCheckResult.Unhealthy()));
        await UntilReportsAsync(1);

        Assert.Equal(EtcdRolloutPhase.Committed, (await RollOutAsync("red", "1", TimeSpan.FromSeconds(1))).Phase);
    }

    [Fact]
    public async Task A_check_that_hangs_neither_blocks_a_change_nor_hides_another_check()
    {
        await PutAsync("Color", "red");
        await StartHostAsync("a", static b => b.Services.AddHealthChecks().AddAsyncCheck("database", static () => new TaskCompletionSource<HealthCheckResult>().Task));
        await UntilReportsAsync(1);

        Assert.StartsWith("The health check 'paint' became worse", (await RollOutAsync("check", "1", Forever)).AbortReason);
    }

    [Fact]
    public async Task A_canary_goes_back_while_its_listener_hangs()
    {
        var hang = new TaskCompletionSource();
        await PutAsync("Color", "red");
        IConfigurationRoot canary = Follow(static source => (source.ReportAs, source.StaleAfter) = ("orders", TimeSpan.FromSeconds(4)));
        await UntilReportsAsync(1);
        var seen = new ConcurrentQueue<string?>();
        Record(canary, () =>
        {
            seen.Enqueue(canary["Color"]);
            SerialPool.Block(hang.Task);
            return true;
        });

        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", "1", Forever);
        await UntilAsync(() => !seen.IsEmpty && canary["Color"] == "red");
        hang.SetResult();

        Assert.Contains("did not return", (await rollout).AbortReason);
        await UntilAsync(() => seen.Last() == "red");
    }

    [Fact]
    public async Task Options_that_are_first_read_on_a_canary_do_not_keep_the_candidate()
    {
        await PutAsync("Color", "red");
        WebApplication app = await StartHostAsync("a", static b => b.Services.Configure<Paint>(b.Configuration));
        await UntilReportsAsync(1);
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", "1", Forever);
        await UntilStageAsync(1);
        IOptions<Paint> options = app.Services.GetRequiredService<IOptions<Paint>>();
        Assert.Equal("blue", options.Value.Color);

        await Store.AbortRolloutAsync("bob", null, null, Token);
        await rollout;

        await UntilAsync(() => options.Value.Color == "red");
    }

    [Fact]
    public async Task A_canary_that_stops_fails_the_rollout_and_restarts_on_the_current_settings()
    {
        await PutAsync("Color", "red");
        IConfigurationRoot canary = (await StartAsync("orders"))[0];
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", "100%", Forever);
        await UntilStageAsync(1);

        IConfigurationRoot restarted = Follow(static source => (source.ReportAs, source.InstanceName) = ("orders", "i0"));
        IEnumerable<string?> seen = Record(restarted, () => restarted["Color"]);
        await ProviderOf(canary).DisposeAsync();

        Assert.Equal(("orders i0 stopped while it ran the candidate.", "red"), ((await rollout).AbortReason, restarted["Color"]));
        Assert.Empty(seen);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_canary_rolls_back_if_it_or_the_driver_is_cut_off(bool isDriver)
    {
        VirtualPort port = NewPort();
        await PutAsync("Color", "red");
        IConfigurationRoot canary = Follow(static source => (source.ReportAs, source.InstanceName) = ("orders", "a"), isDriver ? null : port.Url);
        await UntilReportsAsync(1);
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", "1", Forever, isDriver ? new(NewClient(port.Url), Prefix, Time) : null);
        await UntilStageAsync(1);

        port.Hold();

        await UntilAsync(async () => canary["Color"] == "red" && (await Store.GetHistoryAsync(Token))[0].AbortReason is not null);
        Assert.StartsWith(isDriver ? "The command was killed" : "orders a has not reported", (await Store.GetHistoryAsync(Token))[0].AbortReason);
        Assert.Equal(EtcdRolloutPhase.Aborted, (await rollout).Phase);
    }

    // The tools of release 0.4.0 take a report without one of them for an instance that lacks the feature.
    [Fact]
    public async Task A_report_has_its_optional_parts_even_if_they_are_empty()
    {
        await PutAsync("Color", "red");
        Follow(static source => source.ReportAs = "orders");
        await UntilReportsAsync(1);
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", "1", Forever);
        await UntilStageAsync(1);

        EtcdRangeResult reports = await Client.Kv.GetRangeAsync(EtcdRange.Prefix("config-status/orders/"), null, Token);
        JsonNode report = JsonNode.Parse(Assert.Single(reports.Items).Value.ToString())!;
        await Store.AbortRolloutAsync("ann", null, null, Token);
        await rollout;

        Assert.All([report["checks"], report["sealing"], report["rollout"]?["details"]], Assert.NotNull);
    }

    [Fact]
    public async Task Instances_that_cannot_take_part_are_named_and_alone_they_are_refused()
    {
        await PutAsync("Color", "red");
        await Client.Kv.PutAsync($"config-status/old/a/{Prefix}", $$"""{"service":"old","instance":"a","layers":["{{Prefix}}"],"revision":2}""", null, Token);
        Assert.Contains("1 instance of old cannot take part (incomplete report)", (await Assert.ThrowsAsync<EtcdConfigurationException>(() => RollOutAsync("blue", "1", default))).Message);

        Follow(static source => source.ReportAs = "orders");
        await UntilReportsAsync(2);
        Assert.StartsWith("Warning: 1 instance of old cannot take part", (await RollOutAsync("blue", "1", default)).Events[0]);
    }

    [Fact]
    public async Task An_instance_takes_part_in_one_rollout_at_a_time()
    {
        await PutAsync("Color", "red");
        IConfigurationRoot instance = (await StartAsync("orders"))[0];
        Task<EtcdRolloutProgress> first = RollOutAsync("blue", "1", Forever);
        await UntilStageAsync(1);

        var inner = new EtcdSettingsStore(Client, Prefix + "Shop/", Time);
        EtcdRolloutProgress second = await inner.RollOutAsync(await inner.PlanEditAsync(new Dictionary<string, string?> { ["Limit"] = "1" }, Token), "bob", null, null, Token);

        Assert.StartsWith("Another rollout is in progress on orders i0.", second.AbortReason);
        Assert.Equal(("blue", null), (instance["Color"], instance["Shop:Limit"]));
        await Store.PromoteRolloutAsync(all: true, null, Token);
        Assert.Equal(EtcdRolloutPhase.Committed, (await first).Phase);
    }

    [Fact]
    public async Task A_service_needs_only_its_own_candidates_and_sees_no_other_values()
    {
        await Client.Auth.AddRoleAsync("orders", null, Token);
        await Client.Auth.GrantPermissionAsync("orders", EtcdPermissionType.ReadWrite, EtcdRange.Prefix("config-status/orders/"), null, Token);
        foreach (string user in (string[])["root", "orders"])
        {
            await Client.Auth.AddUserAsync(user, "pw", null, Token);
            await Client.Auth.GrantRoleAsync(user, user, null, Token);
        }

        await Client.Auth.EnableAsync(null, Token);
        EtcdClient root = NewClient($"Endpoints={Url};Username=root;Password=pw");
        await GrantAsync("config/common/", "config/orders/");
        IConfigurationRoot instance = Build(
            static source => (source.AddPrefix("config/common/").AddPrefix("config/orders/").ReloadOnChange, source.ReportAs) = (true, "orders"),
            $"Endpoints={Url};Username=orders;Password=pw");
        var store = new EtcdSettingsStore(root, "config/", Time);
        EtcdSettingsPlan plan = await store.PlanEditAsync(new Dictionary<string, string?> { ["common:A"] = "1", ["orders:B"] = "2", ["billing:Key"] = "hush" }, Token);
        await UntilAsync(async () => await store.GetAffectedInstancesAsync(plan, Token) is [{ Problem: "no permission to read 'config@rollout/common/', 'config@rollout/orders/'; a grant is noticed within 30 s" }]);

        await GrantAsync("config@rollout/common/", "config@rollout/orders/");
        await UntilAsync(async () => await store.GetAffectedInstancesAsync(plan, Token) is [{ Role: EtcdRolloutRole.Pending }]);
        IEnumerable<string> seen = Record(instance, () => instance["A"] + instance["B"]);
        Task<EtcdRolloutProgress> rollout = store.RollOutAsync(plan, "ann", null, new() { Bake = Forever, AllowsUntried = true }, Token);
        await UntilAsync(() => seen.Any());
        Assert.DoesNotContain((await root.Kv.GetRangeAsync(EtcdRange.Prefix("config@rollout/"), null, Token)).Items, static item => item.Value.ToString().Contains("hush", StringComparison.Ordinal));
        await UntilAsync(async () => await store.PromoteRolloutAsync(all: true, null, Token));

        Assert.Contains("Warning: no instance that takes part reads config/billing/Key.", (await rollout).Events);
        await UntilAsync(() => ProviderOf(instance).Status.RolloutId is null);
        Assert.Equal(["12"], seen);

        async Task GrantAsync(params string[] prefixes)
        {
            foreach (string prefix in prefixes)
                await root.Auth.GrantPermissionAsync("orders", EtcdPermissionType.Read, EtcdRange.Prefix(prefix), null, Token);
        }
    }

    private static async Task<HttpStatusCode> RequestAsync(WebApplication app)
    {
        using HttpClient http = app.GetTestClient();
        using HttpResponseMessage response = await http.GetAsync(http.BaseAddress, Token);
        return response.StatusCode;
    }

    /// <summary>The color says how it fails.</summary>
    private async Task<WebApplication> StartHostAsync(string name, Action<WebApplicationBuilder>? configure = null, string? file = null, Action<WebApplication>? map = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseTestServer();
        World.Clock.AddTo(builder.Services).AddRoutingCore();
        IConfiguration settings = builder.Configuration;
        builder.AddEtcdSource(source =>
        {
            (source.ConnectionString, source.ReloadOnChange, source.TimeProvider, source.LastKnownGoodFile) = (Url, true, Time, file);
            (source.AddPrefix(Prefix).ReportAs, source.InstanceName) = ("orders", name);
        });
        Keep(builder.Configuration.GetEtcdProviders().Single());
        builder.Services.AddHealthChecks().AddCheck("paint", () => settings["Color"] == "check" ? HealthCheckResult.Degraded() : HealthCheckResult.Healthy());
        configure?.Invoke(builder);
        WebApplication app = Keep(builder.Build());
        Record(settings, () => settings["Color"] == "listener" ? throw new InvalidOperationException() : 0);
        app.MapGet("/", async (EtcdRolloutSignals signals) =>
        {
            if (settings["Color"] == "hang")
                await app.Services.GetRequiredService<TaskCompletionSource>().Task;
            signals.Record("payments", settings["Color"] != "signal");
            return settings["Color"] == "http" ? Results.InternalServerError() : Results.Ok();
        });
        map?.Invoke(app);
        await app.StartAsync(Token);
        return app;
    }

    private sealed class Paint
    {
        public string? Color { get; set; }
    }
}
