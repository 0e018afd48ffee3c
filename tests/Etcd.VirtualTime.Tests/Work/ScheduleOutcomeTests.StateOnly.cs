using Etcd.Client;

namespace Etcd.VirtualTime.Tests.Work;

/// <content>Schedules as release 0.2.0 stored them: a state without a summary or a history, and a trigger without a time.</content>
public sealed partial class ScheduleOutcomeTests
{
    private const string StoredRun = """ "occurrence":"2029-12-31T03:00:00Z","instance":"gone","started":"2029-12-31T03:00:00Z" """;

    [Theory]
    [InlineData(""" "result":"Succeeded","ended":"2029-12-31T03:20:00Z" """, "-21 Succeeded")]
    [InlineData(""" "result":"Interrupted","ended":"2029-12-31T03:20:00Z" """, "-21 Interrupted")]
    [InlineData(""" "result":"Interrupted" """, "-21 Unknown")]
    public async Task The_last_run_of_a_state_without_history_enters_the_history(string result, string outcome)
    {
        await ReachAsync(0);
        await StoreStateAsync($$""" "running":{},"lastRun":{ {{StoredRun}},{{result}} } """);

        await JoinAsync("a");
        await JoinAsync("b");
        await ReachAsync(3);

        Assert.Equal([3], Hours);
        Assert.Equal([outcome, "3 Succeeded"], await HistoryAsync());
        Assert.All(Instances, static instance => Assert.Equal(0, instance.CountLogged(154)));
    }

    [Fact]
    public async Task A_state_without_history_keeps_its_repeat()
    {
        await ReachAsync(0);
        string interrupted = $""" {StoredRun},"result":"Interrupted","ended":"2029-12-31T03:20:00Z" """;
        await StoreStateAsync($$""" "running":{},"lastRun":{ {{interrupted}} },"repeats":[{ {{interrupted}},"isRepeat":true }] """);

        await JoinAsync("a");

        Assert.True(Assert.Single(_runs).Occurrence.IsRepeat);
        Assert.Equal(["-21 Succeeded"], await HistoryAsync());
    }

    [Fact]
    public async Task A_claim_in_a_state_without_history_is_recorded_as_a_crash()
    {
        await ReachAsync(0);
        await StoreStateAsync($$""" "running":{ "schedules/{{Name}}/runs/1-1":{ {{StoredRun}} } } """);

        await JoinAsync("a");
        await ReachAsync(3);

        Assert.Equal([3], Hours);
        Assert.Equal(["-21 Unknown", "3 Succeeded"], await HistoryAsync());
    }

    [Fact]
    public async Task A_stored_next_occurrence_that_is_already_claimed_does_not_run_again()
    {
        await ReachAsync(0);
        await StoreStateAsync(""" "running":{} """, next: "2029-12-31T03:00:00Z");

        await JoinAsync("a");
        await PassAsync(30);
        await ReachAsync(3);

        Assert.Equal([3], Hours);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("restored", true)]
    public async Task An_untimed_trigger_runs_once(string value, bool isRepeat)
    {
        await ReachAsync(0);
        await StoreStateAsync(""" "running":{} """);
        await Client.Kv.PutAsync($"schedules/{Name}/trigger", value, null, Token);

        await JoinAsync("a");
        await PassAsync(30);

        Assert.Equal([(true, isRepeat)], _runs.Select(static run => (run.Occurrence.IsTriggered, run.Occurrence.IsRepeat)));
    }

    private ValueTask<EtcdPutResult> StoreStateAsync(string runs, string next = "2030-01-01T03:00:00Z")
    {
        string state = $$"""{ "schedule":"{{Nightly}} (UTC)","next":"{{next}}","last":"2029-12-31T03:00:00Z",{{runs}} }""";
        return Client.Kv.PutAsync($"schedules/{Name}/state", state, null, Token);
    }
}
