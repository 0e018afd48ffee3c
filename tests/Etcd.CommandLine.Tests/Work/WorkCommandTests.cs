using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Work;

/// <summary>
/// Goal: the output and exit codes of <c>etcdctl schedule</c> and <c>partition</c>. Method: keys as applications write them, which also pins the
/// format that different versions share.
/// </summary>
public sealed class WorkCommandTests : IAsyncLifetime
{
    private const string State = """{"schedule":"daily","next":"2130-01-06T03:00:00Z","running":{}}""";

    private CtlTestMember _member = null!;

    public async ValueTask InitializeAsync() => _member = await CtlTestMember.StartAsync();

    public ValueTask DisposeAsync() => _member.DisposeAsync();

    [Fact]
    public async Task A_schedule_shows_its_runs_and_can_be_triggered()
    {
        await _member.AskAsync("put", "schedules/a%2Fb/state", """
            {"schedule":"0 3 * * * (UTC)","next":"2130-01-02T03:00:00Z","running":{},"later":1,"lastRun":{"occurrence":"2130-01-01T03:00:00Z",
             "instance":"host/17","started":"2130-01-01T03:00:00Z","ended":"2130-01-01T03:00:02.5Z","result":"Failed","error":"System.IO.IOException"}}
            """);

        CommandResult triggered = await _member.RunAsync(["schedule", "trigger", "a/b"]);

        Assert.Equal(new CommandResult(0, "Requested a run of a/b\n", "Warning: no instance is running, so the request waits for one\n"), triggered);
        Assert.Equal(
            [
                "a/b: 0 3 * * * (UTC)",
                "  last run:     2130-01-01T03:00:00Z on host/17, failed after 2.5 s with System.IO.IOException",
                "  next run:     triggered, then 2130-01-02T03:00:00Z",
                "  instances:    none, so nothing runs",
                "",
            ],
            (await _member.AskAsync("schedule", "list")).Split('\n'));
        Assert.EndsWith(
            "\"result\":\"failed\",\"error\":\"System.IO.IOException\"},\"next_run\":\"2130-01-02T03:00:00Z\",\"triggered\":true}]}\n",
            await _member.AskAsync("schedule", "list", "a/b", "-w", "json"));
        Assert.Contains("NEXT RUN", await _member.AskAsync("schedule", "list", "-w", "table"));
    }

    [Theory]
    [InlineData("schedule trigger", 1)]
    [InlineData("schedule history", 1)]
    [InlineData("partition list", 1)]
    [InlineData("locks evict", 1)]
    [InlineData("locks list", 0)]
    [InlineData("get", 0)]
    [Trait("Category", "CI")]
    public async Task The_placeholder_for_a_service_is_not_ignored_silently(string command, int exitCode)
    {
        CommandResult result = await _member.RunAsync([.. command.Split(' '), "[service]/a"]);

        Assert.Equal(exitCode, result.ExitCode);
        Assert.StartsWith("Warning: etcdctl does not replace [service]", result.Stderr);
    }

    [Theory]
    [InlineData("unit", "[Service]", false)]
    [InlineData("settings", """{"name":"[service]/a"}""", false)]
    [InlineData("[service]/a b", "1", true)]
    public async Task Only_a_key_is_checked_for_the_placeholder(string key, string value, bool warns)
    {
        CommandResult result = await _member.RunAsync(["put", key, value]);

        Assert.Equal(new CommandResult(0, "OK\n", warns ? "Warning: etcdctl does not replace [service] with the name of a service\n" : ""), result);
    }

    [Fact]
    public async Task A_pause_shows_until_the_schedule_is_resumed()
    {
        await AddRunsAsync();

        CommandResult paused = await _member.RunAsync(["schedule", "pause", "a"]);

        Assert.Equal((0, "Paused a\n"), (paused.ExitCode, paused.Stdout));
        Assert.Contains("the run on host continues", paused.Stderr);
        Assert.Contains("next run:     paused\n", await _member.AskAsync("schedule", "list"));
        Assert.NotEqual(0, (await _member.RunAsync(["schedule", "resume", "a", "-w", "table"])).ExitCode);
        Assert.Contains("\"paused\":true", await _member.AskAsync("schedule", "list", "-w", "json"));
        Assert.Equal("Resumed a\n", await _member.AskAsync("schedule", "resume", "a"));
        Assert.DoesNotContain("paused", await _member.AskAsync("schedule", "list"));
    }

