using System.CommandLine;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Limits;
using Etcd.Bench.Load;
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

    private const double QuietCores = 0.1;
    private const int QuietLooksMax = 100;

    private static readonly TimeSpan QuietLook = TimeSpan.FromMilliseconds(100);

    private static readonly Option<string[]> Measures =
        Values.Names("--measures", "measurements to run", [.. Limit.All.Select(limit => limit.Name), RefusalsName]);

    private static readonly Option<int> Passes = Values.Whole("--passes", "number of passes; the report shows medians", 3);
    private static readonly Option<int> Divisor = Values.Whole("--divisor", "divide all item counts by this, for a quick run", 1, 1, 1000);
    private static readonly Option<string> Markdown = CommandOptions.Markdown("a full run defaults to artifacts/bench/RESULTS-limits.md");

    public static Command Create()
    {
        var command = new Command(
            "limits",
            "Measures the cost per key, watcher, connection, revision, value byte and leased key, at the usual scale and "
            + "at ten times that. Only connections are compared with etcd; pass etcd as --server for the rest, which is slow.")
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
            List<LimitFigure> atUsual = [], atTenTimes = [];
            for (int pass = 0; pass < options.Passes; pass++)
            {
                Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{usual:N0} {limit.Items} and ten times as many, {of.Name}"));
                using RunningServer few = Start(limit, of, usual), many = Start(limit, of, usual * Factor);
                foreach (RunningServer server in (RunningServer[])[few, many])
                    Explained(server, limit, limit.WarmUp(new LimitRun(server, Math.Max(1, usual / Factor), WarmUpKeyBytes, cancellationToken)).Count);

                // The speed of a shared machine changes from minute to minute. So the two servers take turns, figure by figure.
                IEnumerable<LimitFigure> ofFew = Measure(limit, few, many, usual), ofMany = Measure(limit, many, few, usual * Factor);
                (LimitFigure Few, LimitFigure Many)[] turns = [.. pass % 2 == 0 ? ofFew.Zip(ofMany) : ofMany.Zip(ofFew, (ten, one) => (one, ten))];
                atUsual.AddRange(Combine(turns.Select(turn => turn.Few), Enumerable.Average));
                atTenTimes.AddRange(Combine(turns.Select(turn => turn.Many), Enumerable.Average));
            }

            report.Rows.AddRange(Combine(atUsual, Medians.Of)
                .Zip(Combine(atTenTimes, Medians.Of), (one, ten) => new LimitRow(limit.Items, usual, one, ten) { IsOfEtcd = of == etcd }));
        }

        RunningServer Start(Limit limit, Side of, int count) =>
            RunningServer.StartHealthy(of, 1, folder, $"{of.Name}-{limit.Name}-{count}", cancellationToken, flags: [RunningServer.LargeQuota]);

        IEnumerable<LimitFigure> Measure(Limit limit, RunningServer server, RunningServer other, int count)
        {
            using IEnumerator<LimitFigure> figures = limit.Measure(new LimitRun(server, count, KeyBytes, cancellationToken)).GetEnumerator();
            while (true)
            {
                WaitUntilQuiet([.. server.ProcessIds, .. other.ProcessIds], cancellationToken);
                if (!Explained(server, limit, figures.MoveNext))
                    yield break;

                LimitFigure figure = figures.Current;
                string memory = double.IsNaN(figure.Bytes) ? "" : string.Create(CultureInfo.InvariantCulture, $", {figure.Bytes:0.0} bytes each");
                Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  {count,10:N0}: {figure.What}: {figure.Microseconds:0.0000} us{memory}"));
                yield return figure;
            }
        }
    }

    /// <summary>What one step leaves a server to do must not slow down the next step, which is the other server's.</summary>
    private static void WaitUntilQuiet(IReadOnlyList<int> processes, CancellationToken cancellationToken)
    {
        for (int look = 0; look < QuietLooksMax && IdleLoad.Cores(processes, QuietLook, cancellationToken) > QuietCores; look++)
        {
        }
    }

    /// <summary>Adds the server's log to a step that fails.</summary>
    private static T Explained<T>(RunningServer server, Limit limit, Func<T> step)
    {
        try
        {
            return step();
        }
        catch (Exception failure) when (failure is IOException or Grpc.Core.RpcException)
        {
            throw server.Explain($"{limit.Items}: {failure.Message}");
        }
    }

    /// <summary>Makes one of the figures with the same name.</summary>
    private static IEnumerable<LimitFigure> Combine(IEnumerable<LimitFigure> figures, Func<IEnumerable<LimitFigure>, Func<LimitFigure, double>, double> middle) =>
        figures.GroupBy(figure => figure.What, (what, same) => new LimitFigure(what, middle(same, figure => figure.Microseconds), middle(same, figure => figure.Bytes)));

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
