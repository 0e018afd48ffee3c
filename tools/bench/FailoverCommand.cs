using System.CommandLine;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Failover;
using Etcd.Bench.Load;
using Etcd.Bench.Options;

namespace Etcd.Bench;

/// <summary>The command <c>failover</c>: measures how long a cluster has no leader after a kill.</summary>
internal static class FailoverCommand
{
    private static readonly Option<int> Kills = Values.Whole("--kills", "number of leader kills", 50);
    private static readonly Option<int> Members = ServerOptions.Members(3, 3, 5);
    private static readonly Option<double> RoundTrip = Values.Number("--round-trip", "round-trip time between members, in milliseconds", 0, 0);
    private static readonly Option<string> Markdown = CommandOptions.Markdown("a full run defaults to artifacts/bench/RESULTS-cluster.md");

    public static Command Create()
    {
        var command = new Command(
            "failover", "Measures puts, then repeatedly kills the leader and measures the write outage.")
        {
            Kills, Members, RoundTrip, Markdown,
        };
        command.AddSides();
        command.SetAction((typed, stop) => Task.FromResult(Run(Read(typed), stop)));
        return command;
    }

    private static int Run(FailoverOptions options, CancellationToken cancellationToken)
    {
        List<Side> sides = Side.Choose(options.RunEtcd, options.RunOurs, options.ServerPath, cancellationToken);
        string folder = WorkFolder.Create(options.WorkFolder);
        var machine = MachineFacts.Collect(folder);
        List<FailoverFigures> found = Measure(sides, options, folder, cancellationToken);

        // Delete the folder only on success: otherwise the logs help to find the cause.
        Directory.Delete(folder, recursive: true);
        Console.WriteLine();
        Console.WriteLine(FailoverReport.Table(found));
        if (options.MarkdownPath is string markdown)
        {
            ResultsFile.Write(markdown, options.RoundTrip > TimeSpan.Zero ? "failover-distant" : "failover", FailoverReport.Render(options, machine, found));
            Console.WriteLine($"Written: {markdown}");
        }
        return 0;
    }

    internal static FailoverOptions Read(ParseResult typed)
    {
        bool whole = !typed.HasAny(Kills, ServerOptions.EtcdOnly, ServerOptions.OursOnly, ServerOptions.Server);
        int members = typed.GetValue(Members);
        return new FailoverOptions
        {
            Kills = typed.GetValue(Kills),
            Members = members,
            RoundTrip = TimeSpan.FromMilliseconds(typed.GetValue(RoundTrip)),
            RunEtcd = !typed.GetValue(ServerOptions.OursOnly),
            RunOurs = !typed.GetValue(ServerOptions.EtcdOnly),
            ServerPath = typed.GetValue(ServerOptions.Server)?.FullName,
            WorkFolder = ServerOptions.WorkFolderOf(typed),
            MarkdownPath = typed.GetValue(Markdown) ?? (whole ? ResultsFile.PathOf(members) : null),
            Command = typed.Command(),
        };
    }

    private static List<FailoverFigures> Measure(List<Side> sides, FailoverOptions options, string folder, CancellationToken cancellationToken)
    {
        var servers = new List<RunningServer>();
        try
        {
            foreach (Side side in sides)
                servers.Add(RunningServer.StartHealthy(side, options.Members, folder, side.Name, cancellationToken, options.RoundTrip, [RunningServer.LargeQuota]));

            Console.WriteLine("puts ...");
            ILookup<Side, (int, LoadResult)> puts = PutsBeforeKills.Measure(servers, cancellationToken);
            var found = new List<FailoverFigures>();
            foreach (RunningServer server in servers)
                found.Add(new FailoverFigures(server.Side, [.. puts[server.Side]], KillLeaders(server, options.Kills, cancellationToken)));
            return found;
        }
        finally
        {
            RunningServer.DisposeAll(servers);
        }
    }

    private static List<Outage> KillLeaders(RunningServer server, int kills, CancellationToken cancellationToken)
    {
        Console.WriteLine($"{server.Side.Name}: {server.Members.Count} members, {kills} kills");
        List<Outage> outages = new FailoverRun(server, kills).Run(cancellationToken);
        Console.WriteLine($"  {string.Join(", ", outages.Select(outage => outage.Milliseconds.ToString("0", CultureInfo.InvariantCulture)))} ms");
        return outages;
    }
}
