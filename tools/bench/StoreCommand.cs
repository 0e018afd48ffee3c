using System.CommandLine;
using Etcd.Bench.Compare;
using Etcd.Bench.Options;
using Etcd.Bench.Store;
using Etcd.Bench.Store.Large;

namespace Etcd.Bench;

/// <summary>
/// The command <c>store</c>: measures what a store of many keys costs at rest, on restart and after compaction, and how compaction and Defragment
/// affect concurrent puts.
/// </summary>
internal static class StoreCommand
{
    private static readonly Option<StorePart> Part = Values.Choice("--part", "run only this part", StorePart.All);
    private static readonly Option<int> Keys = Values.Whole("--keys-total", "number of keys for the at-rest part", 1_000_000, 1000, 99_999_999);
    private static readonly Option<int> Revisions = Values.Whole("--revisions", "number of revisions to compact under load", 300_000, 1000);
    private static readonly Option<double> Seconds = Values.Number("--seconds", "minimum duration of each phase under load", 8, 1);
    private static readonly Option<int> Passes = Values.Whole("--passes", "number of passes under load; the report shows medians", 5);
    private static readonly Option<int> Clients = Values.Whole("--clients", "number of clients", 256);
    private static readonly Option<double> Gigabytes =
        Values.Number("--gigabytes", "measure maintenance of a Kubernetes-shaped store of this size instead", null, 0.001);
    private static readonly Option<int> Members = ServerOptions.Members(1, 1, 3);
    private static readonly Option<string[]> Steps = Values.Names("--steps", "what to measure with --gigabytes", LargeRun.StepNames);
    private static readonly Option<string> Markdown = CommandOptions.Markdown("by default artifacts/bench/RESULTS-store.md if nothing is narrowed");

    public static Command Create()
    {
        var command = new Command(
            "store",
            "Measures a large store's restart time, memory, disk usage and full scans, and the effect of "
            + "compaction and defragmentation on put latency at half of maximum throughput.")
        {
            Part, Keys, Revisions, Seconds, Passes, Clients, Gigabytes, Members, Steps, Markdown,
        };
        command.AddSides();
        command.Validators.Add(result =>
        {
            bool large = result.GetResult(Gigabytes) is { Implicit: false };
            Option[] unused = large ? [Part, Keys, Revisions, Passes, Clients] : [Members, Steps];
            foreach (Option option in unused.Where(option => result.GetResult(option) is { Implicit: false }))
                result.AddError($"{option.Name} {(large ? "excludes" : "requires")} --gigabytes");
        });
        command.SetAction((typed, stop) => Task.FromResult(Run(Read(typed), stop)));
        return command;
    }

    private static int Run(StoreOptions options, CancellationToken cancellationToken)
    {
        List<Side> sides = Side.Choose(options.RunEtcd, options.RunOurs, options.ServerPath, cancellationToken);
        string folder = WorkFolder.Create(options.WorkFolder);
        var report = new StoreReport(options, MachineFacts.Collect(folder));
        foreach (Side side in sides)
            RunSide(side, options, folder, report, cancellationToken);

        // Delete the folder only on success: otherwise the logs help to find the cause.
        Directory.Delete(folder, recursive: true);
        Console.WriteLine();
        Console.Write(report.Tables());
        if (options.MarkdownPath is string markdown)
            Write(markdown, options, report);

        return 0;
    }

    internal static StoreOptions Read(ParseResult typed)
    {
        bool whole = !typed.HasAny(
            Keys, Revisions, Part, Seconds, Passes, Steps, ServerOptions.EtcdOnly, ServerOptions.OursOnly, ServerOptions.Server);
        StorePart part = typed.GetValue(Part);
        bool large = typed.HasAny(Gigabytes);
        return new StoreOptions
        {
            Keys = typed.GetValue(Keys),
            Clients = typed.GetValue(Clients),
            Revisions = typed.GetValue(Revisions),
            Phase = TimeSpan.FromSeconds(typed.GetValue(Seconds)),
            Passes = typed.GetValue(Passes),
            AtRest = !large && part != StorePart.Load,
            UnderLoad = !large && part != StorePart.Rest,
            Large = large ? new LargeOptions(typed.GetValue(Gigabytes), typed.GetValue(Members), typed.GetValue(Steps)!) : null,
            RunEtcd = !typed.GetValue(ServerOptions.OursOnly),
            RunOurs = !typed.GetValue(ServerOptions.EtcdOnly),
            ServerPath = typed.GetValue(ServerOptions.Server)?.FullName,
            WorkFolder = ServerOptions.WorkFolderOf(typed),
            MarkdownPath = typed.GetValue(Markdown) ?? (whole ? ResultsFile.Default("RESULTS-store.md") : null),
            Command = typed.Command(),
        };
    }

    private static void RunSide(Side side, StoreOptions options, string folder, StoreReport report, CancellationToken cancellationToken)
    {
        if (options.AtRest)
        {
            using var server = RunningServer.StartHealthy(side, 1, folder, side.Name, cancellationToken);
            Console.WriteLine($"{side.Name}: {options.Keys} keys of 256 bytes");
            report.AtRest.Add((side.Name, Guarded(server, () => new StoreRun(server, options.Keys, options.Clients).Run(cancellationToken))));
        }

        if (options.UnderLoad)
        {
            using var server = RunningServer.StartHealthy(side, 1, folder, side.Name + "-loaded", cancellationToken);
            Console.WriteLine($"{side.Name}: compaction and Defragment under load");
            var run = new LoadedRun(server, options.Clients, options.Revisions, options.Phase, options.Passes);
            report.UnderLoad.Add((side.Name, Guarded(server, () => run.Run(cancellationToken))));
        }

        if (options.Large is { } large)
        {
            using var server = RunningServer.StartHealthy(side, large.Members, folder, side.Name, cancellationToken, flags: [LargeRun.Quota]);
            report.Large.AddRange(new LargeRun(server, large, options.Phase, cancellationToken).RunAsync().GetAwaiter().GetResult());
        }
    }

    private static T Guarded<T>(RunningServer server, Func<T> measure)
    {
        try
        {
            return measure();
        }
        catch (IOException)
        {
            throw server.Explain("the process is gone");
        }
    }

    private static void Write(string markdown, StoreOptions options, StoreReport report)
    {
        if (options.AtRest)
            ResultsFile.Write(markdown, "store-at-rest", report.RenderAtRest(), StoreReport.Title);

        if (options.UnderLoad)
            ResultsFile.Write(markdown, "store-under-load", report.RenderUnderLoad(), StoreReport.Title);

        if (options.Large is { } large)
        {
            string section = FormattableString.Invariant($"store-{large.Gigabytes}-gb-on-{large.Members}");
            ResultsFile.Write(markdown, section, report.RenderLarge(large), StoreReport.Title);
        }

        Console.WriteLine($"Written: {markdown}");
    }

    private enum StorePart
    {
        All,
        Rest,
        Load,
    }
}
