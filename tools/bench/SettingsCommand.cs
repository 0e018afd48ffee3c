using System.CommandLine;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;
using Etcd.Bench.Options;
using Etcd.Bench.Settings;

namespace Etcd.Bench;

/// <summary>The command <c>settings</c>: measures how long one change takes to reach many configuration providers.</summary>
internal static class SettingsCommand
{
    private const int Rollbacks = 5;

    private static readonly Option<int> Providers = Values.Whole("--providers", "number of providers, each with its own host and client", 1000);
    private static readonly Option<int> Changes = Values.Whole("--changes", "number of measured changes", 50);
    private static readonly Option<int> WarmUp = Values.Whole("--warm-up", "number of changes before the measurement", 30);
    private static readonly Option<int> Members = ServerOptions.Members(1, 1, 3, 5);

    private static readonly (string Name, bool HasLayers, bool Reports)[] Setups =
        [("one prefix", false, false), ("three layers", true, false), ("three layers, status reports", true, true)];

    public static Command Create()
    {
        var command = new Command("settings", "Measures the latency from a put until each configuration provider has validated and applied it.")
        {
            Providers, Changes, WarmUp, Members,
        };
        command.AddSides();
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task RunAsync(ParseResult typed, CancellationToken cancellationToken)
    {
        string? path = typed.GetValue(ServerOptions.Server)?.FullName;
        List<Side> sides = Side.Choose(!typed.GetValue(ServerOptions.OursOnly), !typed.GetValue(ServerOptions.EtcdOnly), path, cancellationToken);
        string folder = WorkFolder.Create(ServerOptions.WorkFolderOf(typed));
        var machine = MachineFacts.Collect(folder);
        Console.WriteLine($"{machine.Time}, {machine.Processors} x {machine.Processor}, load {machine.LoadBefore}: {typed.Command()}\n");
        Console.WriteLine("| Setup | Server | p50 ms | p99 ms | max ms |\n|---|---|--:|--:|--:|");
        foreach ((string name, bool hasLayers, bool reports) in Setups)
        {
            foreach (Side side in sides)
            {
                using var server = RunningServer.StartHealthy(side, typed.GetValue(Members), folder, side.Name, cancellationToken);
                await using var fleet = new ProviderFleet(string.Join(',', server.Members.Select(m => $"http://127.0.0.1:{m.Port}")), hasLayers, reports);
                await fleet.StartAsync(typed.GetValue(Providers), cancellationToken);
                await fleet.MeasureAsync(typed.GetValue(WarmUp), cancellationToken);
                Print(name, side, await fleet.MeasureAsync(typed.GetValue(Changes), cancellationToken));
                if (reports)
                    Print("the same, rollback of a rollout", side, await fleet.MeasureRollbacksAsync(Rollbacks, cancellationToken));
            }
        }

        // After a failure the folder stays, for its logs.
        Directory.Delete(folder, recursive: true);
    }

    private static void Print(string setup, Side side, LatencyHistogram latency) => Console.WriteLine(string.Create(
        CultureInfo.InvariantCulture,
        $"| {setup} | {side.Name} | {latency.Percentile(50) / 1e6:0} | {latency.Percentile(99) / 1e6:0} | {latency.Max / 1e6:0} |"));
}
