using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using static Etcd.Configuration.Tests.Suites.RolloutSuite;

namespace Etcd.Configuration.Tests.Rollouts;

/// <summary>Goal: a check does not change what an instance runs, even if a validator hangs on its values.</summary>
public sealed class HangingCheckTests(ConfigurationServerFixture etcd) : ApplicationSuite(etcd)
{
    private EtcdSettingsStore Store => new(Client, Prefix);

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_hanging_check_holds_up_no_candidate_change_or_other_check()
    {
        var release = new TaskCompletionSource();
        WebApplication app = await StartAsync(_ => release.Task, static source => source.StaleAfter = TimeSpan.FromSeconds(6));
        Task<EtcdRolloutProgress> rollout =
            Store.RollOutAsync(await ImportOfAsync(Store, "Color=blue"), "ann", null, new() { Bake = TimeSpan.FromDays(1), AllowsUntried = true }, Token);
        await UntilAsync(() => app.Configuration["Color"] == "blue");

        Task<EtcdRolloutProgress> hanging = CheckAsync("Mode=hang");
        await UntilAsync(() => Log.GetSnapshot().Any(static record => record.Message.Contains("has not returned", StringComparison.Ordinal)));

        Assert.NotEqual(EtcdConfigurationState.Blocked, StatusOf(app).State);
        Assert.Null(await ChangeAsync(app, ("Size", "2")));
        Assert.Equal(EtcdRolloutPhase.Checked, (await CheckAsync("Mode=fast")).Phase);
        Assert.Equal(("blue", "2", false), (app.Configuration["Color"], app.Configuration["Size"], hanging.IsCompleted));

        release.SetResult();
        Assert.Equal(EtcdRolloutPhase.Checked, (await hanging).Phase);
        await Store.PromoteRolloutAsync(all: true, null, Token);
        Assert.Equal(EtcdRolloutPhase.Committed, (await rollout).Phase);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_name_that_makes_MapName_hang_in_a_check_delays_a_change_by_one_turn()
    {
        TaskCompletionSource entered = new(TaskCreationOptions.RunContinuationsAsynchronously), release = new();
        WebApplication app = await StartAsync(static _ => Task.CompletedTask, source => source.MapName = Map);
        long start = TimeProvider.System.GetTimestamp();
        Task<EtcdRolloutProgress> hanging = CheckAsync("Hang=1");
        await entered.Task.WaitAsync(Token);

        await PutAsync("Size", "2");
        await UntilAsync(() => app.Configuration["Size"] == "2");

        // Only a lower bound, which load cannot break.
        Assert.InRange(TimeProvider.System.GetElapsedTime(start).TotalSeconds, 2.9, double.MaxValue);
        Assert.Equal(EtcdRolloutPhase.Checked, (await CheckAsync("Mode=fast")).Phase);
        Assert.Equal((null, false), (app.Configuration["Hang"], hanging.IsCompleted));
        release.SetResult();
        await hanging;

        string Map(string name)
        {
            if (name == "Hang" && entered.TrySetResult())
                release.Task.Wait(Patience * 2);
            return name;
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_instance_whose_checks_all_hang_says_so_and_stays_healthy()
    {
        var release = new TaskCompletionSource();
        WebApplication app = await StartAsync(_ => Task.FromResult(release.Task.Wait(Patience * 2, CancellationToken.None)));
        HealthCheckService health = app.Services.GetRequiredService<HealthCheckService>();
        Task hanging = Task.WhenAll(Enumerable.Range(0, 4).Select(_ => CheckAsync("Mode=hang")));

        await UntilAsync(async () => (await health.CheckHealthAsync(Token)).Entries.Values.Single().Description?.Contains("earlier checks", StringComparison.Ordinal) == true);
        Assert.Equal(HealthStatus.Healthy, (await health.CheckHealthAsync(Token)).Status);

        release.SetResult();
        await hanging;
        await UntilAsync(async () => (await health.CheckHealthAsync(Token)).Entries.Values.Single().Description is null);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_validator_that_timed_out_in_a_check_accepts_the_next_change()
    {
        WebApplication app = await StartAsync(static cancellation => Task.Delay(Timeout.Infinite, cancellation));

        Assert.Contains("took longer", (await CheckAsync("Mode=hang")).AbortReason);

        Assert.Null(await ChangeAsync(app, ("Size", "2")));
    }

    private async Task<EtcdRolloutProgress> CheckAsync(string text) =>
        await Store.CheckAsync(await ImportOfAsync(Store, text), "ci", new() { CheckTimeout = TimeSpan.FromMinutes(2) }, Token);

    private async Task<WebApplication> StartAsync(Func<CancellationToken, Task> hang, Action<EtcdConfigurationSource>? configure = null)
    {
        WebApplication app = Build(
            b => b.Services.AddHealthChecks().AddEtcdConfiguration().Services.ValidateEtcdConfiguration(
                "mode", context => context.Configuration["Mode"] == "hang" ? new ValueTask(hang(context.CancellationToken)) : default),
            configure + (static source => source.ReportAs = "shop"));
        await app.StartAsync(Token);
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 1);
        return app;
    }
}
