using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit;
using Etcd.TestKit.Network;

namespace Etcd.VirtualTime.Tests.Work;

/// <content>Beside the writes of an instance of 0.2.0, which records its results only in the state.</content>
public sealed partial class ScheduleOutcomeTests
{
    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "CI")]
    public async Task Repairs_that_race_with_an_old_instance_lose_no_result_and_repeat_only_interrupted_runs()
    {
        await ReachAsync(0);
        VirtualPort port = World.NewPort(Member);
        WorkInstance instance = await JoinAsync("new", port: port);
        var old = new OldScheduleInstance(Client, Name, Keep(await Client.Leases.CreateSessionAsync(TimeSpan.FromMinutes(10), Token)).LeaseId);
        Random random = Seeded.NewRandom();
        List<long> backups = [];
        List<string> history = [];
        List<double> repeats = [];
        int overtaken = 0;

        for (int day = -300; day < 0; day++)
        {
            int hour = (24 * day) + 3;
            bool isTriggered = random.Next(3) == 0;
            EtcdRunResult result = random.GetItems([EtcdRunResult.Succeeded, EtcdRunResult.Failed, EtcdRunResult.Interrupted], 1)[0];
            await StepAsync($"claim {hour}, triggered: {isTriggered}", () => old.ClaimAsync(Midnight.AddHours(hour), isTriggered));
            await StepAsync($"end as {result}", () => old.EndAsync(result));

            if (result == EtcdRunResult.Interrupted)
                repeats.Add(hour);
            history.Add($"{hour} {(result == EtcdRunResult.Interrupted ? EtcdRunResult.Succeeded : result)}");
            Assert.Equal(repeats, Hours);
            Assert.Equal(history.TakeLast(50), await HistoryAsync());
            Assert.Equal(Midnight.AddHours(hour), (await Client.GetScheduleAsync(Name, Token))!.LastRun?.Occurrence);
            Assert.Equal(0, instance.CountLogged(152));
        }

        Assert.All(_runs, static run => Assert.True(run.Occurrence.MayBeRepeat));
        Assert.InRange(overtaken, 50, 400);

        // Ends at rest, because the instance cannot put back what it has not seen.
        async Task StepAsync(string step, Func<Task<long>> write)
        {
            backups.Add((await Client.Kv.PutAsync("backup", "", null, Token)).Revision);
            (int fault, int age) = (random.Next(3), random.Next(1, Math.Min(6, backups.Count) + 1));
            TestContext.Current.TestOutputHelper!.WriteLine($"fault {fault}, backup {age}, {step}");
            port.Hold(ProxyDirection.ToServer);
            if (fault == 1)
                await Client.Kv.DeleteAsync(EtcdRange.Prefix($"schedules/{Name}/history/"), null, Token);
            if (fault == 2)
                await Client.RollbackAsync(EtcdRange.Prefix($"schedules/{Name}/"), EtcdPointInTime.AtRevision(backups[^age]), new() { KeepLeases = true }, Token);
            Task<long> written = write();
            await World.PassAsync(TimeSpan.FromMilliseconds(5 * random.NextDouble()));
            port.Release();
            // Only the fault came between the backup and the write.
            overtaken += await written == backups[^1] + 2 ? 1 : 0;
            await PassAsync(3);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "CI")]
    public async Task Quick_runs_of_an_old_instance_stay_finished(bool losesHistory)
    {
        await ReachAsync(0);
        WorkInstance instance = await JoinAsync("new");
        EtcdLeaseId lease = Keep(await Client.Leases.CreateSessionAsync(TimeSpan.FromMinutes(10), Token)).LeaseId;
        string stateKey = $"schedules/{Name}/state";
        string lastRun = "null";
        int day = -200;

        // At some of these paces, each attempt to copy a result into the history loses against the next write.
        for (var pace = TimeSpan.FromMilliseconds(0.05); pace < TimeSpan.FromMilliseconds(20); pace *= 1.2)
        {
            if (losesHistory)
                await Client.Kv.DeleteAsync(EtcdRange.Prefix($"schedules/{Name}/history/"), null, Token);
            for (int i = 0; i < 3; i++)
                await RunAsync(Midnight.AddDays(day++).AddHours(3), pace);
            await PassAsync(1);
            Assert.Equal($"{(24 * (day - 1)) + 3} Succeeded", (await HistoryAsync())[^1]);
        }

        // The old instance repeats a run that is put back as running.
        long revision = 0;
        while (await Client.Kv.GetAsync(stateKey, new() { Revision = revision }, Token) is { } stored)
        {
            bool hasKey = await Client.Kv.GetAsync($"schedules/{Name}/runs/old", new() { Revision = stored.ModRevision }, Token) is not null;
            Assert.Equal(hasKey, stored.Value.ToString().Contains("runs/old", StringComparison.Ordinal));
            revision = stored.ModRevision - 1;
        }

        Assert.Equal(0, instance.CountLogged(152));
        Assert.Equal(losesHistory, instance.CountLogged(154) > 0);

        async Task RunAsync(DateTimeOffset time, TimeSpan pace)
        {
            string key = $"schedules/{Name}/runs/old";
            string run = $""" "occurrence":"{time:O}","instance":"old","started":"{time:O}" """;
            string state = $""" "schedule":"{Nightly} (UTC)","next":"{Midnight.AddHours(3):O}","last":"{time:O}" """;
            await WriteAsync($$""" "{{key}}":{ {{run}} } """, EtcdOp.Put(key, $"{{{run}}}", new() { Lease = lease }));
            lastRun = $$"""{ {{run}},"result":"Succeeded","ended":"{{time:O}}"}""";
            await WriteAsync("", EtcdOp.Delete(key));

            async Task WriteAsync(string running, EtcdOp other)
            {
                string value = $$"""{ {{state}},"running":{ {{running}} },"lastRun":{{lastRun}} }""";
                await Client.Kv.CommitAsync(new EtcdTxn().Then(EtcdOp.Put(stateKey, value), other), null, Token);
                await World.PassAsync(pace);
            }
        }
    }

    [Theory]
    [InlineData(EtcdRunResult.Failed)]
    [InlineData(EtcdRunResult.Interrupted)]
    [Trait("Category", "CI")]
    public async Task A_repair_keeps_the_result_and_the_repeat_that_an_old_instance_writes_meanwhile(EtcdRunResult result)
    {
        await ReachAsync(0);
        WorkInstance instance = await JoinAsync("new");
        EtcdLeaseId lease = Keep(await Client.Leases.CreateSessionAsync(TimeSpan.FromMinutes(10), Token)).LeaseId;
        (string stateKey, string key) = ($"schedules/{Name}/state", $"schedules/{Name}/runs/old");
        bool repeats = result == EtcdRunResult.Interrupted;
        int day = -200;

        // At some of these delays, the repair loses against the end of the run.
        for (var delay = TimeSpan.FromMilliseconds(0.05); delay < TimeSpan.FromMilliseconds(20); delay *= 1.2)
        {
            DateTimeOffset time = Midnight.AddDays(day++).AddHours(3);
            string run = $""" "occurrence":"{time:O}","instance":"old","started":"{time:O}" """;
            string state = $""" "schedule":"{Nightly} (UTC)","next":"{Midnight.AddHours(3):O}","last":"{time:O}" """;
            string claimed = $$"""{ {{state}},"running":{ "{{key}}":{ {{run}} } } }""";
            await Client.Kv.CommitAsync(new EtcdTxn().Then(EtcdOp.Put(stateKey, claimed), EtcdOp.Put(key, $"{{{run}}}", new() { Lease = lease })), null, Token);
            await PassAsync(1);
            await Client.Kv.DeleteAsync(EtcdRange.Prefix($"schedules/{Name}/history/"), null, Token);
            await World.PassAsync(delay);

            run += $""","result":"{result}","ended":"{time:O}" """;
            string repeat = repeats ? $$"""{ {{run}},"isRepeat":true }""" : "";
            string ended = $$"""{ {{state}},"running":{},"lastRun":{ {{run}} },"repeats":[{{repeat}}] }""";
            await Client.Kv.CommitAsync(new EtcdTxn().Then(EtcdOp.Put(stateKey, ended), EtcdOp.Delete(key)), null, Token);
            await PassAsync(5);

            EtcdScheduleRun? last = (await Client.GetScheduleAsync(Name, Token))!.LastRun;
            Assert.Equal((time, repeats ? EtcdRunResult.Succeeded : result, repeats), (last?.Occurrence, last?.Result, last?.IsRepeat));
        }

        Assert.Equal(0, instance.CountLogged(152));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "CI")]
    public async Task A_rollback_is_repaired_before_the_result_of_an_old_instance_is_copied(bool toCrash)
    {
        await ReachAsync(0);
        WorkInstance instance = await JoinAsync("new");
        string stateKey = $"schedules/{Name}/state";
        int uncopied = 0;

        // At some of these delays, the instance sees the result, but its copy loses against the rollback.
        for (var delay = TimeSpan.FromMilliseconds(0.05); delay < TimeSpan.FromMilliseconds(20); delay *= 1.2)
        {
            if (toCrash)
            {
                await EndAsync(Clock.GetUtcNow(), """ "result":"Interrupted" """);
                await PassAsync(1);
            }

            string backup = (await Client.Kv.GetAsync(stateKey, null, Token))!.Value.ToString();
            int repairs = instance.CountLogged(154);
            DateTimeOffset time = Clock.GetUtcNow();
            long ended = await EndAsync(time, $""" "result":"Succeeded","ended":"{time:O}" """);
            await World.PassAsync(delay);

            string copyKey = $"schedules/{Name}/history/{time.UtcDateTime:O}-triggered";
            long rolledBack = (await Client.Kv.CommitAsync(new EtcdTxn().Then(EtcdOp.Put(stateKey, backup), EtcdOp.Delete(copyKey)), null, Token)).Revision;
            await PassAsync(1);

            // The instance cannot put back what it has not seen.
            EtcdScheduleStatus status = (await Client.GetScheduleAsync(Name, Token))!;
            if (!status.History.Any(outcome => outcome.Occurrence == time))
                continue;
            Assert.Equal(time, status.LastRun?.Occurrence);
            Assert.Equal(repairs + 1, instance.CountLogged(154));
            uncopied += rolledBack == ended + 1 ? 1 : 0;
        }

        Assert.NotEqual(0, uncopied);

        // A triggered run claims no occurrence, so only its result shows that the state went back.
        async Task<long> EndAsync(DateTimeOffset time, string result)
        {
            string run = $""" "occurrence":"{time:O}","instance":"old","started":"{time:O}","isTriggered":true,{result}""";
            string state = $$"""{ "schedule":"{{Nightly}} (UTC)","next":"{{Midnight.AddHours(3):O}}","running":{},"lastRun":{ {{run}} } }""";
            return (await Client.Kv.PutAsync(stateKey, state, null, Token)).Revision;
        }
    }
}
