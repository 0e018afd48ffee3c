using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Output;

/// <summary>Goal: a command ends in order when its output goes nowhere. Method: the program itself, started by a shell.</summary>
[Needs(Bash)]
public sealed class LostOutputTests : IAsyncLifetime
{
    private const string Bash = "/bin/bash";

    private CtlTestMember _member = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _member = await CtlTestMember.StartAsync();

    public ValueTask DisposeAsync() => _member?.DisposeAsync() ?? default;

    [Fact]
    public async Task A_watch_ends_when_nobody_reads_it_any_more()
    {
        const string Line = "\"$0\" --endpoints \"$1\" watch k | head -n 1; echo ${PIPESTATUS[0]}";
        await using var shell = CapturedProcess.Start(Bash, ["-c", Line, Ctl.Program, _member.Endpoint]);
        await shell.WaitUntilAsync(
            "the end of the watch",
            async () =>
            {
                await _member.AskAsync("put", "k", "v");
                return shell.StdoutLines.Count == 2;
            },
            Cancellation);
        Assert.Equal(["PUT", "141"], shell.StdoutLines);
    }

    [Theory]
    [InlineData("version")]
    [InlineData("help get")]
    [InlineData("member list")]
    public async Task Full_disk_is_reported(string command)
    {
        Assert.SkipUnless(File.Exists("/dev/full"), "this machine has no /dev/full");
        string line = $"""ETCDCTL_ENDPOINTS="$1" "$0" {command} > /dev/full""";
        CommandResult result = await CapturedProcess.RunAsync(Bash, ["-c", line, Ctl.Program, _member.Endpoint], cancellation: Cancellation);
        Assert.Equal(6, result.ExitCode);
        Assert.StartsWith("Error: No space left on device", result.Stderr, StringComparison.Ordinal);
        Assert.Equal(6, (await CapturedProcess.RunAsync(Bash, ["-c", line + " 2>&1", Ctl.Program, _member.Endpoint], cancellation: Cancellation)).ExitCode);
    }
}
