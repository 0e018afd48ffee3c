using System.CommandLine;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Faults;
using Etcd.Bench.Faults.Injection;
using Etcd.Bench.Options;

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
    private static readonly Option<string> Markdown = CommandOptions.Markdown("by default tools/bench/RESULTS-faults.md if nothing is narrowed");

    public static Command Create()
    {
        var command = new Command(
            "faults", "Injects disk, network and process faults, and reports latency, failures and lost leases per member. Needs root.")
        {
            Names, Sizes, Jobs, KeepLogs, Markdown,
        };
        command.AddSides();
        command.SetAction(RunAsync);
        return command;
    }

    internal static FaultOptions Read(ParseResult typed)
    {
        bool whole = !typed.HasAny(Names, Sizes, ServerOptions.EtcdOnly, ServerOptions.OursOnly, ServerOptions.Server);
        return new FaultOptions(
            [.. FaultCatalog.All.IntersectBy(typed.GetValue(Names)!, fault => fault.Name)],
            [.. typed.GetValue(Sizes)!.Distinct().Select(size => int.Parse(size, CultureInfo.InvariantCulture))],
            typed.GetValue(Jobs),
            typed.GetValue(KeepLogs),
            typed.GetValue(Markdown) ?? (whole ? ResultsFile.OfFaults : null),
            typed.Command());
    }

    private static async Task<int> RunAsync(ParseResult typed, CancellationToken cancellationToken)
    {
        Prerequisites.Check();
        FaultOptions options = Read(typed);
        List<Side> sides = Side.Choose(
            etcd: !typed.GetValue(ServerOptions.OursOnly), ours: !typed.GetValue(ServerOptions.EtcdOnly),
            typed.GetValue(ServerOptions.Server)?.FullName, cancellationToken);
        string folder = WorkFolder.Create(ServerOptions.WorkFolderOf(typed));
        var machine = MachineFacts.Collect(folder);
        Console.WriteLine($"Members' logs: {folder}");

        var runs = new List<FaultFigures>();
        foreach (FaultCase[] batch in options.Batches(sides))
        {
            Console.WriteLine($"{string.Join(", ", batch.Select(one => one.Label))} ...");
            FaultFigures[] figures = await FaultRun.RunAsync(batch, folder, cancellationToken);
            Console.WriteLine($"\n{FaultReport.Details(figures)}\n");
            runs.AddRange(figures);
        }

        Console.WriteLine(FaultReport.Summary(runs));
        if (options.MarkdownPath is string markdown)
        {
            ResultsFile.Write(markdown, section: null, FaultReport.Render(options, machine, sides, runs));
            Console.WriteLine($"Written: {markdown}");
        }

        List<string> violations = [.. runs.SelectMany(run => run.Violations(), (run, violation) => $"FAILED {run.Case.Label}: {violation}")];
        violations.ForEach(Console.Error.WriteLine);
        if (violations.Count == 0 && !options.KeepLogs)
            Directory.Delete(folder, recursive: true);
        return violations.Count == 0 ? 0 : 1;
    }
}
