using System.CommandLine;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;
using Etcd.Bench.Options;

namespace Etcd.Bench;

/// <summary>The command <c>compare</c>: measures the real etcd and our server in turn with the same load.</summary>
internal static class CompareCommand
{
    private const string Fixed = "-fixed";

    private static readonly Option<string[]> Workloads = Values.Names(
        "--workloads", $"workloads to run; the {Fixed} ones run at half of etcd's maximum throughput", [
            .. new[] { WorkloadKind.Put, WorkloadKind.Range }.Select(Values.NameOf),
            .. new[] { WorkloadKind.Put, WorkloadKind.Range }.Select(kind => Values.NameOf(kind) + Fixed),
            .. Enum.GetValues<WorkloadKind>().Except([WorkloadKind.Put, WorkloadKind.Range]).Select(Values.NameOf)]);

    private static readonly Option<int[]> Clients = Values.Counts("--clients", "client counts for closed-loop workloads", 1, 100, 1000);
    private static readonly Option<int> Passes = Values.Whole("--passes", "number of passes; the report shows medians", 3);
    private static readonly Option<int> Rounds = Values.Whole("--rounds", "repetitions of each workload per pass", 1, 1, 1000);

    private static readonly Option<FileInfo> Baseline =
        new Option<FileInfo>("--baseline") { Description = "compare with this build of the server instead of etcd", HelpName = "PATH" }.AcceptExistingOnly();

    private static readonly Option<double> WarmUp = Values.Number(
        "--warm-up", $"warm-up time in seconds [default: {RunningServer.WarmUpSeconds} per member]", null, 0);

    private static readonly Option<int> Members = ServerOptions.Members(1, 1, 3, 5);
    private static readonly Option<LoadTarget> Target = Values.Choice("--target", "which members receive the requests", LoadTarget.All);
    private static readonly Option<double> PutRate = Values.Number("--put-rate", "requests per second for put-fixed; defaults to half of etcd's maximum", null, 1);
    private static readonly Option<double> RangeRate = Values.Number("--range-rate", "requests per second for range-fixed", null, 1);
    private static readonly Option<string> Json = new("--json") { Description = "also save the results of every pass as JSON", HelpName = "FILE" };

    private static readonly Option<string> Markdown =
        CommandOptions.Markdown("a full run defaults to artifacts/bench/RESULTS.md, or RESULTS-cluster.md for a cluster");

    public static Command Create()
    {
        var command = new Command(
            "compare",
            "Compares this server with etcd, alternating between fresh instances with the same flags and fsync on. "
            + "A full single-member run also measures the native build and runs the light command. "
            + "Looks for etcd in $ETCD_REFERENCE or ~/.cache/etcd-reference; install it with .ci/get-etcd.")
        {
            Workloads, Clients, Passes, Rounds, Baseline, WarmUp, Members, Target, PutRate, RangeRate, Json, Markdown,
        };
        command.AddSides();
        command.AddLoad();
        command.Validators.Add(result =>
        {
            if (result.GetResult(Baseline) is not null && (result.GetValue(ServerOptions.EtcdOnly) || result.GetValue(ServerOptions.OursOnly)))
                result.AddError("--baseline excludes --ours-only and --etcd-only");
        });
        command.SetAction((typed, stop) =>
        {
            CompareOptions options = Read(typed);
            int code = Run(options, stop);
            return Task.FromResult(code == 0 && options.WithLightLoads ? LightCommand.RunWhole(options.WorkFolder, options.MarkdownPath, typed.Command(), stop) : code);
        });
        return command;
    }

    private static int Run(CompareOptions options, CancellationToken cancellationToken)
    {
        List<Side> sides = options.WithLightLoads
            ? Side.ChooseWithNative(options.RunEtcd, options.RunOurs, options.ServerPath, cancellationToken)
            : Side.Choose(options.RunEtcd, options.RunOurs, options.ServerPath, cancellationToken);
        if (options.BaselinePath is string baseline)
            sides.Insert(0, new Side("baseline", baseline));
        string folder = WorkFolder.Create(options.WorkFolder);
        options = options with { WorkFolder = folder };
        bool failed = false;
        try
        {
            var machine = MachineFacts.Collect(folder);
            var comparison = new Comparison(options, sides);
            comparison.Run(cancellationToken);
            return Publish(new Report(options, machine, sides, comparison.Rates.Offered));
        }
        catch (LoadFailedException)
        {
            // Keep the folder: the servers' logs help to find the cause.
            failed = true;
            throw;
        }
        finally
        {
            if (!failed)
                Directory.Delete(folder, recursive: true);
        }
    }

