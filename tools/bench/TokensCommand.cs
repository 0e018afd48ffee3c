using System.CommandLine;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;
using Etcd.Bench.Options;
using Etcd.Bench.Tokens;

namespace Etcd.Bench;

/// <summary>
/// The command <c>tokens</c>: what an external token costs per call. The effect is smaller than a shared machine's noise, so the tokens take
/// short turns on one cluster, and are compared within each round.
/// </summary>
internal static class TokensCommand
{
    private const int KeySpace = 1000;

    private static readonly Option<int> Rounds = Values.Whole("--rounds", "number of turns for each token and workload", 41);
    private static readonly Option<double> Seconds = Values.Number("--seconds", "measured time of a turn", 0.5, 0.1);
    private static readonly Option<double> WarmUp = Values.Number("--warm-up", "seconds of load before each workload", RunningServer.WarmUpSeconds, 1);
    private static readonly Option<int> Clients = Values.Whole("--clients", "number of clients, each with one request in flight", 100);

    public static Command Create()
    {
        var command = new Command("tokens", "Compares server CPU per call with a simple token and with a Kubernetes service account's.")
        {
            Rounds, Seconds, WarmUp, Clients,
        };
        command.AddServer();
        command.SetAction((typed, stop) => RunAsync(typed, stop));
        return command;
    }

    /// <summary>The median and the quartiles of the rounds' ratios.</summary>
    internal static string Ratio(double[] external, double[] simple)
    {
        double[] sorted = [.. external.Zip(simple, (a, b) => a / b).Order()];
        return FormattableString.Invariant($"{Quantile(0.5):0.000} ({Quantile(0.25):0.000} to {Quantile(0.75):0.000})");

        double Quantile(double share)
        {
            double rank = share * (sorted.Length - 1);
            return double.Lerp(sorted[(int)rank], sorted[(int)Math.Ceiling(rank)], rank % 1);
        }
    }

    private static async Task<int> RunAsync(ParseResult typed, CancellationToken stop)
    {
        string executable = typed.GetValue(ServerOptions.Server)?.FullName ?? OurServer.Build(stop);
        string folder = WorkFolder.Create(ServerOptions.WorkFolderOf(typed));
        (string external, string issuers) = ServiceAccount.Issue(Path.Combine(folder, "keys.json"));
        using (var cluster = new SecuredCluster(executable, folder, issuers))
        {
            LoadOptions simple = cluster.Anonymous with
            {
                Token = await cluster.AddUserAsync(ServiceAccount.User, stop),
                Clients = typed.GetValue(Clients),
                KeySpace = KeySpace,
                Ramp = Turns.ShortRamp,
                Duration = TimeSpan.FromSeconds(typed.GetValue(Seconds)),
            };
            cluster.Run(simple.ForPreload(), stop);
            Console.WriteLine($"""
                CPU of three members per call: medians of {typed.GetValue(Rounds)} rounds, with quartiles. The external token has {external.Length} bytes.

                | Workload | Simple, µs | External in `token` / simple | External in `authorization` / simple |
                |---|---:|---:|---:|
                """);
            // Reads come first, because puts leave background work.
            foreach (WorkloadKind workload in (WorkloadKind[])[WorkloadKind.Range, WorkloadKind.SdkPut])
                Console.WriteLine(MeasureRow(cluster, simple with { Workload = workload }, external, typed, stop));
        }

        // Delete the folder only on success: otherwise the logs help to find the cause.
        Directory.Delete(folder, recursive: true);
        return 0;
    }

    private static string MeasureRow(SecuredCluster cluster, LoadOptions simple, string external, ParseResult typed, CancellationToken stop)
    {
        LoadOptions[] loads = [simple, simple with { Token = external }, simple with { Token = external, TokenHeader = "authorization" }];
        foreach (LoadOptions load in loads)
            cluster.Run(load with { Duration = TimeSpan.FromSeconds(typed.GetValue(WarmUp) / loads.Length), MayStall = true }, stop);

        int rounds = typed.GetValue(Rounds);
        double[][] cpu = [.. loads.Select(_ => new double[rounds])];
        Turns.Take(rounds, [.. loads.Select(TurnOf)]);
        return FormattableString.Invariant(
            $"| {Values.NameOf(simple.Workload)} | {Medians.Of(cpu[0], time => time):0.0} | {Ratio(cpu[1], cpu[0])} | {Ratio(cpu[2], cpu[0])} |");

        Action<int> TurnOf(LoadOptions options, int column) => round => cpu[column][round] = cluster.Run(options.ForTurn(round), stop);
    }
}
