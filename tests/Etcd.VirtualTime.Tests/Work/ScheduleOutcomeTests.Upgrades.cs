using Etcd.Client;
using Etcd.Client.Tests.Suites;

namespace Etcd.VirtualTime.Tests.Work;

/// <content>Beside the writes of an instance of 0.2.0, which records its results only in the state.</content>
public sealed partial class ScheduleOutcomeTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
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
}
