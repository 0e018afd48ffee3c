using System.CommandLine;
using Etcd.Bench.Compare;
using Etcd.Bench.Options;
using Etcd.Bench.Sdk;
using Etcd.Client;

namespace Etcd.Bench;

/// <summary>
/// The command <c>sdk</c>: compares Etcd.Client with the generated gRPC client and with dotnet-etcd, in turn, at the same server. The target: at
/// most a tenth less throughput than gRPC's, at most 1 KiB more allocated per put, and never behind dotnet-etcd.
/// </summary>
internal static class SdkCommand
{
    // Until the just-in-time compiler has seen an operation often enough and is done with it.
    private const double FirstWarmUpSeconds = 5;
    private const double WarmUpSeconds = 0.5;

    private static readonly Option<int[]> Callers = Values.Counts("--callers", "numbers of concurrent callers or watches", 1, 100, 1000);
    private static readonly Option<string[]> Operations = Values.Names("--operations", "operations to measure", "put", "get", "past", "watch");
    private static readonly Option<int> Passes = Values.Whole("--passes", "number of passes; the report shows medians", 7, 1, 99);
    private static readonly Option<double> Seconds = Values.Number("--seconds", "duration of each pass", 1, 0.1);
    private static readonly Option<int> ValueSize = Values.Whole("--value-size", "value size in bytes", 256, SdkRun.ValueBytesMin);
    private static readonly Option<string> Markdown = CommandOptions.Markdown("a full run defaults to artifacts/bench/RESULTS-sdk.md");

    public static Command Create()
    {
        var command = new Command("sdk", "Compares Etcd.Client with the generated gRPC client and dotnet-etcd.")
        {
            Callers, Operations, Passes, Seconds, ValueSize, Markdown,
        };
        command.AddServer();
        command.SetAction((typed, stop) => RunAsync(Read(typed), stop));
        return command;
    }

    private static async Task<int> RunAsync(SdkOptions options, CancellationToken stop)
    {
        Side side = Side.Choose(etcd: false, ours: true, options.ServerPath, stop)[0];
        string folder = WorkFolder.Create(options.WorkFolder);
        var report = new SdkReport(options, MachineFacts.Collect(folder));
        using (var server = RunningServer.StartHealthy(side, 1, folder, side.Name, stop))
        {
            string url = $"http://127.0.0.1:{server.Members[0].Port}";
            await using var writer = new EtcdClient(url);
            long past = await SdkRun.WritePastAsync(writer, options.ValueBytes, stop).ConfigureAwait(false);
            await using var raw = new RawSubject(url);
            await using var other = new DotnetEtcdSubject(url);
            await using var sdk = new SdkSubject(url);
            var run = new SdkRun(options.Seconds, options.ValueBytes, server.ProcessIds, past);
            foreach (string operation in options.Operations)
            {
                double warmUpSeconds = FirstWarmUpSeconds;
                foreach (int callers in options.Callers)
                {
                    var warmUp = new SdkRun(warmUpSeconds, options.ValueBytes, server.ProcessIds, past);
                    report.Add(operation, callers, await MeasureAsync(warmUp, operation, callers, [raw, other, sdk]).ConfigureAwait(false));
                    warmUpSeconds = WarmUpSeconds;
                }
            }

            async Task<IReadOnlyList<SdkFigures>[]> MeasureAsync(SdkRun warmUp, string operation, int callers, ISubject[] subjects)
            {
                foreach (ISubject subject in subjects)
                    await warmUp.MeasureAsync(operation, subject, callers, stop).ConfigureAwait(false);
                List<SdkFigures>[] figures = [.. subjects.Select(_ => new List<SdkFigures>())];
                for (int pass = 0; pass < options.Passes; pass++)
                {
                    // Alternate the order, so that a machine that gets slower or faster favours no client.
                    for (int i = 0; i < subjects.Length; i++)
                    {
                        int at = pass % 2 == 0 ? i : subjects.Length - 1 - i;
                        figures[at].Add(await run.MeasureAsync(operation, subjects[at], callers, stop).ConfigureAwait(false));
                    }
                }

                Console.WriteLine($"{operation} {callers} done");
                return figures;
            }
        }

        Directory.Delete(folder, recursive: true);
        Console.WriteLine();
        Console.Write(report.Table());
        Console.WriteLine(report.Verdict());
        if (options.MarkdownPath is string markdown)
        {
            ResultsFile.Write(markdown, null, report.Render());
            Console.WriteLine($"Written: {markdown}");
        }

        return 0;
    }

    internal static SdkOptions Read(ParseResult typed)
    {
        bool whole = !typed.HasAny(Callers, Operations, Passes, Seconds, ValueSize, ServerOptions.Server);
        return new SdkOptions
        {
            Operations = typed.GetValue(Operations)!,
            Callers = typed.GetValue(Callers)!,
            Passes = typed.GetValue(Passes),
            Seconds = typed.GetValue(Seconds),
            ValueBytes = typed.GetValue(ValueSize),
            ServerPath = typed.GetValue(ServerOptions.Server)?.FullName,
            WorkFolder = ServerOptions.WorkFolderOf(typed),
            MarkdownPath = typed.GetValue(Markdown) ?? (whole ? ResultsFile.Default("RESULTS-sdk.md") : null),
            Command = typed.Command(),
        };
    }
}