    private static int Publish(Report report)
    {
        CompareOptions options = report.Options;
        Console.WriteLine();
        Console.WriteLine(MarkdownReport.Table(report));
        Console.WriteLine($"{report.Quietness}.");
        if (options.MarkdownPath is string markdown)
        {
            ResultsFile.Write(markdown, "compare", MarkdownReport.Render(report), options.Members == 1 ? ResultsFile.ComparisonTitle : null);
            Console.WriteLine($"Written: {markdown}");
        }
        if (options.JsonPath is string json)
        {
            JsonReport.Write(report, json);
            Console.WriteLine($"Written: {json}");
        }
        return report.Sides.All(side => side.Passes.Values.All(list => list.TrueForAll(m => m.Errors == 0))) ? 0 : 1;
    }

    internal static CompareOptions Read(ParseResult typed)
    {
        bool whole = !typed.HasAny(Workloads, Clients, ServerOptions.EtcdOnly, ServerOptions.OursOnly, ServerOptions.Server, Baseline, Target);
        bool withoutEtcd = typed.GetValue(ServerOptions.OursOnly) || typed.HasAny(Baseline);
        var rates = new Dictionary<WorkloadKind, double> { [WorkloadKind.Put] = typed.GetValue(PutRate), [WorkloadKind.Range] = typed.GetValue(RangeRate) }
            .Where(rate => rate.Value > 0).ToDictionary();
        int members = typed.GetValue(Members);
        return new CompareOptions
        {
            Cells = Cells(typed.GetValue(Workloads)!, typed.GetValue(Clients)!, withoutEtcd, rates),
            Load = LoadSettings.Read(typed, "127.0.0.1"),
            Passes = typed.GetValue(Passes),
            Rounds = typed.GetValue(Rounds),
            WarmUp = TimeSpan.FromSeconds(typed.HasAny(WarmUp) ? typed.GetValue(WarmUp) : RunningServer.WarmUpSeconds * members),
            Members = members,
            Target = typed.GetValue(Target),
            RunEtcd = !withoutEtcd,
            RunOurs = !typed.GetValue(ServerOptions.EtcdOnly),
            ServerPath = typed.GetValue(ServerOptions.Server)?.FullName,
            BaselinePath = typed.GetValue(Baseline)?.FullName,
            WithLightLoads = whole && members == 1,
            WorkFolder = ServerOptions.WorkFolderOf(typed),
            JsonPath = typed.GetValue(Json),
            MarkdownPath = typed.GetValue(Markdown) ?? (whole ? ResultsFile.PathOf(members) : null),
            Command = typed.Command(),
        };
    }

    private static List<Cell> Cells(string[] workloads, int[] clients, bool withoutEtcd, Dictionary<WorkloadKind, double> rates)
    {
        var cells = new List<Cell>();
        foreach (string workload in workloads)
        {
            bool isFixed = workload.EndsWith(Fixed, StringComparison.Ordinal);
            string name = isFixed ? workload[..^Fixed.Length] : workload;
            WorkloadKind kind = Enum.GetValues<WorkloadKind>().First(known => Values.NameOf(known) == name);
            if (!isFixed)
                cells.AddRange(clients.Select(count => new Cell(kind, count, false)));
            else if (rates.TryGetValue(kind, out double rate))
                cells.Add(Cell.Fixed(kind, rate));
            else if (withoutEtcd)
                Console.WriteLine($"{workload} is left out: without etcd its load must be given (--{name}-rate).");
            else
                cells.Add(Cell.Fixed(kind));
        }

        return cells.Count > 0 ? [.. cells.Distinct()] : throw new SetupException("no workload is left");
    }
}
