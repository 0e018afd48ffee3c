using System.CommandLine;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Faults;
using Etcd.Bench.Faults.Application;
using Etcd.Bench.Faults.Injection;
using Etcd.Bench.Faults.Neighbor;
using Etcd.Bench.Options;
using Etcd.Client;

namespace Etcd.Bench;

/// <summary>The command <c>faults</c>: measures what each member's clients see while one member is faulty.</summary>
internal static class FaultsCommand
{
    private static readonly Option<string[]> Names =
        Values.Names("--faults", "the faults to inject", [.. FaultCatalog.All.Select(fault => fault.Name)]);
    private static readonly Option<string[]> Sizes = Values.Names("--members", "the cluster sizes", "3", "5");
    private static readonly Option<int> Jobs =
        Values.Whole("--jobs", "clusters that run concurrently; CPU-heavy faults always run alone", Environment.ProcessorCount);
    private static readonly Option<bool> KeepLogs = new("--keep-logs") { Description = "keep the members' logs even if all runs pass" };
    private static readonly Option<bool> Application =
        new("--application") { Description = "instead, measure what an application sees when the leader is lost; needs no root" };
    private static readonly Option<int> Kills = Values.Whole("--kills", "with --application: leader kills; twice as many transfers follow", 9);
    private static readonly Option<int> PauseSeconds = Values.Whole("--pause-seconds", "with --application: how long the leader hangs", 40);
    private static readonly Option<int> ElectionTimeout =
        Values.Whole("--election-timeout", "with --application: both servers' election timeout in ms; the heartbeat is a tenth", 1000, 100, 5000);
    private static readonly Option<int> HangTimeout =
        Values.Whole("--hang-timeout", "with --application: the SDK's HangTimeout in ms, instead of its default", null, 100, 60_000);
    private static readonly Option<bool> Neighbor =
        new("--neighbor") { Description = "instead, measure what a user sees while another floods the cluster; needs no root" };
    private static readonly Option<int> FloodSeconds = Values.Whole("--flood-seconds", "with --neighbor: how long each flood lasts", 15);
    private static readonly Option<string> Markdown =
        CommandOptions.Markdown("a full run defaults to RESULTS-faults.md, RESULTS-application.md or RESULTS-neighbor.md in artifacts/bench");

    public static Command Create()
    {
        var command = new Command(
            "faults", "Injects disk, network and process faults, and reports latency, failures and lost leases per member. Needs root.")
        {
            Names, Sizes, Jobs, Application, Kills, PauseSeconds, ElectionTimeout, HangTimeout, Neighbor, FloodSeconds, KeepLogs, Markdown,
        };
        command.AddSides();
        command.Validators.Add(result =>
        {
            bool application = result.GetValue(Application);
            Option[] unused = application ? [Names, Sizes, Jobs] : [Kills, PauseSeconds, ElectionTimeout, HangTimeout];
            foreach (Option option in unused.Where(option => result.GetResult(option) is { Implicit: false }))
                result.AddError($"{option.Name} {(application ? "excludes" : "needs")} --application");

            bool neighbor = result.GetValue(Neighbor);
            unused = neighbor ? [Names, Sizes, Jobs, Application] : [FloodSeconds];
            foreach (Option option in unused.Where(option => result.GetResult(option) is { Implicit: false }))
                result.AddError($"{option.Name} {(neighbor ? "excludes" : "needs")} --neighbor");
        });
        command.SetAction(RunAsync);
        return command;
    }

    internal static FaultOptions Read(ParseResult typed)
    {
        bool whole = !typed.HasAny(
            Names, Sizes, Kills, PauseSeconds, ElectionTimeout, HangTimeout, FloodSeconds,
            ServerOptions.EtcdOnly, ServerOptions.OursOnly, ServerOptions.Server);
        string results = typed.GetValue(Application) ? ResultsFile.OfApplication : typed.GetValue(Neighbor) ? ResultsFile.OfNeighbor : ResultsFile.OfFaults;
        return new FaultOptions(
            [.. FaultCatalog.All.IntersectBy(typed.GetValue(Names)!, fault => fault.Name)],
            [.. typed.GetValue(Sizes)!.Distinct().Select(size => int.Parse(size, CultureInfo.InvariantCulture))],
            typed.GetValue(Jobs),
            typed.GetValue(KeepLogs),
            typed.GetValue(Markdown) ?? (whole ? results : null),
            typed.Command())
        {
            Application = typed.GetValue(Application),
            Neighbor = typed.GetValue(Neighbor),
            FloodSeconds = typed.GetValue(FloodSeconds),
            Kills = typed.GetValue(Kills),
            Pause = TimeSpan.FromSeconds(typed.GetValue(PauseSeconds)),
            ElectionMilliseconds = typed.GetValue(ElectionTimeout),
            HangTimeout = typed.HasAny(HangTimeout) ? TimeSpan.FromMilliseconds(typed.GetValue(HangTimeout)) : new EtcdClientOptions().HangTimeout,
        };
    }

