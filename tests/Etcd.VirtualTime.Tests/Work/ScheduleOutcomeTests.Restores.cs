using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;

namespace Etcd.VirtualTime.Tests.Work;

/// <content>Restores and rollbacks by the SDK while no instance is running, and the triggers that they bring back.</content>
public sealed partial class ScheduleOutcomeTests
{
    [Theory]
    [InlineData("restore")]
    [InlineData("exact restore")]
    [InlineData("rollback")]
    public async Task Going_back_without_an_instance_keeps_the_pause_and_the_outcomes(string how)
    {
        await (await JoinAsync("a")).StopAsync();
        await Client.TriggerScheduleAsync(Name, Token);
        byte[] backup = await SaveAsync();
        long before = (await Client.Kv.PutAsync("later", "", null, Token)).Revision - 1;
        WorkInstance second = await JoinAsync("b");
        await ReachAsync(3, 27);
        await Client.PauseScheduleAsync(Name, Token);
        await second.StopAsync();

        IReadOnlyList<EtcdKey> kept = how == "rollback"
            ? (await Client.RollbackAsync(EtcdRange.All, EtcdPointInTime.AtRevision(before), new() { KeepLeases = false }, Token)).KeptSchedules
            : (await RestoreBySdkAsync(backup, isExact: how != "restore")).KeptSchedules;

        Assert.Equal($"schedules/{Name}/", Assert.Single(kept).ToString());
        Assert.Null(await Client.Kv.GetAsync("later", null, Token));
        Assert.True(await Client.GetScheduleAsync(Name, Token) is { IsPaused: true, IsTriggered: false });
        await JoinAsync("c");
        await ReachAsync(51);
        Assert.Equal([3, 27], Hours.Skip(1));
        Assert.Equal(["3 Succeeded", "27 Succeeded", "51 paused"], (await HistoryAsync())[1..]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "CI")]
    public async Task A_schedule_that_only_the_backup_knows_records_the_time_since_as_unknown(bool wasCreatedAgain)
    {
        WorkInstance first = await JoinAsync("a");
        await ReachAsync(3);
        byte[] backup = await SaveAsync();
        await ReachAsync(27, 51, 60);
        await first.StopAsync();
        await Client.Kv.DeleteAsync(EtcdRange.All, null, Token);
        if (wasCreatedAgain)
            await (await JoinAsync("b")).StopAsync();

        EtcdRestoreResult result = await RestoreBySdkAsync(backup);
        await ReachAsync(100);
        await JoinAsync("c");
        await PassAsync(20);

        Assert.Contains($"schedules/{Name}/ has the snapshot's state", Assert.Single(result.Warnings), StringComparison.Ordinal);
        Assert.Equal(["3 Succeeded", "27 restored", "75 missed", "99 Succeeded"], await HistoryAsync());
        Assert.Equal(EtcdRunResult.Unknown, (await Client.GetScheduleAsync(Name, Token))!.History[2].Result);
    }

