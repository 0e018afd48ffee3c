using System.Security.Cryptography;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Configuration.Tests.Suites;
using Etcd.TestKit.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Etcd.VirtualTime.Tests.Rollouts;

/// <summary>
/// Goal: a rollout by restart stores a value only if all instances have started with it and stayed healthy, and otherwise leaves none
/// that runs it. Method: real hosts in a <see cref="Deployment"/>.
/// </summary>
public sealed class RestartTests : ConfigurationSuite
{
    protected override string Url => Member.Url;

    private EtcdSettingsStore Store => new(Client, Prefix, Time);

    [Fact]
    public async Task A_good_value_reaches_only_new_instances_and_is_then_in_effect()
    {
        await using Deployment orders = await DeployAsync(3);
        Pod[] old = orders.Running;

        EtcdRolloutProgress end = await RollOutAsync("blue", orders.RestartAsync);

        Assert.Equal((EtcdRolloutPhase.Committed, "blue", 1), (end.Phase, await StoredAsync(), orders.Restarts));
        Assert.All(old, static pod => Assert.Equal(["red"], pod.Seen));
        await UntilAsync(async () => await Store.GetEffectsAsync([Prefix + "Mode"], Token) is [{ Effect: EtcdSettingEffect.InEffect, Instances.Count: 3 }]);
        Assert.All(orders.Running, static pod => Assert.Equal(["blue"], pod.Seen));
        Assert.All(orders.Running, static pod => Assert.Null(pod.Provider.Status.RolloutId));
        Assert.Empty((await Store.GetRolloutAsync(Token)).Abandoned);
    }

    [Theory]
    [InlineData("500", "HTTP requests of orders")]
    [InlineData("401", "got 4xx")]
    [InlineData("no start", "failed with the candidate: Its host failed to start; see its log.")]
    [InlineData("no worker", "failed with the candidate: Its background service FailingWorker has failed.")]
    [InlineData("killed", "started with the candidate, and has stopped reporting.")]
    [InlineData("unready", "Waited 300 s for orders orders-3 to become ready (its health check 'db' has not passed).")]
    [InlineData("degraded", "The health check 'db' became worse")]
    [InlineData("sickens", "The health check 'db' became worse")]
    [Trait("Category", "CI")]
    public async Task A_bad_value_is_never_stored_and_no_instance_keeps_it(string mode, string reason)
    {
        await using Deployment orders = await DeployAsync(3);
        Pod[] old = orders.Running;

        EtcdRolloutProgress end = await RollOutAsync(mode, orders.RestartAsync);

        Assert.Contains(reason, end.AbortReason);
        Assert.Equal(($"No {(mode == "killed" ? "other " : "")}instance runs the candidate.", "red"), (end.Events[^1], await StoredAsync()));
        Assert.DoesNotContain(orders.Running, pod => pod.Mode == mode);
        await orders.Rolled;
        Assert.Equal(["red", "red", "red"], orders.Running.Select(static pod => pod.Mode));
        Assert.All(old, static pod => Assert.Equal((0, "red"), (pod.FailedCalls, Assert.Single(pod.Seen))));
        Assert.Equal(end.AbortReason, (await Store.GetHistoryAsync(Token))[0].AbortReason);
    }

    [Theory]
    [InlineData("red", "slow")]
    [InlineData("500", "blue")]
    [InlineData("401", "blue")]
    [InlineData("unready", "blue")]
    [Trait("Category", "CI")]
    public async Task Neither_a_slow_start_nor_an_earlier_fault_blocks_a_change(string before, string after)
    {
        await using Deployment orders = await DeployAsync(4, before);

        Assert.Null((await RollOutAsync(after, orders.RestartAsync)).AbortReason);
    }

