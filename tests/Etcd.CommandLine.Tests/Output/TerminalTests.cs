using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Output;

/// <summary>Goal: a terminal gets the answer and nothing else, since scripts read it behind "docker exec -t". Method: the program itself, in a terminal of the program script.</summary>
[Needs(Script)]
public sealed class TerminalTests
{
    private const string Script = "/usr/bin/script";
    private const string Perl = "/usr/bin/perl";

    [Theory]
    [InlineData("version", 0, "etcdctl version: 3.7.1\nAPI version: 3.7\n")]
    [InlineData("get", 128, "Error: get command needs one argument as key and an optional argument as range_end\n")]
    public async Task A_terminal_gets_no_codes(string command, int exitCode, string output)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "script has other options elsewhere");
        string record = Path.GetTempFileName();
        CommandResult result = await CapturedProcess.RunAsync(
            Script,
            ["--quiet", "--return", "--command", $"'{Ctl.Program}' {command}", record],
            new Dictionary<string, string> { ["TERM"] = "xterm" },
            cancellation: TestContext.Current.CancellationToken);
        File.Delete(record);
        Assert.Equal(new CommandResult(exitCode, output, ""), result);
    }

    /// <summary>Programs that share a terminal share this setting, and some leave it behind.</summary>
    [Fact]
    [Needs(Perl)]
    public async Task Nonblocking_terminal_receives_long_output_completely()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "script has other options elsewhere");
        await using CtlTestMember member = await CtlTestMember.StartAsync();
        string value = new('v', 100_000);
        await member.RunAsync(["put", "k", value]);
        string record = Path.GetTempFileName();
        string unblock = $"{Perl} -MFcntl -e 'fcntl(STDOUT, F_SETFL, O_WRONLY | O_NONBLOCK); exec @ARGV'";
        CommandResult result = await CapturedProcess.RunAsync(
            Script,
            ["--quiet", "--return", "--command", $"{unblock} '{Ctl.Program}' --endpoints {member.Endpoint} get k --print-value-only", record],
            cancellation: TestContext.Current.CancellationToken);
        File.Delete(record);
        Assert.Equal(new CommandResult(0, value + "\n", ""), result);
    }
}