    [Fact]
    public async Task A_restore_that_cannot_keep_a_schedule_succeeds_with_a_warning()
    {
        byte[] backup = await SaveAsync();
        await (await JoinAsync("a")).StopAsync();
        ulong member = (await Client.Maintenance.GetStatusAsync(Url, null, Token)).Header.MemberId;
        await Client.Maintenance.RaiseAlarmAsync(new(member, EtcdAlarmType.NoSpace), null, Token);

        EtcdRestoreResult result = await RestoreBySdkAsync(backup);

        Assert.Empty(result.KeptSchedules);
        Assert.Contains($"Could not keep schedules/{Name}/", Assert.Single(result.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_pause_is_kept_wherever_the_switch_is_cancelled()
    {
        await (await JoinAsync("a")).StopAsync();
        byte[] backup = await SaveAsync();
        await Client.PauseScheduleAsync(Name, Token);
        int unanswered = 0;
        for (var delay = TimeSpan.FromMilliseconds(0.2); delay < TimeSpan.FromMilliseconds(50); delay *= 1.1)
        {
            await Client.Kv.PutAsync("later", "", null, Token);
            using var snapshot = new MemoryStream(backup);
            EtcdPreparedRestore prepared = await Client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
            using var interruption = new CancellationTokenSource();
            World.After(delay, interruption.Cancel);
            Task call = prepared.SwitchAsync(cancellationToken: interruption.Token).AsTask();
            await PassAsync(1);
            await prepared.DisposeAsync();

            Assert.True((await Client.GetScheduleAsync(Name, Token))!.IsPaused);
            unanswered += call.IsCanceled && await Client.Kv.GetAsync("later", null, Token) is null ? 1 : 0;
        }

        Assert.NotEqual(0, unanswered);
    }

    [Fact]
    public async Task A_trigger_that_a_restore_brings_back_unnoticed_keeps_its_time()
    {
        await (await JoinAsync("a")).StopAsync();
        await Client.TriggerScheduleAsync(Name, Token);
        byte[] backup = await SaveAsync();
        await PassAsync(5);
        await Client.TriggerScheduleAsync(Name, Token);
        await (await JoinAsync("b")).StopAsync();

        await RestoreAsync(backup);
        await JoinAsync("c");

        Assert.Equal([_runs[0].Occurrence.Time, _runs[0].Occurrence.Time], _runs.Select(static run => run.Occurrence.Time));
        Assert.True(_runs[1].Occurrence.MayBeRepeat);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(55)]
    [Trait("Category", "CI")]
    public async Task A_rollback_of_the_schedule_does_not_repeat_an_answered_trigger(int nights)
    {
        await (await JoinAsync("a")).StopAsync();
        await Client.TriggerScheduleAsync(Name, Token);
        long before = (await Client.Kv.PutAsync("saved", "", null, Token)).Revision;
        await JoinAsync("b");
        await PassNightsAsync(0, nights);

        await Client.RollbackAsync(EtcdRange.Prefix("schedules/"), EtcdPointInTime.AtRevision(before), null, Token);
        await PassAsync(5);

        Assert.Equal(1 + nights, _runs.Count);
        Assert.False((await Client.GetScheduleAsync(Name, Token))!.IsTriggered);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Restores_in_a_row_keep_a_full_history_and_a_waiting_trigger()
    {
        WorkInstance instance = await JoinAsync("a");
        List<byte[]> backups = [];
        for (int i = 0; i < 3; i++)
        {
            await PassNightsAsync(50 * i, 50);
            backups.Add(await SaveAsync());
        }

        await instance.StopAsync();
        await Client.TriggerScheduleAsync(Name, Token);
        string[] history = await HistoryAsync();

        foreach (byte[] backup in backups)
        {
            Assert.Empty((await RestoreBySdkAsync(backup)).Warnings);
            Assert.Equal(history, await HistoryAsync());
            Assert.True((await Client.GetScheduleAsync(Name, Token))!.IsTriggered);
        }
    }

    [Fact]
    public async Task A_schedule_that_has_started_over_warns_of_the_gap_and_of_the_pause_in_the_backup()
    {
        WorkInstance first = await JoinAsync("a");
        await ReachAsync(3);
        await Client.PauseScheduleAsync(Name, Token);
        byte[] backup = await SaveAsync();
        await first.StopAsync();
        await Client.Kv.DeleteAsync(EtcdRange.All, null, Token);
        await ReachAsync(60);
        await JoinAsync("b");
        await ReachAsync(75);

        Assert.Collection(
            (await RestoreBySdkAsync(backup)).Warnings,
            static warning => Assert.Contains("is now paused", warning, StringComparison.Ordinal),
            static warning => Assert.Contains("in between is unknown", warning, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_waiting_repeat_survives_a_restore_that_revives_the_interrupted_run()
    {
        Action<EtcdScheduleOptions> runAgain = static options => options.Interruption = EtcdInterruptionPolicy.RunAgain;
        _duration = TimeSpan.FromHours(1);
        await ReachAsync(0);
        WorkInstance first = await JoinAsync("a", configure: runAgain);
        await ReachAsync(3);
        await JoinAsync("b", configure: runAgain);
        byte[] backup = await SaveAsync();
        await Client.PauseScheduleAsync(Name, Token);
        await first.StopAsync();
        await PassAsync(1);

        await RestoreBySdkAsync(backup, isExact: true);
        await PassAsync(90);
        await Client.ResumeScheduleAsync(Name, Token);
        await PassAsync(5);

        Assert.Equal([("a", false), ("b", true)], _runs.Select(static run => (run.Instance, run.Occurrence.IsRepeat)));
    }

    private Task PassNightsAsync(int first, int count) => ReachAsync([.. Enumerable.Range(first, count).Select(static day => 3.0 + (24 * day))]);

    private async Task<EtcdRestoreResult> RestoreBySdkAsync(byte[] backup, bool isExact = false)
    {
        await using EtcdClient client = Clock.NewClient(Url);
        using var snapshot = new MemoryStream(backup);
        await using EtcdPreparedRestore prepared = await client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
        return await (isExact ? prepared.SwitchExactAsync(cancellationToken: Token) : prepared.SwitchAsync(cancellationToken: Token));
    }
}
