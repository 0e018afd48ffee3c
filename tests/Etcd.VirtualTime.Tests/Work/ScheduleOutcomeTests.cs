using System.Diagnostics.Metrics;
using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.VirtualTime.Tests.Work;

/// <summary>
/// Goal: through outages, restores and deployments, each occurrence has one outcome, and a repeat says so. Method: default timeouts in virtual time;
/// the instances' clocks are set forward over the idle hours.
/// </summary>
public sealed partial class ScheduleOutcomeTests : WorkSuite
{
    private const string Nightly = "0 3 * * *";

    private static readonly DateTimeOffset Midnight = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly List<(string Instance, EtcdOccurrence Occurrence)> _runs = [];
    private TimeSpan _duration;

    protected override string Url => Member.Url;

    private VirtualProcess Clock => field ??= new(World);

    private IEnumerable<double> Hours => _runs.Select(static run => (run.Occurrence.Time - Midnight).TotalHours);

    [Fact]
    public async Task An_hourly_job_passes_the_change_to_summer_time_in_Dublin()
    {
        Assert.SkipUnless(TimeZoneInfo.TryFindSystemTimeZoneById("Europe/Dublin", out TimeZoneInfo? dublin), "The system has no IANA time zones.");
        double day = (new DateTimeOffset(2027, 3, 28, 0, 0, 0, TimeSpan.Zero) - Midnight).TotalHours;
        await ReachAsync(day - 0.5);
        await JoinAsync("a", "0 * * * *", zone: dublin);

        await ReachAsync(day, day + 1, day + 2, day + 3);

        Assert.Equal([day, day + 1, day + 2, day + 3], Hours);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_success_during_an_outage_is_recorded_and_not_repeated(int instances)
    {
        _duration = TimeSpan.FromSeconds(4);
        for (int i = 0; i < instances; i++)
            await JoinAsync($"i{i}", configure: static options => options.Interruption = EtcdInterruptionPolicy.RunAgain);
        await ReachAsync(3);

        await Member.KillAsync();
        await PassAsync(14);
        await Member.StartAsync();
        await PassAsync(40);

        Assert.Equal([3], Hours);
        Assert.Equal(["3 Succeeded"], await HistoryAsync());
        Assert.All(Instances, static instance => Assert.Equal(0, instance.CountLogged(152)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_live_restore_repeats_nothing_and_keeps_the_history(bool isRedeployed)
    {
        WorkInstance first = await JoinAsync("a");
        await ReachAsync(2);
        byte[] backup = await SaveAsync();
        await ReachAsync(3, 9);
        if (isRedeployed)
        {
            await first.StopAsync();
            await JoinAsync("b");
        }

        await RestoreAsync(backup);
        await ReachAsync(27);

        Assert.Equal([3, 27], Hours);
        Assert.Equal(["3 Succeeded", "27 Succeeded"], await HistoryAsync());
        Assert.DoesNotContain(_runs, static run => run.Occurrence.MayBeRepeat);
    }

    [Fact]
    public async Task After_a_restore_that_no_instance_saw_a_run_says_that_it_may_be_a_repeat()
    {
        WorkInstance first = await JoinAsync("a");
        byte[] backup = await SaveAsync();
        await ReachAsync(3, 9);
        await first.StopAsync();

        await RestoreAsync(backup);
        await JoinAsync("b");
        await PassAsync(20);
        await ReachAsync(27);

        Assert.Equal([(3, false), (3, true), (27, false)], Hours.Zip(_runs.Select(static run => run.Occurrence.MayBeRepeat)));
    }

    [Fact]
    public async Task A_restore_keeps_a_pause_and_drops_a_trigger_that_was_answered()
    {
        await (await JoinAsync("a")).StopAsync();
        await Client.TriggerScheduleAsync(Name, Token);
        byte[] backup = await SaveAsync();
        await JoinAsync("b");
        await Client.PauseScheduleAsync(Name, Token);
        await PassAsync(1);

        await RestoreAsync(backup);
        await ReachAsync(3);

        Assert.True(Assert.Single(_runs).Occurrence.IsTriggered);
        Assert.Equal("3 paused", (await HistoryAsync())[^1]);
    }

    [Theory]
    [InlineData(4, -1, "3 Succeeded")]
    [InlineData(25, -1, "3 Succeeded")]
    [InlineData(40, -1, "3 Interrupted")]
    [InlineData(25, 5000, "3 Interrupted")]
    [InlineData(4, 0, "3 Interrupted")]
    public async Task A_job_may_finish_within_the_grace_and_the_shutdown_timeout(int seconds, int graceMilliseconds, string outcome)
    {
        _duration = TimeSpan.FromSeconds(seconds);
        WorkInstance instance = await JoinAsync("a", configure: options => options.ShutdownGrace = TimeSpan.FromMilliseconds(graceMilliseconds));
        await ReachAsync(3);

        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30), Time);
        await ((IHostedService)instance.Get<IEtcdSchedule>()).StopAsync(timeout.Token);

        Assert.Equal([outcome], await HistoryAsync());
    }

    [Theory]
    [InlineData(2, 25.9, 26.1, "3 Succeeded, 26 Succeeded")]
    [InlineData(2, 26.1, 25.9, "3 Succeeded, 26 Succeeded")]
    [InlineData(2, 27.1, 25.9, "3 Succeeded, 26 Succeeded")]
    [InlineData(4, 28.1, 26.9, "3 Succeeded, 27 redefined, 28 Succeeded")]
    [InlineData(4, 3.9, 4.1, "3 Succeeded, 4 redefined")]
    [InlineData(2, 12, 12.1, "3 Succeeded")]
    [Trait("Category", "CI")]
    public async Task A_daily_job_that_is_moved_runs_once_that_day(int hour, double newStarts, double oldStops, string history)
    {
        WorkInstance old = await JoinAsync("old");
        await ReachAsync(3);

        foreach (double time in new[] { newStarts, oldStops }.Order())
        {
            await ReachAsync(time);
            await (time == oldStops ? old.StopAsync() : JoinAsync("new", $"0 {hour} * * *"));
        }

        await PassAsync(20);
        Assert.Equal(history, string.Join(", ", await HistoryAsync()));
        Assert.Equal(history.Split("Succeeded").Length - 1, _runs.Count);
        Assert.Equal(Midnight.AddDays(_runs.Count).AddHours(hour), (await Client.GetScheduleAsync(Name, Token))!.NextRun);
        Assert.Equal(0, Gauge("behind"));
    }

    [Theory]
    [InlineData("0 0 12 ? * MON", 7)]
    [InlineData("0 0 12 * * 2", 8)]
    public async Task A_schedule_that_was_stored_with_Quartz_weekday_numbers_continues_with_either_spelling(string cron, int nextDay)
    {
        WorkInstance old = await JoinAsync("old", "0 0 12 * * 2");
        await ReachAsync(12);
        await old.StopAsync();
        string key = $"schedules/{Uri.EscapeDataString(Name)}/state";
        string state = (await Client.Kv.GetAsync(key, null, Token))!.Value.ToString();
        await Client.Kv.PutAsync(key, state.Replace("12 * * 2", "12 ? * 2", StringComparison.Ordinal), null, Token);
        Assert.Equal("0 0 12 ? * 2 (UTC)", (await Client.GetScheduleAsync(Name, Token))!.Schedule);

        await JoinAsync("new", cron);
        await PassAsync(20);

        Assert.Equal(["12 Succeeded"], await HistoryAsync());
        Assert.Equal(Midnight.AddDays(nextDay - 1).AddHours(12), (await Client.GetScheduleAsync(Name, Token))!.NextRun);
    }

    [Theory]
    [InlineData(90, 2030)]
    [InlineData(180, 2031)]
    public async Task A_name_that_returns_with_another_expression_waits_for_its_time(int days, int year)
    {
        await (await JoinAsync("old")).StopAsync();
        await ReachAsync(24 * days);

        await JoinAsync("new", "0 0 1 6 *");
        await PassAsync(30);

        Assert.Empty(_runs);
        Assert.Equal(["3 redefined"], await HistoryAsync());
        Assert.Equal(new DateTimeOffset(year, 6, 1, 0, 0, 0, TimeSpan.Zero), (await Client.GetScheduleAsync(Name, Token))!.NextRun);
    }

    [Theory]
    [InlineData("0 3,15 * * *", "30 3,15 * * *", 15.6, 15.5)]
    [InlineData("0 3 1 * *", "0 4 1 * *", 744 + 30, 744 + 4.0)]
    [InlineData("0 3 1 1 *", "0 3 1 9 *", 24 * 330, null)]
    public async Task A_new_time_that_has_passed_is_owed_only_if_it_is_recent(string before, string after, double returns, double? owed)
    {
        WorkInstance old = await JoinAsync("old", before);
        await ReachAsync(3);
        await old.StopAsync();
        await ReachAsync(returns);

        await JoinAsync("new", after);
        await PassAsync(20);

        Assert.Equal(owed is { } hour ? [3, hour] : [3], Hours);
    }

    [Theory]
    [InlineData(Nightly, "3 Interrupted, 27 redefined")]
    [InlineData("0 3 1 1 *", "3 Interrupted")]
    public async Task A_name_that_returns_does_not_repeat_the_run_that_its_removal_interrupted(string cron, string history)
    {
        _duration = Timeout.InfiniteTimeSpan;
        WorkInstance old = await JoinAsync("old", cron, configure: static options => options.Interruption = EtcdInterruptionPolicy.RunAgain);
        await ReachAsync(3);
        await old.StopAsync();
        await ReachAsync(24 * 90);

        await JoinAsync("new", "0 0 1 6 *");
        await PassAsync(20);

        Assert.Equal([3], Hours);
        Assert.Equal(history, string.Join(", ", await HistoryAsync()));
    }

    [Fact]
    public async Task A_crash_is_recorded_although_the_watch_keeps_breaking()
    {
        _duration = Timeout.InfiniteTimeSpan;
        WorkInstance dead = await JoinAsync("a");
        await ReachAsync(3);
        WorkInstance survivor = await JoinAsync("b");
        await dead.DisposeAsync();

        for (int i = 0; i < 8; i++)
        {
            Member.Port.Reset();
            await PassAsync(5);
        }

        Assert.Equal(1, survivor.CountLogged(152));
    }

    [Fact]
    public async Task Deleting_the_state_removes_all_that_a_fast_clock_has_recorded()
    {
        WorkInstance fast = await JoinAsync("a", "0 * * * *");
        await ReachAsync([.. Enumerable.Range(1, 50).Select(static hour => (double)hour)]);
        await fast.StopAsync();
        await ReachAsync(0.5);
        await JoinAsync("b", "0 * * * *");
        Assert.Equal((0, (Midnight.AddHours(50) - Clock.GetUtcNow()).TotalSeconds), (Gauge("last_success"), Gauge("behind")));

        await Client.Kv.DeleteAsync($"schedules/{Name}/state", Token);
        await ReachAsync(0.6, 1);

        Assert.Equal(["1 Succeeded"], await HistoryAsync());
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(0, -1)]
    public async Task Instances_with_different_rules_for_a_zone_run_once_a_night_and_report_it(int first, int second)
    {
        foreach (int offset in (int[])[first, second])
            await JoinAsync($"{offset}", zone: TimeZoneInfo.CreateCustomTimeZone("Zone", TimeSpan.FromHours(offset), "Zone", "Zone"));
        await ComplainsAsync(Instances[first < second ? 0 : 1], "time zone data");

        await ReachAsync(2, 3, 4, 26, 27, 28);
        await Instances[first < second ? 1 : 0].StopAsync();
        await ReachAsync(50, 51, 52, 74, 75, 76);

        Assert.Equal([(1, 3), (2, 3), (3, 3), (4, 3)], _runs.Select(static run => (run.Occurrence.Time.Day, run.Occurrence.Time.Hour)));
    }

    [Fact]
    public async Task An_instance_that_fails_says_so_and_runs_only_if_no_other_does()
    {
        WorkInstance broken = await JoinAsync("broken");
        await ReachAsync(3);
        WorkInstance sound = await JoinAsync("sound");

        await ReachAsync(27, 51);
        Assert.Contains("fails on this instance", await broken.ComplaintAsync(), StringComparison.Ordinal);
        await ReachAsync(75);
        Assert.Null(await broken.ComplaintAsync());
        await ReachAsync([.. Enumerable.Range(4, 9).Select(static day => 3.0 + (24 * day))]);

        Assert.Equal(["broken", .. Enumerable.Repeat("sound", 12)], _runs.Select(static run => run.Instance));
        Assert.Null(await sound.ComplaintAsync());
        await sound.DisposeAsync();
        await ReachAsync(3 + (24 * 13));
        await ComplainsAsync(broken, "2 in a row");
        broken.Run = static (_, _) => Task.CompletedTask;
        await ReachAsync(3 + (24 * 14));
        await IsHealthyAsync(broken);
    }

    [Fact]
    public async Task After_a_crash_during_a_run_the_survivor_goes_first()
    {
        _duration = Timeout.InfiniteTimeSpan;
        await JoinAsync("a");
        await JoinAsync("b");
        await ReachAsync(3);
        await Instances.Single(instance => instance.Name == _runs[0].Instance).DisposeAsync();
        _duration = default;
        await JoinAsync("restarted");
        await PassAsync(20);

        await ReachAsync([.. Enumerable.Range(1, 20).Select(static day => 3.0 + (24 * day))]);

        Assert.Equal(21, _runs.Count);
        Assert.DoesNotContain(_runs, static run => run.Instance == "restarted");
    }

    [Fact]
    public async Task With_the_greatest_MissedAfter_nothing_is_missed()
    {
        await JoinAsync("a", configure: static options => (options.MissedAfter, options.Missed) = (TimeSpan.MaxValue, EtcdMissedPolicy.Skip));

        await ReachAsync(3, 40);

        Assert.Equal([3, 27], Hours);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task The_history_is_bounded_and_the_last_success_outlives_it_and_a_restore()
    {
        WorkInstance first = await JoinAsync("a", "0 * * * *");
        Assert.Equal((0, 0), (Gauge("last_success"), Gauge("behind")));
        await ReachAsync([.. Enumerable.Range(1, 50).Select(static hour => (double)hour)]);
        byte[] backup = await SaveAsync();
        await ReachAsync(51);
        await first.StopAsync();
        await first.DisposeAsync();
        await JoinAsync("broken", "0 * * * *");
        await ReachAsync([.. Enumerable.Range(52, 55).Select(static hour => (double)hour)]);

        await RestoreAsync(backup);

        Assert.Equal(Enumerable.Range(57, 50).Select(static hour => $"{hour} Failed"), await HistoryAsync());
        await UntilKeysAsync($"schedules/{Name}/history/", 50);
        Assert.Equal(Midnight.AddHours(51).ToUnixTimeSeconds(), Gauge("last_success"), tolerance: 1);
        Assert.Equal((Clock.GetUtcNow() - Midnight.AddHours(52)).TotalSeconds, Gauge("behind"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_job_that_hangs_or_is_paused_falls_behind(int paused)
    {
        _duration = Timeout.InfiniteTimeSpan;
        await JoinAsync("a");
        await (paused == 1 ? Client.PauseScheduleAsync(Name, Token) : Client.ResumeScheduleAsync(Name, Token));

        await ReachAsync(3, 27, 51, 75);

        Assert.Equal((0, 72, paused), (Gauge("overdue"), Math.Round(Gauge("behind") / 3600), Gauge("paused")));
    }

    private async Task<WorkInstance> JoinAsync(
        string name, string cron = Nightly, TimeZoneInfo? zone = null, Action<EtcdScheduleOptions>? configure = null, VirtualPort? port = null)
    {
        configure += options => options.Instance = name;
        EtcdClient client = port is null ? NewClient() : World.Clock.NewClient(port.Url);
        WorkInstance instance = Keep(new WorkInstance(name, client, Clock, services => services.AddEtcdSchedule<WorkInstance.Job>(Name, cron, zone, configure)));
        instance.Run = (occurrence, stopping) =>
        {
            _runs.Add((name, occurrence));
            return name == "broken" ? throw new InvalidOperationException() : Task.Delay(_duration, Clock, stopping);
        };
        Instances.Add(instance);
        await instance.StartAsync();
        await PassAsync(1);
        return instance;
    }

    private Task PassAsync(int seconds) => World.PassAsync(TimeSpan.FromSeconds(seconds));

    /// <summary>Lives through the two seconds around each of these hours.</summary>
    private async Task ReachAsync(params double[] hours)
    {
        foreach (double hour in hours)
        {
            Clock.Skew = Midnight.AddHours(hour).AddSeconds(-1) - Time.GetUtcNow();
            await PassAsync(2);
        }
    }

    private async Task<string[]> HistoryAsync() => [.. (await Client.GetScheduleAsync(Name, Token))!.History.Reverse()
        .Select(static run => $"{(run.Occurrence - Midnight).TotalHours} {run.SkipReason ?? run.Result.ToString()}")];

    private async Task<byte[]> SaveAsync()
    {
        await using EtcdSnapshotStream snapshot = await Client.Maintenance.SnapshotAsync(cancellationToken: Token);
        using var bytes = new MemoryStream();
        await snapshot.CopyToAsync(bytes, Token);
        return bytes.ToArray();
    }

    private async Task RestoreAsync(byte[] backup)
    {
        using var snapshot = new MemoryStream(backup);
        await using EtcdPreparedRestore prepared = await Client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
        await BareRestore.SwitchAsync(Client, prepared, Token);
        await PassAsync(30);
    }

    /// <summary>Reads a gauge of the youngest instance.</summary>
    private double Gauge(string name)
    {
        double last = double.NaN;
        List<Instrument> gauges = [];
        using var listener = new MeterListener { InstrumentPublished = (published, _) => gauges.Add(published) };
        listener.SetMeasurementEventCallback<double>((_, value, _, _) => last = value);
        listener.Start();
        listener.EnableMeasurementEvents(gauges.Last(gauge => gauge.Name == $"etcd.client.schedule.{name}"));
        listener.RecordObservableInstruments();
        return last;
    }
}
