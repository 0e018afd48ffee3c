using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Etcdctl;

/// <summary>Goal: <c>kill -INT</c> acts on a script's background jobs as it does on etcd's. Method: they start with SIGINT ignored.</summary>
[Needs("sh")]
public sealed class BackgroundJobTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("lock held")]
    [InlineData("elect held me --debug --command-timeout=0")] // Uses the console before it handles signals.
    public async Task An_interrupt_releases_what_etcdctl_holds(string command)
    {
        await using InProcessMember member = await InProcessMember.StartAsync();
        await using CapturedProcess job = Start([CtlProgram.Own.Executable, "--endpoints", member.Url, .. command.Split(' ')]);
        await job.WaitUntilAsync("its key", () => new(job.StdoutLines.Count > 0), Token);

        job.Send(Signal.Interrupt);

        Assert.Equal(0, (await job.WaitForExitAsync(Token)).ExitCode);
        Assert.Equal(new CommandResult(0, "", ""), await CtlProgram.Own.RunAsync(["--endpoints", member.Url, "get", "--prefix", "held"], "", Token));
    }

    [Fact]
    public async Task Background_watch_keeps_ignoring_SIGINT()
    {
        await using InProcessMember member = await InProcessMember.StartAsync();
        await using CapturedProcess job = Start([CtlProgram.Own.Executable, "--endpoints", member.Url, "watch", "k", "--rev=1"]);
        foreach (string value in (string[])["first", "second", "third"])
        {
            await CtlProgram.Own.RunAsync(["--endpoints", member.Url, "put", "k", value], "", Token);
            await job.WaitForLineAsync(value, Token);
            job.Send(Signal.Interrupt);
        }

        Assert.False(job.HasExited);
    }

    [Fact]
    public async Task An_interrupt_stops_the_server_cleanly()
    {
        const string Url = "http://127.0.0.1:0";
        using var folder = new TempFolder();
        await using CapturedProcess job = Start(
        [
            ServerProgram.Ours.Executable, "--data-dir", folder.File("data"), "--unsafe-no-fsync",
            "--listen-client-urls", Url, "--advertise-client-urls", Url, "--listen-peer-urls", Url,
        ]);
        await job.WaitForLineAsync("serving client traffic", Token);

        job.Send(Signal.Interrupt);

        Assert.Contains("closed etcd server", (await job.WaitForExitAsync(Token)).Stderr, StringComparison.Ordinal);
    }

    private static CapturedProcess Start(string[] command) =>
        CapturedProcess.Start("sh", ["-c", "trap '' INT; exec \"$0\" \"$@\"", .. command], new Dictionary<string, string> { ["ETCDCTL_DIAL_TIMEOUT"] = "50s" });
}
