using System.CommandLine;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Limits;
using Etcd.Bench.Options;

namespace Etcd.Bench;

/// <summary>The command <c>limits</c>: measures ten times of what the other commands measure, and what the server refuses.</summary>
internal static class LimitsCommand
{
    private const int Factor = 10;
    private const string RefusalsName = "refusals";

    // A short key for the warm-up, a longer one for the measurement.
    private const int WarmUpKeyBytes = 8;
    private const int KeyBytes = 9;

    // Ten times the usual keys are more than the quota that servers have by default.
    private const string Quota = "--quota-backend-bytes=8589934592";

    private static readonly Option<string[]> Measures =
        Values.Names("--measures", "what there is ten times of, and what is refused", [.. Limit.All.Select(limit => limit.Name), RefusalsName]);

    private static readonly Option<int> Passes = Values.Whole("--passes", "passes, of which the report has the medians", 3);
    private static readonly Option<int> Divisor = Values.Whole("--divisor", "divides all numbers of items, for a short try", 1, 1, 1000);
    private static readonly Option<string> Markdown = CommandOptions.Markdown("by default tools/bench/RESULTS-limits.md if nothing is narrowed");

    public static Command Create()
    {
        var command = new Command(
            "limits",
            "Measures what each key, watcher, connection, revision, byte of a value and key of a lease costs: with as many as the other results have, and "
            + "with ten times as many. Connections are measured with the real etcd too; it takes too long for the rest, but can be measured as --server.")
        {
            Measures, Passes, Divisor, Markdown, ServerOptions.OursOnly,
        };
        command.AddServer();
        command.SetAction((typed, stop) => Task.FromResult(Run(Read(typed), stop)));
        return command;
    }

    private static int Run(LimitsOptions options, CancellationToken cancellationToken)
    {
        Limit[] limits = [.. Limit.All.Where(limit => options.Measures.Contains(limit.Name))];
        bool withEtcd = options.WithEtcd && limits.Any(limit => limit.IsComparedWithEtcd);
        List<Side> sides = Side.Choose(withEtcd, ours: true, options.ServerPath, cancellationToken);
        Side side = sides[^1];
        Side? etcd = withEtcd ? sides[0] : null;
        string folder = WorkFolder.Create(options.WorkFolder);
        var report = new LimitsReport(options, MachineFacts.Collect(folder), side, etcd);
        foreach (Limit limit in limits)
        {
            AddRows(limit, side);
            if (etcd is not null && limit.IsComparedWithEtcd)
                AddRows(limit, etcd);
        }

        if (options.Measures.Contains(RefusalsName))
        {
            using var server = RunningServer.StartHealthy(side, 1, folder, RefusalsName, cancellationToken, flags: [Refusals.Quota]);
            report.Refusals.AddRange(Refusals.Measure(server, cancellationToken));
        }

        // Delete the folder only on success: otherwise the logs help to find the cause.
        Directory.Delete(folder, recursive: true);
        Console.WriteLine();
        Console.Write(report.Tables());
        if (options.MarkdownPath is string markdown)
        {
            ResultsFile.Write(markdown, null, report.Render());
            Console.WriteLine($"Written: {markdown}");
        }

        return 0;

        void AddRows(Limit limit, Side of)
        {
            int usual = Math.Max(1, limit.Usual / options.Divisor);
            List<LimitFigure> few = [], many = [];
            for (int pass = 0; pass < options.Passes; pass++)
            {
                few.AddRange(Measure(limit, of, usual));
                many.AddRange(Measure(limit, of, usual * Factor));
            }

            report.Rows.AddRange(MediansOf(few).Zip(MediansOf(many), (one, ten) => new LimitRow(limit.Items, usual, one, ten) { IsOfEtcd = of == etcd }));
        }

        List<LimitFigure> Measure(Limit limit, Side of, int count)
        {
            using var server = RunningServer.StartHealthy(of, 1, folder, $"{of.Name}-{limit.Name}-{count}", cancellationToken, flags: [Quota]);
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{count:N0} {limit.Items}, {of.Name}"));
            try
            {
                limit.WarmUp(new LimitRun(server, Math.Max(1, limit.Usual / options.Divisor / Factor), WarmUpKeyBytes, cancellationToken));
                var figures = new List<LimitFigure>();
                foreach (LimitFigure figure in limit.Measure(new LimitRun(server, count, KeyBytes, cancellationToken)))
                {
                    string memory = double.IsNaN(figure.Bytes) ? "" : string.Create(CultureInfo.InvariantCulture, $", {figure.Bytes:0.0} bytes each");
                    Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  {figure.What}: {figure.Microseconds:0.0000} us{memory}"));
                    figures.Add(figure);
                }

                return figures;
            }
            catch (Exception failure) when (failure is IOException or Grpc.Core.RpcException)
            {
                throw server.Explain($"{count} {limit.Items}: {failure.Message}");
            }
        }
    }

    private static IEnumerable<LimitFigure> MediansOf(List<LimitFigure> passes) => passes.GroupBy(
        figure => figure.What,
        (what, same) => new LimitFigure(what, Medians.Of(same, figure => figure.Microseconds), Medians.Of(same, figure => figure.Bytes)));

    internal static LimitsOptions Read(ParseResult typed) => new()
    {
        Measures = typed.GetValue(Measures)!,
        Passes = typed.GetValue(Passes),
        Divisor = typed.GetValue(Divisor),
        WithEtcd = !typed.GetValue(ServerOptions.OursOnly) && typed.GetValue(ServerOptions.Server) is null,
        ServerPath = typed.GetValue(ServerOptions.Server)?.FullName,
        WorkFolder = ServerOptions.WorkFolderOf(typed),
        MarkdownPath = typed.GetValue(Markdown) ?? (typed.HasAny(Measures, Divisor, ServerOptions.Server, ServerOptions.OursOnly) ? null : ResultsFile.OfLimits),
        Command = typed.Command(),
    };
}
