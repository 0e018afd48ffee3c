using System.Text.RegularExpressions;
using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Comparison;

/// <summary>
/// Goal: etcdctl's checks of a cluster run to their end on this server and leave nothing behind. Method: each runs on the real etcd and on
/// ours, and that of this project's etcdctl on ours too; their figures are the machine's, so what is compared is which lines there are. Whether a check passes is not: the load of the
/// machine decides it.
/// </summary>
[Trait("Category", "Slow")]
[Collection(SerialCollection.Name)]
[Needs("etcd")]
public sealed partial class EtcdctlCheckTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("check datascale --auto-compact --auto-defrag")]
    [InlineData("check perf --auto-compact --auto-defrag")]
    public async Task Etcdctl_check_runs_to_completion(string line)
    {
        IReadOnlyList<string> expected = await RunAsync(ServerProgram.Real, CtlProgram.Original, line);
        Assert.NotEmpty(expected);
        Assert.Equal(expected, await RunAsync(ServerProgram.Tested, CtlProgram.Original, line));
        Assert.Equal(expected, await RunAsync(ServerProgram.Tested, CtlProgram.Own, line));
    }

    private static async Task<IReadOnlyList<string>> RunAsync(ServerProgram program, CtlProgram ctl, string line)
    {
        await using ServerProcess server = await ServerProcess.StartAsync(program, [], Token);
        // The check of the memory reads the metrics, and takes an endpoint with a scheme for that.
        await using CapturedProcess check = ctl.StartReading(["--endpoints", server.ClientUrl, .. line.Split(' ')]);
        // The check of the performance writes for a minute.
        CommandResult result = await check.WaitForExitAsync(2 * Patience, Token);
        CommandResult left = await EtcdCtl.RunAsync(server.Endpoint, ["get", "--prefix", "", "--count-only", "-w", "fields"], Token);
        Assert.Contains("\"Count\" : 0", left.Stdout, StringComparison.Ordinal);
        return [.. result.Stdout.Split('\n', '\r').Select(l => Form(Progress().Replace(l, "").Trim())).Where(l => l.Length > 0)];
    }

    private static string Form(string line) => Verdict().Replace(Figure().Replace(line, "<figure>"), "");

    // A bar, drawn again and again, by a thread of its own: other lines begin behind it.
    [GeneratedRegex(@"\d+ / \d+ .*?[0-9.]+ ?%( +[0-9hms]+)?")]
    private static partial Regex Progress();

    [GeneratedRegex("-?[0-9]+(\\.[0-9]+)?|127\\.0\\.0\\.1:[0-9]+")]
    private static partial Regex Figure();

    [GeneratedRegex("^(PASS|FAIL)(: )?|Throughput (is|too low:)|Slowest request took( too long:)?|Stddev (is|too high:)")]
    private static partial Regex Verdict();
}
