using System.CommandLine;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;
using Etcd.Bench.Options;
using Etcd.Bench.Watch;

namespace Etcd.Bench;

/// <summary>The command <c>watch</c>: measures the cost of watchers, compared with the real etcd.</summary>
internal static class WatchCommand
{
    private static readonly Option<string[]> Measures = Values.Names(
        "--measures", "measurements to run", [.. Enum.GetNames<WatchMeasure>().Select(name => name.ToLowerInvariant())]);

    private static readonly Option<int[]> Watchers = Values.Counts("--watchers", "watchers of one key", 1000, 10_000);
    private static readonly Option<int> Puts = Values.Whole("--puts", "number of sequential puts", 400);
    private static readonly Option<int> Behind = Values.Whole("--behind", "number of watchers that start from a past revision", 1000);
    private static readonly Option<int> History = Values.Whole("--history", "number of revisions to catch up on", 10_000);
    private static readonly Option<double> PutRate = Values.Number("--put-rate", "puts per second during catch-up; defaults to half of etcd's maximum", null, 1);
    private static readonly Option<int> Passes = Values.Whole("--passes", "number of passes; the report shows medians", 3);
    private static readonly Option<double> WarmUp = Values.Number("--warm-up", "warm-up time in seconds, with 500 watchers", 16, 0);
    private static readonly Option<string> Markdown = CommandOptions.Markdown("a full run defaults to artifacts/bench/RESULTS-watch.md");

    public static Command Create()
    {
        var command = new Command(
            "watch",
            "Compares watches with etcd: fan-out, creation, and catch-up during puts "
            + "at half of etcd's maximum throughput.")
        {
            Measures, Watchers, Puts, Behind, History, PutRate, Passes, WarmUp, Markdown,
        };
        command.AddSides();
        command.SetAction((typed, stop) => Task.FromResult(Run(Read(typed), stop)));
        return command;
    }

    private static int Run(WatchOptions options, CancellationToken cancellationToken)
    {
        List<Side> sides = Side.Choose(options.RunEtcd, options.RunOurs, options.ServerPath, cancellationToken);
        string folder = WorkFolder.Create(options.WorkFolder);
        var machine = MachineFacts.Collect(folder);
        var report = new WatchReport(options, machine);
        double rate = options.PutRate;
        for (int pass = 1; pass <= options.Passes; pass++)
        {
            foreach (Side side in sides)
            {
                using var server = RunningServer.StartHealthy(side, 1, folder, $"{side.Name}-{pass}", cancellationToken);
                Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"pass {pass}, {side.Name}"));
                try
                {
                    var run = new WatchRun(server, options);
                    if (options.Measures.Contains(WatchMeasure.Past))
                        rate = rate > 0 ? rate : Math.Round(run.MaximumPuts(cancellationToken) / 2);
                    foreach ((string name, WatchFigures figures) in run.Measure(rate, cancellationToken))
                    {
                        report.Add(name, side.Name, figures);
                        Console.WriteLine($"  {name,-60} {figures}");
                    }
                }
                catch (Exception exception) when (exception is IOException or LoadFailedException or Grpc.Core.RpcException or AggregateException)
                {
                    throw server.Explain($"{side.Name}: {exception.Message}");
                }
            }
        }

        // Delete the folder only on success: otherwise the logs help to find the cause.
        Directory.Delete(folder, recursive: true);
        Console.WriteLine();
        Console.WriteLine(report.Table());
        Console.WriteLine(report.Summary());
        if (options.MarkdownPath is string markdown)
        {
            ResultsFile.Write(markdown, section: null, report.Render(rate));
            Console.WriteLine($"Written: {markdown}");
        }
        return 0;
    }

    internal static WatchOptions Read(ParseResult typed)
    {
        bool whole = !typed.HasAny(
            Measures, Watchers, Puts, Behind, History, PutRate, ServerOptions.EtcdOnly, ServerOptions.OursOnly, ServerOptions.Server);
        return new WatchOptions
        {
            Measures = [.. typed.GetValue(Measures)!.Select(measure => Enum.Parse<WatchMeasure>(measure, ignoreCase: true))],
            Watchers = typed.GetValue(Watchers)!,
            Puts = typed.GetValue(Puts),
            Behind = typed.GetValue(Behind),
            History = typed.GetValue(History),
            PutRate = typed.GetValue(PutRate),
            Passes = typed.GetValue(Passes),
            WarmUp = TimeSpan.FromSeconds(typed.GetValue(WarmUp)),
            RunEtcd = !typed.GetValue(ServerOptions.OursOnly),
            RunOurs = !typed.GetValue(ServerOptions.EtcdOnly),
            ServerPath = typed.GetValue(ServerOptions.Server)?.FullName,
            WorkFolder = ServerOptions.WorkFolderOf(typed),
            MarkdownPath = typed.GetValue(Markdown) ?? (whole ? ResultsFile.OfWatches : null),
            Command = typed.Command(),
        };
    }
}
