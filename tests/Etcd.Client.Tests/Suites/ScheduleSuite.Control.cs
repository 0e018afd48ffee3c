using System.Text.Json.Nodes;
using Etcd.Client.Hosting;

namespace Etcd.Client.Tests.Suites;

/// <content>What operators do, and the history.</content>
public abstract partial class ScheduleSuite
{
    [Fact]
    public async Task A_pause_skips_occurrences_in_one_record_and_lets_triggers_through()
    {
        Assert.Null(await Client.PauseScheduleAsync(Name, Token));
        IEtcdSchedule schedule = (await JoinAsync()).Get<IEtcdSchedule>();

        Assert.Empty((await schedule.PauseAsync(Token)).Runs);
        await schedule.TriggerAsync(Token);
        await StatusAsync(static status => status is { IsPaused: true, LastRun: not null });
        for (int hour = 0; hour < 2; hour++)
        {
            await SetTimeAsync(Noon.AddHours(hour));
            await StatusAsync(status => status.LastSkipped == _now);
        }

        await schedule.ResumeAsync(Token);
        // The client has the real clock, which may be ahead.
        await UntilAsync(async () => (DateTimeOffset?)JsonNode.Parse((await Client.Kv.GetAsync($"{Keys}pause", null, Token))!.Value.ToString())!["ended"] <= _now);
        await SetTimeAsync(Noon.AddHours(2));

        EtcdScheduleRun span = Assert.Single((await EndedAsync(2)).History, static run => run.Result == EtcdRunResult.Skipped);
        Assert.Equal((Noon, Noon.AddHours(1), "paused"), (span.Occurrence, span.SkippedUntil, span.SkipReason));
        Assert.Equal([-0.5, 2], Hours);
        Assert.All(_runs, run => Assert.Equal(Name, run.Occurrence.ScheduleName));
    }

    [Fact]
    public async Task A_cancelled_run_is_recorded_and_not_repeated()
    {
        _job = static stopping => Task.Delay(Timeout.Infinite, stopping);
        IEtcdSchedule schedule = (await JoinAsync(configure: static options => options.Interruption = EtcdInterruptionPolicy.RunAgain)).Get<IEtcdSchedule>();
        await SetTimeAsync(Noon);
        await UntilAsync(() => _runs.Count == 1);
        _job = static _ => Task.CompletedTask;

        Assert.Empty((await schedule.CancelRunAsync(Noon.AddHours(-1), Token)).Runs);
        Assert.Single((await schedule.CancelRunAsync(Noon, Token)).Runs);

        Assert.Equal(EtcdRunResult.Cancelled, (await EndedAsync(0)).LastRun!.Result);
        await UntilKeysAsync($"{Keys}cancel/", 0);
        await SetTimeAsync(Noon.AddHours(1));
        await EndedAsync(1);
        Assert.Equal([0, 1], Hours);
    }

    // Release 0.4.0 reports a member without a version as one that ignores pauses.
    [Fact]
    public async Task A_member_key_has_a_version()
    {
        await JoinAsync();
        await UntilKeysAsync($"{Keys}members/", 1);

        EtcdRangeResult members = await Client.Kv.GetRangeAsync(EtcdRange.Prefix($"{Keys}members/"), null, Token);
        Assert.Equal(1, (int?)JsonNode.Parse(members.Items[0].Value.ToString())!["version"]);
    }

    [Fact]
    public async Task A_rollback_repeats_nothing()
    {
        await JoinAsync();
        long before = (await Client.Kv.PutAsync($"{Keys}nudge", "", null, Token)).Revision;
        await SetTimeAsync(Noon);
        await EndedAsync(0);

        await Client.RollbackAsync(EtcdRange.Prefix(Keys), EtcdPointInTime.AtRevision(before), null, Token);

        await StatusAsync(static status => status is { History: [{ Result: EtcdRunResult.Succeeded }], LastRun: not null });
        Assert.Equal([0], Hours);
    }
}
