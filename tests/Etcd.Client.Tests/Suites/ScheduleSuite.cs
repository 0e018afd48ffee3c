using System.Collections.Concurrent;
using System.Globalization;
using Etcd.Client.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Client.Tests.Suites;

/// <summary>Goal: each occurrence runs once in the cluster, the policies apply, and every trouble shows. Method: see <see cref="WorkSuite"/>.</summary>
public abstract partial class ScheduleSuite : WorkSuite
{
    private const string Hourly = "0 * * * *";
    private const int RunEnded = 151;
    private const int RunCrashed = 152;
    private const int Skipped = 153;

    private static readonly TimeSpan TimeToLive = TimeSpan.FromMinutes(10);
    private static readonly DateTimeOffset Noon = new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly ConcurrentQueue<(WorkInstance Instance, EtcdOccurrence Occurrence)> _runs = [];
    private DateTimeOffset _now = Noon.AddMinutes(-30);
    private Func<CancellationToken, Task> _job = static _ => Task.CompletedTask;

    private string Keys => $"schedules/{Name}/";

    private IEnumerable<double> Hours => _runs.Select(static run => (run.Occurrence.Time - Noon).TotalHours);

    // OrchardCMS/OrchardCore#11463: under a lock, the instances ran the same occurrence in turn.
    [Theory]
    [InlineData(Hourly)]
    [InlineData(null)]
    public async Task Each_occurrence_runs_once_although_clocks_differ(string? cron)
    {
        foreach (int skew in (int[])[0, -20, 20])
            await JoinAsync(cron, skew: TimeSpan.FromSeconds(skew));

        for (int hour = 0; hour < 3; hour++)
        {
            await SetTimeAsync(Noon.AddHours(hour));
            await EndedAsync(hour);
            // The slow clock reaches the occurrence after its run has ended.
            await SetTimeAsync(_now.AddSeconds(30));
        }

        Assert.Equal([0, 1, 2], Hours);
        Assert.Equal(_runs.Select(static run => run.Occurrence.FencingRevision).Distinct().Order(), _runs.Select(static run => run.Occurrence.FencingRevision));
        EtcdScheduleStatus status = await StatusAsync();
        Assert.Equal((Noon.AddHours(3), EtcdRunResult.Succeeded, _runs.Last().Instance.Name), (status.NextRun, status.LastRun!.Result, status.LastRun.Instance));
        Assert.False(await HoldsAsync(_runs.Last().Occurrence));
    }

