using System.Globalization;
using Etcd.Bench.Load;

namespace Etcd.Bench.Compare;

/// <summary>
/// Runs pass by pass, each with fresh servers: start, put every key, warm up, run all cells, stop. Within a cell the sides take turns, because the speed
/// of a shared machine changes from minute to minute.
/// </summary>
/// <param name="options">What is measured.</param>
/// <param name="sides">The servers.</param>
internal sealed class Comparison(CompareOptions options, IReadOnlyList<Side> sides)
{
    private const int WarmUpClients = 100;
    private const int MaximumClients = 1000;
    private static readonly TimeSpan WarmUpSlice = TimeSpan.FromSeconds(1);

    public FixedRates Rates { get; } = new();

    // The clock goes on during a pause. With the usual timeouts, members would take it for silence and reconnect in their next turn.
    private string[] Flags => options.PausesWaitingSide ? [RunningServer.LargeQuota, "--raft-read-timeout=1h", "--raft-write-timeout=1h"] : [RunningServer.LargeQuota];

    public void Run(CancellationToken cancellationToken)
    {
        for (int pass = 1; pass <= options.Passes; pass++)
            RunPass(pass, cancellationToken);
    }

    private void RunPass(int pass, CancellationToken cancellationToken)
    {
        var servers = new List<RunningServer>();
        try
        {
            foreach (Side side in sides)
            {
                var server = RunningServer.StartHealthy(side, options.Members, options.WorkFolder, $"{side.Name}-{pass}", cancellationToken, flags: Flags);
                servers.Add(server);
                Console.WriteLine($"pass {pass}, {side.Name} (processes {string.Join(", ", server.ProcessIds)})");
                TakeTurn(server, () => WarmUp(server.Ports(options.Target), cancellationToken));
            }

            foreach (Cell cell in options.Cells)
                RunCell(servers, cell, pass, cancellationToken);
        }
        finally
        {
            RunningServer.DisposeAll(servers);
        }
    }

    // Make all kinds of calls in turn, so that the just-in-time compiler optimizes all of them.
    private void WarmUp(IReadOnlyList<int> ports, CancellationToken cancellationToken)
    {
        LoadOptions load = options.Load with { Ports = ports };
        RequireNoErrors(LoadGenerator.Run(load.ForPreload(), [], cancellationToken));
        load = load with { Clients = WarmUpClients, Ramp = TimeSpan.Zero, Duration = WarmUpSlice };
        WorkloadKind[] kinds = [.. options.Cells.Select(cell => cell.Workload).Distinct()];
        for (int slice = 0; slice * WarmUpSlice < options.WarmUp; slice++)
            RequireNoErrors(LoadGenerator.Run(load with { Workload = kinds[slice % kinds.Length] }, [], cancellationToken));
    }

    private void RunCell(List<RunningServer> servers, Cell cell, int pass, CancellationToken cancellationToken)
    {
        Console.WriteLine($"  {cell.Name}");
        int turns = cell.Turns(options.Load.Duration);
        LoadOptions load = options.Load with { Workload = cell.Workload, Clients = cell.Clients, Duration = options.Load.Duration / turns };
        if (cell.FixedLoad)
            TakeTurn(servers[0], () => load = load with { Rate = FixedRate(servers[0], cell, pass, cancellationToken) });

        var found = new Dictionary<Side, List<LoadResult>>();
        int allTurns = turns * cell.Rounds * options.Rounds;
        List<Action<int>> measured = [];
        foreach (RunningServer server in servers)
            measured.Add(_ => TakeTurn(server, () => Measure(server.Side, server.Ports(options.Target), server.ProcessIds)));
        Turns.Take(allTurns, measured, pass);

        void Measure(Side side, IReadOnlyList<int> ports, IReadOnlyList<int> processIds)
        {
            found.TryAdd(side, []);
            List<LoadResult> results = found[side];
            results.Add(LoadGenerator.Run(load.ForTurn(results.Count) with { Ports = ports }, processIds, cancellationToken));
            if (results.Count == allTurns)
                Record(side, processIds, cell, LoadResult.Sum(results));
        }
    }

    private double FixedRate(RunningServer server, Cell cell, int pass, CancellationToken cancellationToken)
    {
        LoadOptions full = options.Load with { Ports = server.Ports(options.Target), Workload = cell.Workload, Clients = MaximumClients };
        double rate = Rates.Choose(cell, pass, server.Side, () => LoadGenerator.Run(full, [], cancellationToken).CallsPerSecond);
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"    offered: {rate:0}/s"));
        return rate;
    }

    /// <summary>Runs a step that calls the server. Adds the end of the server's log to a failure.</summary>
    private void TakeTurn(RunningServer server, Action step)
    {
        try
        {
            if (options.PausesWaitingSide)
                server.RunOnlyFor(step);
            else
                step();
        }
        catch (LoadFailedException exception)
        {
            throw server.Explain($"{server.Side.Name}: {exception.Message}");
        }
        catch (IOException)
        {
            throw server.Explain($"{server.Side.Name}: the process is gone");
        }
    }

    private static void RequireNoErrors(LoadResult result)
    {
        if (result.Errors.Total > 0)
            throw new LoadFailedException($"warm-up: {result.Errors.Total} errors, such as: {result.Errors.MostFrequent.First().Key}");
    }

    private static void Record(Side side, IReadOnlyList<int> processIds, Cell cell, LoadResult result)
    {
        var m = Measurement.From(result, processIds.Sum(ProcessFacts.ResidentBytes));
        side.Add(cell, m);
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"    {side.Name,-8}{m.CallsPerSecond,9:0}/s  p50 {m.P50Milliseconds,8:0.000} ms  p99 {m.P99Milliseconds,8:0.000} ms  server {m.ServerMicrosecondsPerCall,6:0.0} us  generator {m.GeneratorMicrosecondsPerCall,5:0.0} us  RSS {m.ResidentMebibytes,5:0} MiB  others {m.OtherCpuPercent,3:0}%"));
        foreach ((string error, long count) in result.Errors.MostFrequent)
            Console.WriteLine($"      {count} errors: {error}");
    }
}