    private static async Task<int> RunAsync(ParseResult typed, CancellationToken cancellationToken)
    {
        FaultOptions options = Read(typed);
        if (!options.Application && !options.Neighbor)
            Prerequisites.Check();
        List<Side> sides = Side.Choose(
            etcd: !typed.GetValue(ServerOptions.OursOnly), ours: !typed.GetValue(ServerOptions.EtcdOnly),
            typed.GetValue(ServerOptions.Server)?.FullName, cancellationToken);
        string folder = WorkFolder.Create(ServerOptions.WorkFolderOf(typed));
        var machine = MachineFacts.Collect(folder);
        Console.WriteLine($"Members' logs: {folder}");

        (string report, List<string> violations) =
            options.Application ? await MeasureApplicationAsync(options, machine, sides, folder, cancellationToken)
            : options.Neighbor ? await MeasureNeighborAsync(options, machine, sides, folder, cancellationToken)
            : await MeasureMembersAsync(options, machine, sides, folder, cancellationToken);
        if (options.MarkdownPath is string markdown)
        {
            ResultsFile.Write(markdown, section: null, report);
            Console.WriteLine($"Written: {markdown}");
        }

        violations.ForEach(Console.Error.WriteLine);
        if (violations.Count == 0 && !options.KeepLogs)
            Directory.Delete(folder, recursive: true);
        return violations.Count == 0 ? 0 : 1;
    }

    private static async Task<(string Report, List<string> Violations)> MeasureMembersAsync(
        FaultOptions options, MachineFacts machine, List<Side> sides, string folder, CancellationToken cancellationToken)
    {
        var runs = new List<FaultFigures>();
        foreach (FaultCase[] batch in options.Batches(sides))
        {
            Console.WriteLine($"{string.Join(", ", batch.Select(one => one.Label))} ...");
            FaultFigures[] figures = await FaultRun.RunAsync(batch, folder, cancellationToken);
            Console.WriteLine($"\n{FaultReport.Details(figures)}\n");
            runs.AddRange(figures);
        }

        Console.WriteLine(FaultReport.Summary(runs));
        return (
            FaultReport.Render(options, machine, sides, runs),
            [.. runs.SelectMany(run => run.Violations(), (run, violation) => $"FAILED {run.Case.Label}: {violation}")]);
    }

    private static async Task<(string Report, List<string> Violations)> MeasureNeighborAsync(
        FaultOptions options, MachineFacts machine, List<Side> sides, string folder, CancellationToken cancellationToken)
    {
        var runs = new List<NeighborFigures>();
        foreach (Side side in sides)
        {
            using var server = RunningServer.StartHealthy(side, NeighborRun.Members, folder, side.Name, cancellationToken, flags: NeighborRun.FlagsOf(side));
            runs.Add(await new NeighborRun(server, options.FloodSeconds, cancellationToken).RunAsync());
        }

        Console.WriteLine(NeighborReport.Table(runs));
        return (NeighborReport.Render(options, machine, runs), [.. runs.SelectMany(run => run.Violations(), (_, violation) => $"FAILED {violation}")]);
    }

    private static async Task<(string Report, List<string> Violations)> MeasureApplicationAsync(
        FaultOptions options, MachineFacts machine, List<Side> sides, string folder, CancellationToken cancellationToken)
    {
        var runs = new List<ApplicationFigures>();
        foreach (Side side in sides)
        {
            using var server = RunningServer.StartHealthy(side, ApplicationRun.Members, folder, side.Name, cancellationToken, flags: options.ElectionFlags());
            runs.AddRange(await new ApplicationRun(server, options, cancellationToken).RunAsync());
        }

        Console.WriteLine(ApplicationReport.Table(runs));
        return (
            ApplicationReport.Render(options, machine, sides, runs),
            [.. runs.SelectMany(run => run.Violations(), (run, violation) => $"FAILED {run.Fault}: {violation}")]);
    }
}