    [Fact]
    public async Task A_rollback_of_everything_skips_schedules_but_not_other_keys_beside_them()
    {
        await _member.AskAsync("put", "schedules/a%2Fb/state", State);
        await _member.AskAsync("put", "schedules/bus/state", "late");
        await _member.RunAsync(["schedule", "pause", "a/b"]);

        CommandResult result = await _member.RunAsync(["rollback", "--all", "--to=2"]);

        Assert.Equal(0, result.ExitCode);
        Assert.Contains("Skipped a schedule", result.Stderr);
        Assert.Contains("would be skipped", (await _member.RunAsync(["rollback", "--all", "--to=2", "--dry-run"])).Stderr);
        Assert.Empty(await _member.AskAsync("get", "schedules/bus/state"));
        Assert.Contains("paused", await _member.AskAsync("schedule", "list"));
        Assert.Contains("can lift its pause", (await _member.RunAsync(["rollback", "--prefix", "schedules/", "--to=2"])).Stderr);
        Assert.DoesNotContain("paused", await _member.AskAsync("schedule", "list"));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_restore_keeps_the_schedules_of_all_namespaces_and_warns_of_one_that_it_brings_back()
    {
        using var folder = new TempFolder();
        await _member.AskAsync("put", "schedules/a/state", State);
        await _member.AskAsync("put", "old/schedules/b/state", State);
        await _member.RunAsync(["snapshot", "save", folder.File("backup.db")]);
        await _member.AskAsync("schedule", "pause", "a");
        await _member.AskAsync("del", "old/", "--prefix");
        await _member.AskAsync("put", "new/schedules/c/state", State);
        await _member.AskAsync("put", "new/schedules/bus/state", "late");

        CommandResult result = await _member.RunAsync(["restore", folder.File("backup.db"), "--no-backup"]);

        Assert.Equal(0, result.ExitCode);
        Assert.Contains("kept, so that no job runs again: schedules/a/\n", result.Stdout);
        Assert.StartsWith("Warning: old/schedules/b/ has the snapshot's state", result.Stderr);
        Assert.Contains("paused", await _member.AskAsync("schedule", "list"));
        Assert.Equal($"new/schedules/c/state\n{State}\n", await _member.AskAsync("get", "new/", "--prefix"));
    }

    [Fact]
    public async Task A_rollback_of_a_namespace_skips_its_schedules()
    {
        await _member.AskAsync("put", "app/schedules/schedules/state", State);
        await _member.AskAsync("put", "app/schedules/schedules/history/1", Run(1));

        Assert.StartsWith("0 keys would change", await _member.AskAsync("rollback", "--prefix", "app/", "--to=1", "--dry-run"));
    }

    [Fact]
    public async Task Requests_fail_on_a_corrupt_state_and_name_it()
    {
        const string Problem = "The key schedules/a/state is not a schedule's state. Delete it to restart the schedule from now.\n";
        await _member.AskAsync("put", "schedules/a/state", "{}");

        foreach (string request in new[] { "trigger", "pause", "resume", "cancel" })
            Assert.Equal(new CommandResult(1, "", $"Error: {Problem}"), await _member.RunAsync(["schedule", request, "a"]));
        Assert.Equal($"Warning: {Problem}", (await _member.RunAsync(["schedule", "history", "a"])).Stderr);
        Assert.Equal("schedules/a/state\n{}\n", await _member.AskAsync("get", "", "--prefix"));
    }

    [Fact]
    public async Task The_list_shows_a_claimed_future_an_unknown_result_and_a_repeat_until_it_is_cancelled()
    {
        string run = Run(5, ""","result":"Interrupted" """);
        await _member.AskAsync("put", "schedules/a%2Fb/state", $$"""{{State[..^1]}},"last":"2130-01-05T03:00:00Z","lastRun":{{run}},"repeats":[{{run}}]}""");
        await _member.AskAsync("put", "schedules/a%2Fb/history/2130-01-05T03:00:00.0000000Z", Run(5, ""","result":"Unknown" """));

        string list = await _member.AskAsync("schedule", "list");

        Assert.Contains("correct the clocks, then delete the key schedules/a%2Fb/state\n", list);
        Assert.Contains("on host, unknown\n", list);
        Assert.Contains("repeat of 2130-01-05T03:00:00Z, then 2130-01-06", list);
        Assert.Contains("\"repeats\":[{", await _member.AskAsync("schedule", "list", "-w", "json"));
        Assert.Equal("The run of 2130-01-05T03:00:00Z will not be repeated\n", await _member.AskAsync("schedule", "cancel", "a/b"));
        Assert.Contains("on host, cancelled\n  next run:     2130-01-06", await _member.AskAsync("schedule", "list"));
    }

    [Fact]
    public async Task Cancel_asks_only_the_named_run_to_stop()
    {
        await AddRunsAsync();

        Assert.Equal(
            new CommandResult(1, "", "Error: a has no such run in progress\n"),
            await _member.RunAsync(["schedule", "cancel", "a", "--occurrence=2130-01-09T03:00:00Z"]));
        Assert.Equal(
            "Asked host to cancel the run of 2130-01-05T03:00:00Z\n",
            await _member.AskAsync("schedule", "cancel", "a", "--occurrence=2130-01-05T03:00:00Z"));
        Assert.Equal("schedules/a/cancel/1-5\n\n", await _member.AskAsync("get", "schedules/a/cancel/", "--prefix", "--keys-only"));
        Assert.Equal(2, (await _member.AskAsync("schedule", "cancel", "a")).Count(static c => c == '\n'));
    }

    [Fact]
    public async Task The_history_lists_runs_and_skipped_spans_newest_first()
    {
        await AddRunsAsync();
        await _member.AskAsync("put", "schedules/a/history/1", Run(1, ""","result":"Failed","ended":"2130-01-01T03:00:04Z","error":"\u001b" """));
        await _member.AskAsync(
            "put", "schedules/a/history/2", Run(2, ""","result":"Skipped","skippedUntil":"2130-01-03T03:00:00Z","skipReason":"paused" """));

        Assert.Equal(
            [
                "2130-01-05T03:00:00Z on host, running",
                "2130-01-04T03:00:00Z on host, running",
                "2130-01-02T03:00:00Z to 2130-01-03T03:00:00Z on host, skipped (paused)",
                "\"2130-01-01T03:00:00Z on host, failed after 4 s with \\x1b\"",
                "",
            ],
            (await _member.AskAsync("schedule", "history", "a")).Split('\n'));
        Assert.Contains("\"skip_reason\":\"paused\"", await _member.AskAsync("schedule", "history", "a", "-w", "json"));
        Assert.Contains(@"with \x1b", await _member.AskAsync("schedule", "history", "a", "-w", "table"));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Every_list_reports_a_clash_in_every_format()
    {
        await _member.AskAsync("put", "schedules/a/state", State);
        foreach (string service in new[] { "Orders", "Billing" })
        {
            string lease = (await _member.AskAsync("lease", "grant", "3600")).Split(' ')[1];
            await _member.AskAsync("put", "--lease=" + lease, $"elections/a/{lease}", service);
            foreach (string prefix in new[] { "schedules/a/members/", "partitions/a/1/members/", "elections/a@hosted/members/lease-" })
                await _member.AskAsync("put", "--lease=" + lease, prefix + lease, Member($",\"service\":\"{service}\""));
        }

        foreach (string command in new[] { "schedule", "partition", "locks" })
        {
            foreach (string format in new[] { "simple", "table", "json" })
                Assert.Contains("Billing and Orders", (await _member.RunAsync([command, "list", "-w", format])).Output);
        }
    }

    [Fact]
    public async Task Partitions_show_their_owners_and_problems()
    {
        string lease = "--lease=" + (await _member.AskAsync("lease", "grant", "3600")).Split(' ')[1];
        await _member.AskAsync("put", lease, "partitions/outbox/3/members/1", """{"instance":"a"}""");
        await _member.AskAsync("put", lease, "partitions/outbox/3/members/2", """{"instance":"b"}""");
        await _member.AskAsync("put", lease, "partitions/outbox/3/owners/0", """{"instance":"a"}""");
        await _member.AskAsync("put", lease, "partitions/outbox/3/owners/2", """{"instance":"a","problem":"does not stop"}""");

        Assert.Equal(
            "outbox: 2 of 3 partitions owned\n  a (2): 0 2\n  b (0):\n  unowned (1): 1\n  partition 2: does not stop\n", await _member.AskAsync("partition", "list"));
        Assert.Contains("""[{"name":"0","owner":"a","fencing_revision":4},{"name":"1"},""", await _member.AskAsync("partition", "list", "outbox", "-w", "json"));
        Assert.Contains("unowned", await _member.AskAsync("partition", "list", "-w", "table"));
    }

    [Theory]
    [InlineData("schedule", "simple")]
    [InlineData("schedule", "table")]
    [InlineData("partition", "simple")]
    [InlineData("partition", "table")]
    [Trait("Category", "CI")]
    public async Task Stored_text_cannot_control_the_terminal(string command, string format)
    {
        string lease = "--lease=" + (await _member.AskAsync("lease", "grant", "3600")).Split(' ')[1];
        await _member.AskAsync("put", "schedules/a/state", """{"schedule":"\u001b[2J","next":"2130-01-02T03:00:00Z","running":{}}""");
        await _member.AskAsync("put", lease, "partitions/outbox/1/members/1", """{"instance":"\u001b[2J"}""");
        await _member.AskAsync("put", lease, "partitions/outbox/1/owners/0", """{"instance":"\u001b[2J","problem":"\u001b[2J"}""");

        string output = await _member.AskAsync(command, "list", "-w", format);

        Assert.Contains(@"\x1b[2J", output);
        Assert.DoesNotContain('\e', output);
    }

    [Theory]
    [InlineData("schedule trigger typo", 1, "there is no schedule typo")]
    [InlineData("schedule list typo", 1, "there is no schedule typo")]
    [InlineData("schedule pause typo", 1, "there is no schedule typo")]
    [InlineData("schedule resume typo", 1, "there is no schedule typo")]
    [InlineData("schedule cancel typo", 1, "there is no schedule typo")]
    [InlineData("schedule history typo", 1, "there is no schedule typo")]
    [InlineData("schedule cancel a --occurrence=", 128, "--occurrence must be a time such as 2030-01-01T03:00:00Z")]
    [InlineData("partition list typo", 1, "no instance runs the partitions typo")]
    [InlineData("schedule trigger", 128, "expected: trigger <name>")]
    [Trait("Category", "CI")]
    public async Task A_wrong_name_fails_and_writes_nothing(string line, int exitCode, string error)
    {
        Assert.Equal(new CommandResult(exitCode, "", $"Error: {error}\n"), await _member.RunAsync(line.Split(' ')));
        Assert.Empty(await _member.AskAsync("get", "", "--prefix"));
    }

    private static string Member(string more = "") => $$"""{"instance":"host","schedule":"daily","reached":"2130-01-01T00:00:00Z"{{more}}}""";

    private static string Run(int day, string more = "") =>
        $$"""{"occurrence":"2130-01-0{{day}}T03:00:00Z","instance":"host","started":"2130-01-0{{day}}T03:00:00Z"{{more}}}""";

    /// <summary>Adds the schedule "a" with one instance, which has two runs in progress.</summary>
    private async Task AddRunsAsync()
    {
        string lease = "--lease=" + (await _member.AskAsync("lease", "grant", "3600")).Split(' ')[1];
        await _member.AskAsync("put", "schedules/a/state", State);
        await _member.AskAsync("put", lease, "schedules/a/members/1", Member());
        await _member.AskAsync("put", lease, "schedules/a/runs/1-4", Run(4));
        await _member.AskAsync("put", lease, "schedules/a/runs/1-5", Run(5));
    }
}