    [Theory]
    [InlineData("500")]
    [InlineData("401")]
    [InlineData("degraded")]
    [Trait("Category", "CI")]
    public async Task A_fault_that_the_old_instances_had_too_does_not_count(string fault)
    {
        await using Deployment orders = await DeployAsync(2, fault);

        Assert.Null((await RollOutAsync(new() { ["Other"] = "1" }, Options(orders.RestartAsync))).AbortReason);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_key_that_no_new_instance_reads_is_named_and_one_that_all_override_is_untried()
    {
        await using Deployment orders = await DeployAsync(1);
        orders.Configure = static builder => builder.Configuration.AddInMemoryCollection([new("Fixed", "1")]);

        Assert.Contains(
            $"Warning: check the name of {Prefix}Moed (orders has not read it), and test the code that uses it.",
            (await RollOutAsync(new() { ["Moed"] = "1" }, Options(orders.RestartAsync))).Events);
        EtcdRolloutProgress end = await RollOutAsync(new() { ["Fixed"] = "2" }, Options(orders.RestartAsync));

        Assert.StartsWith($"No canary has tried {Prefix}Fixed (orders overrides it).", end.AbortReason);
    }

    [Theory]
    [InlineData(false, "The canaries of orders have had no calls. Send it calls during the rollout, or allow untried changes.")]
    [InlineData(true, null)]
    [Trait("Category", "CI")]
    public async Task New_instances_without_calls_prove_too_little(bool isAllowed, string? reason)
    {
        await using Deployment orders = await DeployAsync(2);
        orders.HasTraffic = false;

        Assert.Equal(reason, (await RollOutAsync(new() { ["Mode"] = "blue" }, Options(orders.RestartAsync) with { AllowsUntried = isAllowed })).AbortReason);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_program_that_fails_hangs_or_restarts_nothing_stores_nothing()
    {
        await using Deployment orders = await DeployAsync(2);
        var hang = new TaskCompletionSource();

        EtcdRolloutProgress failed = await RollOutAsync("blue", static _ => throw new InvalidOperationException("hunter2"));
        EtcdRolloutProgress idle = await RollOutAsync("blue", static _ => Task.CompletedTask);
        EtcdRolloutProgress hung = await RollOutAsync("blue", async token => await Task.WhenAll(orders.RestartAsync(token), hang.Task));

        Assert.Equal((EtcdSettingsFailure.RestartFailed, "The restart failed with System.InvalidOperationException."), (failed.Failure, failed.AbortReason));
        Assert.StartsWith("Waited 300 s for orders orders-0, orders orders-1 to be replaced. The program must restart every service", idle.AbortReason);
        Assert.Equal("Waited 300 s for the program to exit. The program was stopped.", hung.AbortReason);
        Assert.Equal("red", await StoredAsync());
        Assert.All(orders.Running, static pod => Assert.Equal("red", pod.Mode));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_replacement_may_take_longer_than_the_timeout_while_it_advances()
    {
        await using Deployment orders = await DeployAsync(4);

        Assert.Null((await RollOutAsync(new() { ["Mode"] = "slow" }, Options(orders.RestartAsync) with { RestartTimeout = TimeSpan.FromSeconds(100) })).AbortReason);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Instances_that_a_second_run_leaves_on_the_candidate_are_named_and_say_so()
    {
        await using Deployment orders = await DeployAsync(1);

        // Applying the same manifests again restarts nothing.
        EtcdRolloutProgress end = await RollOutAsync("500", token => orders.Restarts == 0 ? orders.RestartAsync(token) : Task.CompletedTask);

        Assert.Equal("Warning: orders orders-1 started with the candidate, and must still be restarted.", end.Events[^1]);
        await RequireAbandonedAsync(Assert.Single(orders.Running), end.Id);

        // The stored file succeeds only with a program that replaces them.
        Assert.False((await Store.WaitForPropagationAsync(new(0, []), TimeSpan.FromSeconds(1), Token)).IsComplete);
        Assert.Equal(EtcdSettingsFailure.Timeout, (await RollOutAsync("red", static _ => Task.CompletedTask)).Failure);
        Assert.Null((await RollOutAsync("red", orders.RestartAsync)).Failure);
        Assert.Equal("red", Assert.Single(orders.Running).Mode);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task The_candidate_of_a_killed_command_expires_and_is_never_saved()
    {
        using var folder = new TempFolder();
        await using Deployment orders = await DeployAsync(1);
        orders.ConfigureSource = source => source.LastKnownGoodFile = folder.File("good.json");
        VirtualPort link = NewPort();
        var store = new EtcdSettingsStore(NewClient(link.Url), Prefix, Time);
        Task<EtcdRolloutProgress> rollout = store.RollOutAsync(await PlanAsync(new() { ["Mode"] = "blue" }), "ann", null, Options(orders.RestartAsync), Token);
        await UntilBakingAsync();
        Assert.False(File.Exists(folder.File("good.json")));

        link.Close();

        EtcdRolloutProgress end = await rollout;
        Assert.StartsWith("Warning: it is unknown whether instances still run the candidate.", end.Events[^1]);
        Pod left = Assert.Single(orders.Running);
        await RequireAbandonedAsync(left, end.Id);
        Assert.Equal(["blue", "red"], left.Seen);
        Assert.DoesNotContain("blue", File.ReadAllText(folder.File("good.json")));
        Assert.Equal("red", (await orders.StartAsync("v1"))!.Mode);

        // Once the value is stored after all, the instance is right.
        await PutAsync("Mode", "blue");
        await UntilAsync(async () => (await Store.GetRolloutAsync(Token)).Abandoned.Count == 0);
        Assert.Equal(HealthStatus.Healthy, (await left.HealthAsync())!.Status);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task An_interrupted_command_names_the_new_instances_and_starts_nothing()
    {
        await using Deployment orders = await DeployAsync(1);
        using var interrupt = new CancellationTokenSource();
        EtcdRolloutProgress? last = null;
        Task rollout = Store.RollOutAsync(
            await PlanAsync(new() { ["Mode"] = "blue" }), "ann", null, Options(orders.RestartAsync) with { OnProgress = progress => last = progress }, interrupt.Token);
        await UntilBakingAsync();

        await interrupt.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => rollout);
        Assert.Equal(("Warning: orders orders-1 started with the candidate, and must still be restarted.", 1), (last!.Events[^1], orders.Restarts));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_new_version_and_its_settings_arrive_together()
    {
        List<string?> validatedByOld = [];
        await using var orders = new Deployment(World, [Member], Prefix, "orders");
        orders.Configure = b => b.Services.AddOptions<Shop>().Bind(b.Configuration).Validate(shop =>
        {
            validatedByOld.Add(shop.Mode);
            return shop.Mode == "red";
        });
        await PutAsync("Mode", "red");
        await orders.ScaleOutAsync(3);
        await UntilReportsAsync(3);
        Action<WebApplicationBuilder> old = orders.Configure;
        (orders.Version, orders.Configure) = ("v2", static b => b.Services.AddOptions<Shop>().Bind(b.Configuration).Validate(static shop => shop.Mode == "blue"));

        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", async token =>
        {
            await orders.StartAsync("v2");

            // The old version is scaled out meanwhile, and another key changes.
            await World.PassAsync(TimeSpan.FromSeconds(2));
            (Action<WebApplicationBuilder> current, orders.Configure) = (orders.Configure, old);
            await orders.StartAsync("v1");
            orders.Configure = current;
            await PutAsync("Other", "1");
            await UntilAsync(() => orders.Running.All(static pod => pod.App.Configuration["Other"] == "1"));
            await orders.RestartAsync(token);
        });

        Assert.Null((await rollout).AbortReason);
        Assert.Empty(orders.FailedStarts);
        Assert.DoesNotContain("blue", validatedByOld);
        Assert.All(orders.All, static pod => Assert.All(pod.Seen, mode => Assert.Equal(pod.Version == "v1" ? "red" : "blue", mode)));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task An_old_version_that_starts_before_the_new_one_must_be_replaced_too()
    {
        await using Deployment orders = await DeployAsync(1);

        EtcdRolloutProgress end = await RollOutAsync("blue", async _ =>
        {
            if (orders.All.Count > 1)
                return;
            await orders.StartAsync("v1");
            await orders.StartAsync("v2");
            await orders.All[0].StopAsync();
        });

        Assert.StartsWith("Waited 300 s for orders orders-1 to be replaced.", end.AbortReason);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_failed_deployment_ends_without_waiting_so_that_a_pipeline_can_roll_it_back()
    {
        await using Deployment orders = await DeployAsync(2);
        orders.Version = "v2";
        int runs = 0;
        long start = Time.GetTimestamp();

        // As "kubectl apply" does, a second run changes nothing.
        EtcdRolloutProgress end = await RollOutAsync("500", token => runs++ == 0 ? orders.RestartAsync(token) : Task.CompletedTask);

        Assert.Equal((2, "red"), (runs, await StoredAsync()));
        Assert.InRange(Time.GetElapsedTime(start), TimeSpan.Zero, new EtcdRolloutOptions().RestartTimeout / 2);
        Assert.Contains(end.Events, static text => text.EndsWith("Roll that version back now.", StringComparison.Ordinal));
        Assert.EndsWith("must still be restarted.", end.Events[^1]);

        orders.Version = "v1";
        await orders.RestartAsync(Token);
        await orders.Rolled;
        Assert.All(orders.Running, static pod => Assert.Equal(("v1", "red"), (pod.Version, pod.Mode)));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_new_version_keeps_the_candidate_if_it_cannot_use_the_stored_settings()
    {
        await using Deployment orders = await DeployAsync(1);
        orders.Configure = static b => b.Services.AddOptions<Shop>().Bind(b.Configuration).Validate(static shop => shop.Mode == "blue");
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", token => orders.Restarts == 0 ? orders.RestartAsync(token) : Task.CompletedTask);
        await UntilBakingAsync();

        await Store.AbortRolloutAsync("bob", null, null, Token);

        await RequireAbandonedAsync(Assert.Single(orders.Running), (await rollout).Id);
        Assert.Equal(["blue"], orders.Running[0].Seen);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_instance_whose_validation_rejects_the_candidate_does_not_start(bool isHook)
    {
        await using Deployment orders = await DeployAsync(1);
        orders.Configure = b => _ = isHook
            ? b.Services.ValidateEtcdConfiguration("modes", static check => check.Configuration["Mode"] == "pink" ? throw new FormatException() : default)
            : b.Services.AddOptions<Shop>().Bind(b.Configuration).Validate(static shop => shop.Mode != "pink", "No pink.").Services;

        EtcdRolloutProgress end = await RollOutAsync("pink", orders.RestartAsync);

        Assert.StartsWith($"orders orders-1 failed with the candidate: The change to '{Prefix}Mode' is not valid", end.AbortReason);
        Assert.StartsWith($"The application cannot start with the candidate of rollout {end.Id}.", Assert.Single(orders.FailedStarts));
        Assert.Equal(1, orders.Restarts);
        Assert.DoesNotContain(await Store.GetInstancesAsync(Token), static report => report.Instance == "orders-1");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "CI")]
    public async Task A_value_may_be_sealed_for_a_key_that_only_the_new_instances_have(bool getsKey)
    {
        using RSA before = RSA.Create(2048), after = RSA.Create(2048);
        await PutAsync("Mode", EtcdSealingKey.Parse(before.ExportSubjectPublicKeyInfoPem()).Seal("Mode", "red"));
        await using var orders = new Deployment(World, [Member], Prefix, "orders") { ConfigureSource = source => source.PrivateKey = before.ExportPkcs8PrivateKeyPem() };
        await orders.ScaleOutAsync(2);
        await UntilReportsAsync(2);
        if (getsKey)
            orders.ConfigureSource = source => source.PrivateKey = after.ExportPkcs8PrivateKeyPem();

        EtcdRolloutProgress end = await RollOutAsync(EtcdSealingKey.Parse(after.ExportSubjectPublicKeyInfoPem()).Seal("Mode", "blue"), orders.RestartAsync);

        await orders.Rolled;
        Assert.Contains(getsKey ? "committed" : "failed with the candidate: The sealed value of 'Mode'", end.AbortReason ?? "committed");
        Assert.All(orders.Running, pod => Assert.Equal(getsKey ? "blue" : "red", pod.Mode));
    }

    [Theory]
    [InlineData(true, false, null)]
    [InlineData(false, false, "Waited 300 s for shop shop-0 to be replaced.")]
    [InlineData(false, true, null)]
    [Trait("Category", "CI")]
    public async Task Every_service_of_a_shared_layer_must_be_restarted(bool restartsShop, bool allowsUntried, string? reason)
    {
        await using Deployment orders = await DeployAsync(2), shop = await new Deployment(World, [Member], Prefix, "shop").ScaleOutAsync(1);
        await UntilReportsAsync(3);
        Func<CancellationToken, Task> restart = token => Task.WhenAll(orders.RestartAsync(token), restartsShop ? shop.RestartAsync(token) : Task.CompletedTask);

        EtcdRolloutProgress end = await RollOutAsync(new() { ["Mode"] = "blue" }, Options(restart) with { AllowsUntried = allowsUntried });

        Assert.StartsWith(reason ?? "committed", end.AbortReason ?? "committed");
        Assert.Equal(allowsUntried, end.Events.Contains($"Warning: no canary has tried {Prefix}Mode (no canary of shop is known to use it)."));
    }

    [Theory]
    [InlineData(1, null)]
    [InlineData(2, "orders orders-3, orders orders-4 stopped while running the candidate.")]
    [Trait("Category", "CI")]
    public async Task Autoscaling_during_the_bake_is_no_fault_unless_most_instances_stop(int stops, string? reason)
    {
        await using Deployment orders = await DeployAsync(3);
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", orders.RestartAsync);
        await UntilBakingAsync();
        DateTimeOffset? end = (await Store.GetRolloutProgressAsync(Token))!.BakesUntil;

        await orders.ScaleOutAsync(2);
        await Task.WhenAll(orders.Running[..stops].Select(static pod => pod.StopAsync()));

        Assert.Equal((reason, reason is null ? end : null), ((await rollout).AbortReason, (await rollout).BakesUntil));
    }

    [Theory]
    [InlineData(true, null)]
    [InlineData(false, "Waited 300 s for orders orders-3 to become ready (its health check 'pool' has not passed).")]
    [Trait("Category", "CI")]
    public async Task A_successor_that_starts_after_the_last_old_instance_has_stopped_must_pass_too(bool isHealthy, string? reason)
    {
        await using Deployment orders = await DeployAsync(2);
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", async _ =>
        {
            if (orders.All.Count > 2)
                return;
            await orders.StartAsync("v1");
            await Task.WhenAll(orders.All[0].StopAsync(), orders.All[1].StopAsync());
        });
        await UntilBakingAsync();
        await World.PassAsync(TimeSpan.FromSeconds(50));

        orders.Configure = b => b.Services.AddHealthChecks().AddCheck("pool", () => new(isHealthy ? HealthStatus.Healthy : HealthStatus.Unhealthy));
        await orders.StartAsync("v1");
        long started = Time.GetTimestamp();

        // The platform gives up on an instance that does not become ready.
        await World.PassAsync(TimeSpan.FromSeconds(30));
        await (isHealthy ? Task.CompletedTask : orders.All[3].StopAsync());

        Assert.Equal(reason, (await rollout).AbortReason);
        Assert.InRange(Time.GetElapsedTime(started), TimeSpan.FromMinutes(1), TimeSpan.MaxValue);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task New_instances_that_are_cut_off_are_named_because_they_may_still_run()
    {
        await using Deployment orders = await DeployAsync(2);
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", orders.RestartAsync);
        await UntilBakingAsync();

        Array.ForEach([.. orders.Running.SelectMany(static pod => pod.Links)], static link => link.Close());

        Assert.Equal("Warning: orders orders-2, orders orders-3 stopped reporting. Restart any that is still running.", (await rollout).Events[^2]);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_tool_with_another_entry_assembly_is_no_new_version_and_a_retry_after_a_failed_start_is_not_busy()
    {
        await using Deployment orders = await DeployAsync(2);
        Assert.Equal(EtcdSettingsFailure.Unhealthy, (await RollOutAsync("no start", orders.RestartAsync)).Failure);

        EtcdRolloutProgress end = await RollOutAsync("blue", async token =>
        {
            await UntilAsync(static () => !SerialPool.IsBlocked);
            HostApplicationBuilder migration = Host.CreateEmptyApplicationBuilder(null);
            migration.AddEtcdSource(source =>
                (source.AddPrefix(Prefix).ConnectionString, source.ReloadOnChange, source.TimeProvider, source.ReportAs, source.BuildId) = (Url, true, Time, "orders", "ef"));
            Assert.Equal("blue", migration.Configuration["Mode"]);
            await World.PassAsync(TimeSpan.FromSeconds(5));
            await ProviderOf(migration.Configuration).DisposeAsync();
            await orders.RestartAsync(token);
        });

        Assert.Null(end.AbortReason);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "CI")]
    public async Task An_instance_whose_candidate_ends_before_its_report_starts_with_what_is_stored(bool isStored)
    {
        await using Deployment orders = await DeployAsync(1);
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", static _ => Task.CompletedTask);
        await UntilAsync(async () => await Store.GetRolloutProgressAsync(Token) is { WaitsFor: not null });
        var slow = new VirtualProcess(World) { Link = new(TimeSpan.FromSeconds(1), default) };
        orders.ConfigureSource = source => source.TimeProvider = slow;
        Task ended = EndAsync();

        Pod late = (await orders.StartAsync("v1"))!;

        await Task.WhenAll(ended, rollout);
        Assert.Equal([isStored ? "blue" : "red"], late.Seen);

        async Task EndAsync()
        {
            await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 2);
            await (isStored ? Store.ApplyAsync((await PlanAsync(new() { ["Mode"] = "blue" })).Waive(EtcdSettingsWaivers.Check), "bob", null, Token)
                : (Task)Store.AbortRolloutAsync("bob", null, null, Token));
        }
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_first_deployment_needs_no_old_instance_and_an_unchanged_file_still_runs_the_program()
    {
        await using var orders = new Deployment(World, [Member], Prefix, "orders");

        Assert.Null((await RollOutAsync("blue", _ => orders.ScaleOutAsync(2))).AbortReason);
        Assert.Null((await RollOutAsync("blue", orders.RestartAsync)).AbortReason);
        Assert.Equal(EtcdSettingsFailure.RestartFailed, (await RollOutAsync("blue", static _ => throw new IOException())).Failure);
        Assert.Equal((1, "blue"), (orders.Restarts, await StoredAsync()));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_source_that_is_built_several_times_counts_as_one_instance()
    {
        await using Deployment orders = await DeployAsync(1);
        orders.Configure = static builder =>
        {
            IConfigurationBuilder configuration = builder.Configuration;
            _ = new ConfigurationBuilder().Add(configuration.Sources[^1]).Build();
        };

        Assert.Null((await RollOutAsync("blue", orders.RestartAsync)).AbortReason);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task An_instance_that_cannot_report_does_not_take_the_candidate()
    {
        await Client.Auth.AddRoleAsync("mute", null, Token);
        foreach (string folder in (string[])[Prefix, Store.CandidatePrefix])
            await Client.Auth.GrantPermissionAsync("mute", EtcdPermissionType.Read, EtcdRange.Prefix(folder), null, Token);
        foreach (string user in (string[])["root", "mute"])
        {
            await Client.Auth.AddUserAsync(user, "pw", null, Token);
            await Client.Auth.GrantRoleAsync(user, user, null, Token);
        }

        await PutAsync("Mode", "red");
        await Client.Auth.EnableAsync(null, Token);
        var store = new EtcdSettingsStore(NewClient($"Endpoints={Url};Username=root;Password=pw"), Prefix, Time);
        await using var orders = new Deployment(World, [Member], Prefix, "orders") { ConfigureSource = source => source.ConnectionString = $"Endpoints={Url};Username=mute;Password=pw" };
        EtcdSettingsPlan plan = await store.PlanEditAsync(new Dictionary<string, string?> { ["Mode"] = "blue" }, Token);

        EtcdRolloutProgress end = await store.RollOutAsync(plan, "ann", null, Options(_ => orders.ScaleOutAsync(1)), Token);

        Assert.StartsWith("Waited 300 s for an instance to start with the candidate.", end.AbortReason);
        Assert.Equal(["red"], Assert.Single(orders.Running).Seen);
    }

    private static EtcdRolloutOptions Options(Func<CancellationToken, Task> restart) => new() { Restart = restart };

    private async Task<Deployment> DeployAsync(int size, string mode = "red")
    {
        await PutAsync("Mode", mode);
        Deployment deployment = await new Deployment(World, [Member], Prefix, "orders").ScaleOutAsync(size);
        await World.PassAsync(TimeSpan.FromSeconds(10));
        return deployment;
    }

    private Task<EtcdSettingsPlan> PlanAsync(Dictionary<string, string?> edit) => Store.PlanEditAsync(edit, Token);

    private Task<EtcdRolloutProgress> RollOutAsync(string mode, Func<CancellationToken, Task> restart) => RollOutAsync(new() { ["Mode"] = mode }, Options(restart));

    private async Task<EtcdRolloutProgress> RollOutAsync(Dictionary<string, string?> edit, EtcdRolloutOptions options) =>
        await Store.RollOutAsync(await PlanAsync(edit), "ann", null, options, Token);

    private async Task<string?> StoredAsync() => (await Store.ExportAsync(Token))["Mode"];

    private Task UntilBakingAsync() => UntilAsync(async () => await Store.GetRolloutProgressAsync(Token) is { BakesUntil: not null });

    private Task UntilReportsAsync(int count) => UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == count);

    private async Task RequireAbandonedAsync(Pod pod, string rollout)
    {
        EtcdInstanceReport report = Assert.Single((await Store.GetRolloutAsync(Token)).Abandoned);
        HealthReportEntry health = (await pod.HealthAsync())!.Entries[EtcdConfigurationServicesExtensions.HealthCheckName];
        Assert.Equal((pod.Name, rollout, HealthStatus.Degraded), (report.Instance, report.AbandonedRolloutId, health.Status));
        Assert.Contains($"started with the candidate of rollout {rollout}, which was not committed", health.Description);
    }

    private sealed class Shop
    {
        public string? Mode { get; set; }
    }
}