    [Theory]
    [InlineData("2030-03-31T00:00Z", "2030-03-31T03:00+02:00", "2030-04-01T02:30+02:00")]
    [InlineData("2030-10-27T00:00Z", "2030-10-27T02:30+02:00", "2030-10-28T02:30+01:00")]
    public async Task A_time_that_daylight_saving_skips_or_repeats_runs_once(string start, string run, string next)
    {
        _now = Parse(start);
        await JoinAsync("30 2 * * *", zone: Berlin);

        await SetTimeAsync(Parse(run));

        EtcdScheduleStatus status = await StatusAsync(static status => status.LastRun is not null);
        Assert.True(Parse(run).EqualsExact(Assert.Single(_runs).Occurrence.Time));
        Assert.Equal(Parse(next), status.NextRun);

        static DateTimeOffset Parse(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task One_fast_clock_does_not_consume_future_occurrences(int others)
    {
        WorkInstance fast = await JoinAsync(skew: TimeSpan.FromDays(365));
        for (int i = 0; i < others; i++)
            await JoinAsync();
        await StatusAsync(static status => status.NextRun == Noon);

        for (int hour = 0; hour < 2; hour++)
        {
            await SetTimeAsync(Noon.AddHours(hour));
            await EndedAsync(hour);
        }

        Assert.Equal([0, 1], Hours);
        await ComplainsAsync(fast, "Check their clocks");
    }

    [Fact]
    public async Task A_future_claimed_by_a_lone_fast_clock_is_reported_and_the_advice_works()
    {
        WorkInstance fast = await JoinAsync(skew: TimeSpan.FromDays(1));
        await SetTimeAsync(Noon);
        await EndedAsync(24);
        await StopAsync(fast);

        WorkInstance right = await JoinAsync();
        await ComplainsAsync(right, $"delete the key {Keys}state");
        await Client.Kv.DeleteAsync($"{Keys}state", Token);

        await IsHealthyAsync(right);
        await StatusAsync(static status => status.NextRun == Noon.AddHours(1));
    }

    [Theory]
    [InlineData(EtcdMissedPolicy.RunLatest)]
    [InlineData(EtcdMissedPolicy.Skip)]
    public async Task Missed_occurrences_follow_the_policy(EtcdMissedPolicy policy)
    {
        await StopAsync(await JoinAsync());
        _now = Noon.AddHours(1000).AddMinutes(2);

        WorkInstance instance = await JoinAsync(configure: options => options.Missed = policy);
        await ComplainsAsync(instance, "Occurrences were missed");
        Assert.Equal(Noon, (await StatusAsync()).NextRun);
        await SetTimeAsync(_now + TimeToLive);

        EtcdScheduleStatus status = await StatusAsync(static status => status.NextRun == Noon.AddHours(1001) && status.Running is []);
        Assert.Equal(policy == EtcdMissedPolicy.Skip ? [] : [1000], Hours);
        Assert.Equal(Noon.AddHours(policy == EtcdMissedPolicy.Skip ? 1000 : 999), status.LastSkipped);
        await UntilAsync(() => instance.CountLogged(Skipped) == 1);
    }

    [Theory]
    [InlineData(EtcdOverlapPolicy.Skip, 1, 1)]
    [InlineData(EtcdOverlapPolicy.Wait, 1, 2)]
    [InlineData(EtcdOverlapPolicy.Allow, 2, 2)]
    public async Task An_occurrence_during_a_run_follows_the_policy(EtcdOverlapPolicy policy, int during, int total)
    {
        var released = new TaskCompletionSource();
        _job = _ => released.Task;
        for (int i = 0; i < 2; i++)
            await JoinAsync(configure: options => options.Overlap = policy);
        await SetTimeAsync(Noon);
        await UntilAsync(() => _runs.Count == 1);

        await SetTimeAsync(Noon.AddHours(1).AddSeconds(policy == EtcdOverlapPolicy.Wait ? 61 : 0));
        await (policy switch
        {
            EtcdOverlapPolicy.Skip => ComplainsAsync(Instances[0], "Occurrences are skipped"),
            EtcdOverlapPolicy.Wait => Task.WhenAll(Instances.Select(static i => ComplainsAsync(i, "the previous run has not ended"))),
            _ => UntilAsync(() => _runs.Count == 2),
        });
        Assert.Equal(during, (await StatusAsync()).Running.Count);
        await SetTimeAsync(_now + TimeToLive);
        released.SetResult();

        await StatusAsync(static status => status.NextRun == Noon.AddHours(2) && status.Running is []);
        Assert.Equal(total, _runs.Count);
    }

    [Theory]
    [InlineData(EtcdInterruptionPolicy.Skip, 1)]
    [InlineData(EtcdInterruptionPolicy.RunAgain, 2)]
    public async Task A_crash_during_a_run_is_recorded_and_repeated_at_most_once(EtcdInterruptionPolicy policy, int runs)
    {
        // A long jump makes a watch look stalled. Its instance would then wait a TTL before it records a crash, and this clock stands still.
        _now = Noon.AddMinutes(-1);
        _job = static stopping => Task.Delay(Timeout.Infinite, stopping);
        for (int i = 0; i < 3; i++)
            await JoinAsync(configure: options => options.Interruption = policy);
        await SetTimeAsync(Noon);

        for (int run = 1; run <= runs; run++)
        {
            await UntilAsync(() => _runs.Count == run);
            await CrashAsync(_runs.Last().Instance, Keys);
            await UntilAsync(() => Instances.Any(static instance => instance.CountLogged(RunCrashed) > 0));
        }

        await ComplainsAsync(Instances[0], $"on {_runs.Last().Instance.Name}, ended as Unknown");
        // A repeat would go before this run.
        _job = static _ => Task.CompletedTask;
        await Instances[0].Get<IEtcdSchedule>().TriggerAsync(Token);
        await StatusAsync(static status => status.LastRun!.IsTriggered);
        Assert.Equal(((bool[])[false, true])[..runs], _runs.SkipLast(1).Select(static run => run.Occurrence.IsRepeat));
        Assert.All(_runs.SkipLast(1), static run => Assert.Equal(Noon, run.Occurrence.Time));
    }

    [Theory]
    [InlineData("throws", EtcdRunResult.Failed)]
    [InlineData("cancels", EtcdRunResult.Failed)]
    [InlineData("times out", EtcdRunResult.TimedOut)]
    [InlineData("times out and returns", EtcdRunResult.TimedOut)]
    [InlineData("shuts down", EtcdRunResult.Interrupted)]
    public async Task A_run_that_does_not_succeed_is_logged_and_recorded(string how, EtcdRunResult result)
    {
        _job = stopping => how switch
        {
            "throws" => throw new InvalidOperationException("secret"),
            "cancels" => throw new TaskCanceledException("secret"),
            "times out and returns" => Task.WhenAny(Task.Delay(Timeout.Infinite, stopping)),
            _ => Task.Delay(Timeout.Infinite, stopping),
        };
        WorkInstance instance = await JoinAsync(configure: options => options.Timeout = TimeSpan.FromMinutes(1));
        await SetTimeAsync(Noon);
        await UntilAsync(() => _runs.Count == 1);

        await (how == "shuts down" ? StopAsync(instance) : result == EtcdRunResult.TimedOut ? SetTimeAsync(Noon.AddMinutes(1)) : Task.CompletedTask);

        EtcdScheduleRun run = (await EndedAsync(0)).LastRun!;
        Assert.Equal((result, _now, result == EtcdRunResult.Failed), (run.Result, run.Ended, run.Error is not null));
        Assert.Equal(1, instance.CountLogged(RunEnded));
        Assert.DoesNotContain("secret", run.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Waiting_for_the_vote_of_a_dead_instance_misses_no_occurrence()
    {
        WorkInstance survivor = await JoinAsync(configure: static options => options.Missed = EtcdMissedPolicy.Skip);
        WorkInstance dead = await JoinAsync();
        Instances.Remove(dead);

        foreach (int seconds in (int[])[0, 300])
        {
            await SetTimeAsync(Noon.AddSeconds(seconds));
            await UntilAsync(async () => (await Client.Kv.GetRangeAsync(EtcdRange.Prefix($"{Keys}members/"), null, Token)).Items
                .Any(member => member.Value.ToString().Contains($"{_now:HH:mm:ss}", StringComparison.Ordinal)));
        }

        await CrashAsync(dead, Keys);

        await EndedAsync(0);
        Assert.Equal(0, survivor.CountLogged(Skipped));
    }

    [Fact]
    public async Task A_rolling_deployment_passes_an_interrupted_run_on_until_it_ends()
    {
        _job = static stopping => Task.Delay(Timeout.Infinite, stopping);
        for (int i = 0; i < 3; i++)
            await JoinAsync(configure: static options => options.Interruption = EtcdInterruptionPolicy.RunAgain);
        await SetTimeAsync(Noon);

        for (int run = 1; run <= 2; run++)
        {
            await UntilAsync(() => _runs.Count == run);
            await StopAsync(_runs.Last().Instance);
        }

        await UntilAsync(() => _runs.Count == 3);
        Assert.Equal([0, 0, 0], Hours);
    }

    [Fact]
    public async Task All_overlapping_runs_of_a_crashed_instance_are_repeated()
    {
        static void Both(EtcdScheduleOptions options) => (options.Overlap, options.Interruption) = (EtcdOverlapPolicy.Allow, EtcdInterruptionPolicy.RunAgain);
        _job = static stopping => Task.Delay(Timeout.Infinite, stopping);
        WorkInstance first = await JoinAsync(configure: Both);
        for (int hour = 0; hour < 2; hour++)
        {
            await SetTimeAsync(Noon.AddHours(hour));
            await UntilAsync(() => _runs.Count == hour + 1);
        }

        await JoinAsync(configure: Both);
        await CrashAsync(first, Keys);

        await UntilAsync(() => _runs.Count == 4);
        Assert.Equal([0, 0, 1, 1], Hours.Order());
    }

    [Fact]
    public async Task An_evicted_run_is_notified_and_cannot_write_its_result()
    {
        var released = new TaskCompletionSource();
        _job = _ => released.Task;
        WorkInstance instance = await JoinAsync();
        await SetTimeAsync(Noon);
        await UntilAsync(() => _runs.Count == 1);
        EtcdOccurrence evicted = _runs.Single().Occurrence;
        Assert.True(await HoldsAsync(evicted));

        await Client.Kv.DeleteAsync(EtcdRange.Prefix($"{Keys}runs/"), null, Token);

        await FiresAsync(evicted.LostToken);
        await PassUntilAsync(() => instance.CountLogged(StopsSlowly) == 1);
        await ComplainsAsync(instance, "does not stop");
        released.SetResult();
        await StopAsync(instance);
        Assert.Equal(EtcdRunResult.Interrupted, (await StatusAsync()).LastRun!.Result);
    }

    [Fact]
    public async Task Triggers_wait_for_the_current_run_cause_one_run_and_leave_the_timetable_alone()
    {
        Assert.False(await Client.TriggerScheduleAsync(Name, Token));
        var released = new TaskCompletionSource();
        _job = _ => released.Task;
        await JoinAsync();
        await JoinAsync();
        Assert.True(await Client.TriggerScheduleAsync(Name, Token));
        await UntilAsync(() => _runs.Count == 1);

        await Client.TriggerScheduleAsync(Name, Token);
        await Client.TriggerScheduleAsync(Name, Token);
        Assert.True((await StatusAsync()).IsTriggered);
        released.SetResult();

        EtcdScheduleStatus status = await StatusAsync(static status => status is { IsTriggered: false, Running: [] });
        Assert.Equal([true, true], _runs.Select(static run => run.Occurrence.IsTriggered));
        Assert.Equal(Noon, status.NextRun);
    }

    [Fact]
    public async Task During_a_deployment_the_old_expression_applies_until_its_last_instance_has_stopped()
    {
        WorkInstance old = await JoinAsync("0 12 * * *");
        WorkInstance next = await JoinAsync("0 13 * * *");
        await ComplainsAsync(next, "0 12 * * * (UTC) applies");
        // An old instance that restarts is the youngest member.
        WorkInstance restarted = await JoinAsync("0 12 * * *");
        await StopAsync(old);
        old = restarted;
        await SetTimeAsync(Noon);
        await EndedAsync(0);
        await SetTimeAsync(Noon.AddHours(2));

        await StopAsync(old);

        EtcdScheduleStatus status = await StatusAsync(static status => status.Schedule == "0 13 * * * (UTC)");
        Assert.Equal(Noon.AddHours(25), status.NextRun);
        Assert.Equal([0], Hours);
    }

    [Fact]
    public async Task A_corrupt_state_is_reported_and_the_advice_works()
    {
        WorkInstance instance = await JoinAsync();

        await Client.Kv.PutAsync($"{Keys}state", "{}", null, Token);

        await ComplainsAsync(instance, "Delete it");
        Assert.NotNull((await StatusAsync()).Problem);
        await Client.Kv.DeleteAsync($"{Keys}state", Token);
        await IsHealthyAsync(instance);
        await StatusAsync(static status => status.NextRun == Noon);
    }

    /// <param name="cron">Null for an interval of an hour.</param>
    /// <param name="zone">The expression's time zone.</param>
    /// <param name="skew">How fast its clock is.</param>
    /// <param name="configure">Sets its options.</param>
    private async Task<WorkInstance> JoinAsync(string? cron = Hourly, TimeZoneInfo? zone = null, TimeSpan skew = default, Action<EtcdScheduleOptions>? configure = null)
    {
        string name = Guid.NewGuid().ToString("n");
        configure += options => (options.Instance, options.TimeToLive, options.StopTimeout) = (name, TimeToLive, TimeSpan.FromSeconds(1));
        // The fake clock would never end a grace period.
        configure += static options => options.ShutdownGrace = TimeSpan.Zero;
        WorkInstance instance = Keep(new WorkInstance(name, NewClient(), new FakeTimeProvider(_now + skew), services => _ = cron is null
            ? services.AddEtcdSchedule<WorkInstance.Job>(Name, TimeSpan.FromHours(1), configure)
            : services.AddEtcdSchedule<WorkInstance.Job>(Name, cron, zone, configure)));
        instance.Run = (occurrence, stopping) =>
        {
            Func<CancellationToken, Task> job = _job;
            _runs.Enqueue((instance, occurrence));
            return job(stopping);
        };
        Instances.Add(instance);
        await instance.StartAsync();
        await StatusAsync(status => status.Instances.Contains(name));
        return instance;
    }

    private async Task StopAsync(WorkInstance instance)
    {
        await instance.StopAsync().WaitAsync(Patience, Token);
        Instances.Remove(instance);
    }

    // Any write in the group makes the instances look at their clocks, even if they set their timers too late for the jump.
    private async Task SetTimeAsync(DateTimeOffset time)
    {
        Advance(time - _now);
        _now = time;
        await Client.Kv.PutAsync($"{Keys}nudge", "", null, Token);
    }

    private Task<EtcdScheduleStatus> EndedAsync(int hour) => StatusAsync(status => status.LastRun?.Occurrence == Noon.AddHours(hour));

    private async Task<EtcdScheduleStatus> StatusAsync(Func<EtcdScheduleStatus, bool>? condition = null)
    {
        EtcdScheduleStatus? status = null;
        await UntilAsync(async () => (status = await Client.GetScheduleAsync(Name, Token)) is not null && condition?.Invoke(status) != false);
        return status!;
    }
}
