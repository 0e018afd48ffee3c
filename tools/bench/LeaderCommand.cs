using System.CommandLine;
using System.Globalization;
using System.Text;
using Etcd.Bench.Compare;
using Etcd.Bench.Failover;
using Etcd.Bench.Leader;
using Etcd.Bench.Options;

namespace Etcd.Bench;

/// <summary>The command <c>leader</c>: measures for how long a leader service does not run after a crash, and which outages it survives.</summary>
internal static class LeaderCommand
{
    private const string Title = "# Leader services after a crash and during an outage\n";

    private static readonly Option<int> Kills = Values.Whole("--kills", "number of times to kill the leading application", 10, 0);
    private static readonly Option<int> Outages = Values.Whole("--outages", "number of times to kill the member", 10, 0);
    private static readonly Option<int> TimeToLive = Values.Whole("--time-to-live", "the election's TimeToLive in seconds; 0 for the package's default", 0, 0);
    private static readonly Option<string> Markdown = CommandOptions.Markdown("a full run defaults to artifacts/bench/RESULTS-leader.md");

    public static Command Create()
    {
        var command = new Command("leader", "Measures how a leader service recovers from application crashes and etcd outages.")
        {
            Kills, Outages, TimeToLive, Markdown,
        };
        command.AddServer();
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(ParseResult typed, CancellationToken stop)
    {
        Side side = Side.Choose(etcd: false, ours: true, typed.GetValue(ServerOptions.Server)?.FullName, stop).Single();
        string folder = WorkFolder.Create(ServerOptions.WorkFolderOf(typed));
        var machine = MachineFacts.Collect(folder);
        using var server = RunningServer.StartHealthy(side, 1, folder, "leader", stop);
        using var run = new LeaderRun(server, typed.GetValue(TimeToLive));
        await run.RunAsync(typed.GetValue(Kills), typed.GetValue(Outages), stop).ConfigureAwait(false);
        string table = Table(run);
        Console.WriteLine(table);
        bool whole = !typed.HasAny(Kills, Outages, TimeToLive, ServerOptions.Server);
        if ((typed.GetValue(Markdown) ?? (whole ? ResultsFile.Default("RESULTS-leader.md") : null)) is { } path)
        {
            ResultsFile.Write(path, "leader", Render(typed.Command(), machine, table), Title);
            Console.WriteLine($"Written: {path}");
        }

        return 0;
    }

    private static string Render(string command, MachineFacts machine, string table) => $"""
        ## Figures

        Written by `{command}` on {machine.Time}. Two processes with `AddEtcdLeaderElection` at its defaults, and one member. Each kill is a SIGKILL at a random moment.

        - Machine: {machine.Processor}, {machine.Processors} processors, {machine.Memory}; {machine.System}; {machine.Runtime}; load average before the run {machine.LoadBefore}.

        {table}
        """;

    private static string Table(LeaderRun run)
    {
        var text = new StringBuilder("| seconds | times | least | median | most |\n| --- | ---: | ---: | ---: | ---: |\n");
        Add("nobody leads after the leading application was killed", run.Gaps);
        Add("the leader's service goes on after etcd was killed", run.Survived);
        Add("nobody leads after etcd was started again", run.Returns);
        return text.ToString();

        void Add(string what, List<double> seconds)
        {
            if (seconds.Count != 0)
                text.Append(CultureInfo.InvariantCulture, $"| {what} | {seconds.Count} | {seconds.Min():0.0} | {FailoverReport.Percentile(seconds, 50):0.0} | {seconds.Max():0.0} |\n");
        }
    }
}
