using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;

namespace Etcd.VirtualTime.Tests.Work;

/// <content>An operator's requests, while instances are away or the store is restored.</content>
public sealed partial class ScheduleOutcomeTests
{
    [Theory]
    [InlineData(2, 9, "3 Succeeded")]
    [InlineData(3.002, 3.004, "3 paused")]
    [InlineData(28, 29, "3 paused")]
    [InlineData(9, 52, "3 paused, 27 missed, 51 Succeeded")]
    public async Task A_pause_skips_occurrences_although_no_instance_is_running(double resumes, double returns, string history)
    {
        await (await JoinAsync("a")).StopAsync();
        await Client.PauseScheduleAsync(Name, Token);
        await ResumeAtAsync(resumes);
        await ReachAsync(returns);
        // This one ends no pause.
        await ResumeAtAsync(returns);

        await JoinAsync("b");
        await PassAsync(20);

        Assert.Equal(history, string.Join(", ", await HistoryAsync()));
        Assert.Equal(history.Split("Succeeded").Length - 1, _runs.Count);
    }

    [Fact]
    public async Task An_operator_with_a_fast_clock_does_not_prolong_a_pause()
    {
        WorkInstance first = await JoinAsync("a");
        await Client.PauseScheduleAsync(Name, Token);
        await ResumeAtAsync(1000);
        await first.StopAsync();
        await ReachAsync(9);

        await JoinAsync("b");
        await PassAsync(20);

        Assert.Equal([3], Hours);
    }

    [Fact]
    public async Task A_pause_after_a_restore_outranks_the_resume_that_an_instance_remembers()
    {
        // As if the store had been at a higher revision.
        await Client.Kv.PutAsync($"schedules/{Name}/pause", """{"isPaused":true,"serial":9000}""", null, Token);
        VirtualPort port = World.NewPort(Member);
        await JoinAsync("a", port: port);
        await Client.ResumeScheduleAsync(Name, Token);
        await PassAsync(1);

        port.Hold();
        await Client.Kv.DeleteAsync($"schedules/{Name}/pause", Token);
        await Client.PauseScheduleAsync(Name, Token);
        port.Release();
        await ReachAsync(2, 3);

        Assert.Equal(["3 paused"], await HistoryAsync());
    }

    [Fact]
    public async Task A_cancelled_run_is_not_repeated_although_a_restore_removes_the_request()
    {
        WorkInstance instance = await JoinAsync("a", configure: static options => options.Interruption = EtcdInterruptionPolicy.RunAgain);
        Func<EtcdOccurrence, CancellationToken, Task> run = instance.Run;
        (_duration, instance.Run) = (TimeSpan.FromSeconds(20), (occurrence, _) => run(occurrence, CancellationToken.None));
        await ReachAsync(3);
        byte[] backup = await SaveAsync();
        await Client.CancelScheduleRunAsync(Name, null, Token);
        await PassAsync(1);

        await RestoreAsync(backup);

        Assert.Equal([3], Hours);
        Assert.Equal(["3 Cancelled"], await HistoryAsync());
    }

    [Fact]
    public async Task A_trigger_with_an_old_revision_runs_if_no_run_has_answered_it()
    {
        await (await JoinAsync("a")).StopAsync();
        await Client.TriggerScheduleAsync(Name, Token);
        byte[] backup = await SaveAsync();
        await Client.Kv.DeleteAsync($"schedules/{Name}/trigger", Token);
        await JoinAsync("b");
        await ReachAsync(3);

        await RestoreAsync(backup);

        Assert.Equal([false, true], _runs.Select(static run => run.Occurrence.IsTriggered));
    }

    [Theory]
    [InlineData(Nightly, 6, false, 1)]
    [InlineData(Nightly, 90, false, 0)]
    [InlineData(Nightly, 90, true, 1)]
    [InlineData("0 0 1 6 *", 90, false, 0)]
    [InlineData("0 0 1 6 *", 90, true, 0)]
    public async Task A_leftover_trigger_expires_with_a_record(string cron, int days, bool isUntimed, int runs)
    {
        await (await JoinAsync("old")).StopAsync();
        await Client.TriggerScheduleAsync(Name, Token);
        if (isUntimed)
            await Client.Kv.PutAsync($"schedules/{Name}/trigger", "", null, Token);
        await ReachAsync(24 * days);

        await JoinAsync("new", cron);
        await PassAsync(20);

        Assert.Equal(runs, _runs.Count(static run => run.Occurrence.IsTriggered));
        Assert.Equal(1 - runs, (await Client.GetScheduleAsync(Name, Token))!.History.Count(static run => run.SkipReason == "expired"));
    }

    [Fact]
    public async Task A_new_request_does_not_expire_with_a_leftover_trigger()
    {
        await (await JoinAsync("old")).StopAsync();
        await Client.TriggerScheduleAsync(Name, Token);
        await ReachAsync(24 * 90);
        await Keep(Clock.NewClient(Url)).TriggerScheduleAsync(Name, Token);

        await JoinAsync("new", "0 0 1 6 *");

        Assert.Equal(24 * 90, Assert.Single(Hours), tolerance: 0.01);
    }

    [Theory]
    [InlineData(false, "3 Cancelled")]
    [InlineData(true, "3 Unknown")]
    public async Task A_waiting_repeat_can_be_cancelled(bool crashes, string outcome)
    {
        static void Repeat(EtcdScheduleOptions options) => options.Interruption = EtcdInterruptionPolicy.RunAgain;
        _duration = Timeout.InfiniteTimeSpan;
        WorkInstance first = await JoinAsync("a", configure: Repeat);
        await ReachAsync(3);
        await (crashes ? first.DisposeAsync().AsTask() : first.StopAsync());
        await PassAsync(20);
        Assert.Equal(crashes ? 0 : 1, (await Client.GetScheduleAsync(Name, Token))!.Repeats.Count);

        Assert.Empty((await Client.CancelScheduleRunAsync(Name, Midnight, Token))!.Runs);
        Assert.Single((await Client.CancelScheduleRunAsync(Name, Midnight.AddHours(3), Token))!.Runs);
        await JoinAsync("b", configure: Repeat);
        await PassAsync(20);

        Assert.Equal([3], Hours);
        Assert.Equal([outcome], await HistoryAsync());
    }

    private async Task ResumeAtAsync(double hour)
    {
        await using EtcdClient client = new VirtualProcess(World) { Skew = Midnight.AddHours(hour) - Time.GetUtcNow() }.NewClient(Url);
        await client.ResumeScheduleAsync(Name, Token);
        await PassAsync(1);
    }
}
