using System.Diagnostics;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;

namespace Etcd.Bench.Light;

/// <summary>
/// Measures starts and memory of a single member, then a cluster at rest and with few puts. The sides take short turns, because what a wake-up costs on
/// a shared machine changes from minute to minute.
/// </summary>
internal sealed class LightRun(LightOptions options, IReadOnlyList<Side> sides, string folder, CancellationToken stop)
{
    /// <summary>The puts, and then the reads, before memory is measured: the same for all sides, so that they hold the same revisions.</summary>
    public const int CallsForMemory = 500_000;

    /// <summary>The loads, in puts per second; at 0 the cluster is idle.</summary>
    public static readonly IReadOnlyList<int> PutsPerSecond = [0, 50, 500];

    public static readonly TimeSpan Rest = TimeSpan.FromSeconds(30);

    private const int Members = 3;
    private const int Clients = 10;
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(5);

    public IReadOnlyList<LightFigures> Run()
    {
        Console.WriteLine("starts ...");
        List<(double Wall, double Cpu)>[] starts = InTurns(sides, options.Starts, (side, _) => MeasureStart(side));
        Console.WriteLine("memory ...");
        MemberMemory[] memory = [.. sides.Select(MeasureMemory)];
        List<long>[] clusterBytes = InTurns(sides, turns: 3, (side, _) => MeasureClusterMemory(side));
        Console.WriteLine("clusters ...");
        Dictionary<int, List<double>[]> percents = MeasureClusters();
        return [.. sides.Select((side, i) => new LightFigures(
            side.Name,
            Medians.Of(starts[i], start => start.Wall),
            Medians.Of(starts[i], start => start.Cpu),
            memory[i],
            Medians.Of(clusterBytes[i], bytes => bytes),
            percents.ToDictionary(load => load.Key, load => load.Value[i].Average())))];
    }

    private static List<TFigure>[] InTurns<T, TFigure>(IReadOnlyList<T> subjects, int turns, Func<T, int, TFigure> measure)
    {
        List<TFigure>[] found = [.. subjects.Select(_ => new List<TFigure>())];
        Turns.Take(turns, [.. subjects.Select<T, Action<int>>((subject, i) => turn => found[i].Add(measure(subject, turn)))]);
        return found;
    }

    private static LoadOptions LoadOf(RunningServer server) => new() { Host = "127.0.0.1", Ports = server.Ports(LoadTarget.All) };

    private (double Wall, double Cpu) MeasureStart(Side side)
    {
        long begun = Stopwatch.GetTimestamp();
        using var server = RunningServer.StartHealthy(side, 1, folder, $"{side.Name}-start", stop);
        return (Stopwatch.GetElapsedTime(begun).TotalMilliseconds, ProcessFacts.CpuTime(server.ProcessIds[0]).TotalMilliseconds);
    }

    private MemberMemory MeasureMemory(Side side)
    {
        using var server = RunningServer.StartHealthy(side, 1, folder, $"{side.Name}-memory", stop);
        int process = server.ProcessIds[0];
        Sleep(Settling);
        (long empty, long files) = (ProcessFacts.ResidentBytes(process), ProcessFacts.ResidentFileBytes(process));
        LoadOptions puts = LoadOf(server).ForPreload() with { CallsMax = CallsForMemory };
        Run(server, puts);
        Run(server, puts with { Workload = WorkloadKind.Range, KeyOrder = KeyOrder.Random });
        long loaded = ProcessFacts.ResidentBytes(process);
        Sleep(Rest);
        return new MemberMemory(empty, files, loaded, ProcessFacts.ResidentBytes(process));
    }

    private long MeasureClusterMemory(Side side)
    {
        using var server = RunningServer.StartHealthy(side, Members, folder, $"{side.Name}-cluster-memory", stop);
        Run(server, LoadOf(server).ForPreload() with { Clients = 1000, Connections = 100, CallsMax = 100_000 });
        return server.ProcessIds.Sum(ProcessFacts.ResidentBytes);
    }

    private Dictionary<int, List<double>[]> MeasureClusters()
    {
        var clusters = new List<RunningServer>();
        try
        {
            foreach (Side side in sides)
            {
                clusters.Add(RunningServer.StartHealthy(side, Members, folder, $"{side.Name}-cluster", stop));
                // .NET compiles what runs often, so puts come first and the rest is measured as it stays.
                _ = Percent(clusters[^1], PutsPerSecond[^1], options.WarmUp, turn: 0);
            }

            Sleep(Settling);
            return PutsPerSecond.ToDictionary(rate => rate, rate => InTurns(clusters, options.TurnCount, (cluster, turn) => Percent(cluster, rate, options.TurnLength, turn)));
        }
        finally
        {
            RunningServer.DisposeAll(clusters);
        }
    }

    private double Percent(RunningServer cluster, int rate, TimeSpan duration, int turn)
    {
        if (rate == 0)
            return 100 * IdleLoad.Cores(cluster.ProcessIds, duration, stop);

        LoadResult result = Run(cluster, LoadOf(cluster).ForTurn(turn) with { Clients = Clients, Rate = rate, Duration = duration, Ramp = Turns.ShortRamp, MayStall = true });
        return 100 * result.ServerCpu.GetValueOrDefault() / result.Elapsed;
    }

    private LoadResult Run(RunningServer server, LoadOptions load)
    {
        LoadResult result = LoadGenerator.Run(load, server.ProcessIds, stop);
        return result.Errors.Total == 0 ? result : throw server.Explain(result.Errors.MostFrequent.First().Key);
    }

    private void Sleep(TimeSpan time)
    {
        stop.WaitHandle.WaitOne(time);
        stop.ThrowIfCancellationRequested();
    }
}
