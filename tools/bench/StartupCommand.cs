using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;
using Etcd.Bench.Options;
using Etcd.Client;

namespace Etcd.Bench;

/// <summary>The command <c>startup</c>: measures what loading its settings adds to the startup of a web application.</summary>
internal static class StartupCommand
{
    private static readonly Option<int> Runs = Values.Whole("--runs", "number of starts of each setup", 15);

    // StartupApp's arguments. The others are compared with the first two.
    private static readonly string[] Setups = ["nothing", "dotnet-etcd", "plain", "reports"];
    private static readonly int[] Sizes = [10, 1000];

    public static Command Create()
    {
        var command = new Command("startup", "Measures a web application's startup with the configuration provider and with dotnet-etcd.") { Runs };
        command.AddServer();
        command.SetAction(RunAsync);
        return command;
    }

    /// <summary>One row for each setup, from its starts.</summary>
    public static IEnumerable<string> Rows(int keys, ILookup<string, Start> starts)
    {
        return Setups.Select(setup => string.Create(
            CultureInfo.InvariantCulture,
            $"| {keys} | {setup} | {Median(setup, s => s.Ms):0} | {Added(setup):0} | {Added(setup) / Added(Setups[1]):0.00} "
                + $"| {Median(setup, s => s.CpuMs):0} | {Median(setup, s => s.JitMs):0} | {Median(setup, s => s.Methods):0} |"));

        double Median(string setup, Func<Start, double> figure) => Medians.Of(starts[setup], figure);
        double Added(string setup) => Median(setup, s => s.Ms) - Median(Setups[0], s => s.Ms);
    }

    private static async Task RunAsync(ParseResult typed, CancellationToken stop)
    {
        Side side = Side.Choose(etcd: false, ours: true, typed.GetValue(ServerOptions.Server)?.FullName, stop).Single();
        string app = OurServer.BuildApplication("startup", Path.Combine("tools", "bench", "StartupApp"), stop);
        string folder = WorkFolder.Create(ServerOptions.WorkFolderOf(typed));
        var machine = MachineFacts.Collect(folder);
        Console.WriteLine($"{machine.Time}, {machine.Processors} x {machine.Processor}, load {machine.LoadBefore}: {typed.Command()}\n");
        Console.WriteLine("| Keys | Setup | Started, ms | Added, ms | Ratio to dotnet-etcd | CPU ms | JIT ms | Methods compiled |");
        Console.WriteLine("|--:|---|--:|--:|--:|--:|--:|--:|");
        using (var server = RunningServer.StartHealthy(side, 1, folder, "startup", stop))
        {
            string url = $"http://127.0.0.1:{server.Members[0].Port}";
            foreach (int keys in Sizes)
                Console.WriteLine(string.Join('\n', Rows(keys, await MeasureAsync(app, url, keys, typed.GetValue(Runs), stop))));
        }

        // After a failure the folder stays, for its logs.
        Directory.Delete(folder, recursive: true);
    }

    private static async Task<ILookup<string, Start>> MeasureAsync(string app, string url, int keys, int runs, CancellationToken stop)
    {
        string prefix = $"config/{keys}/";
        await using var writer = new EtcdClient(url);
        for (int i = 0; i < keys; i++)
            await writer.Kv.PutAsync($"{prefix}Shop/Key{i}", $"value {i}", null, stop);

        List<Start> starts = [];
        for (int run = 0; run <= runs; run++)
        {
            foreach (string setup in Setups)
                starts.Add(await StartAsync(app, setup, url, prefix, setup == Setups[0] ? 0 : keys, stop));
        }

        // The first round warms up the server and the file cache.
        return starts.Skip(Setups.Length).ToLookup(start => start.Setup);
    }

    private static async Task<Start> StartAsync(string app, string setup, string url, string prefix, int settings, CancellationToken stop)
    {
        long began = Stopwatch.GetTimestamp();
        using Process process = Process.Start(new ProcessStartInfo(app, [setup, url, prefix])
        {
            RedirectStandardOutput = true,
            // The application watches its content root recursively.
            WorkingDirectory = Path.GetDirectoryName(app),
        })!;
        using CancellationTokenRegistration kill = stop.Register(process.Kill);
        string? first = await process.StandardOutput.ReadLineAsync(stop);
        double ms = Stopwatch.GetElapsedTime(began).TotalMilliseconds;
        string rest = await process.StandardOutput.ReadToEndAsync(stop);
        await process.WaitForExitAsync(stop);
        return first == "Started" && rest.TrimEnd().Split(' ') is [var cpu, var jit, var methods, var loaded] && Parse(loaded) == settings
            ? new Start(setup, ms, Parse(cpu), Parse(jit), Parse(methods))
            : throw new LoadFailedException($"the setup {setup} did not start with {settings} settings: {first}\n{rest}");
    }

    private static int Parse(string number) => int.Parse(number, CultureInfo.InvariantCulture);

    internal sealed record Start(string Setup, double Ms, int CpuMs, int JitMs, int Methods);
}
