using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Work;

/// <summary>
/// Goal: the output and exit codes of <c>etcdctl schedule</c> and <c>partition</c>. Method: keys as applications write them, which also pins the
/// format that different versions share.
/// </summary>
public sealed class WorkCommandTests : IAsyncLifetime
{
    private AskedMember _member = null!;

    public async ValueTask InitializeAsync() => _member = await AskedMember.StartAsync();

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
    [InlineData("partition list typo", 1, "no instance runs the partitions typo")]
    [InlineData("schedule trigger", 128, "expected: trigger <name>")]
    public async Task A_wrong_name_fails_and_writes_nothing(string line, int exitCode, string error)
    {
        Assert.Equal(new CommandResult(exitCode, "", $"Error: {error}\n"), await _member.RunAsync(line.Split(' ')));
        Assert.Empty(await _member.AskAsync("get", "", "--prefix"));
    }
}
