using Etcd.Bench.Compare;
using Etcd.Bench.Load;

namespace Etcd.Bench.Failover;

/// <summary>Measures the puts of healthy clusters with one and with many clients. The clusters take <see cref="Turns"/>.</summary>
internal static class PutsBeforeKills
{
    public const int TurnCount = 8;

    public static readonly TimeSpan TurnLength = TimeSpan.FromSeconds(2);

    // The many come first: while few calls arrive, a server of .NET still compiles what many have called.
    private static readonly int[] Clients = [1000, 100, 1];

    /// <summary>Returns the puts of each side, by the number of clients.</summary>
    public static ILookup<Side, (int Clients, LoadResult Puts)> Measure(IReadOnlyList<RunningServer> servers, CancellationToken stop)
    {
        foreach (RunningServer server in servers)
            Put(server, Clients[0], TimeSpan.FromSeconds(RunningServer.WarmUpSeconds * server.Members.Count), turn: 0, stop);

        var turns = new List<(Side Side, int Clients, LoadResult Puts)>();
        foreach (int clients in Clients)
        {
            Action<int> TurnOf(RunningServer server) => turn => turns.Add((server.Side, clients, Put(server, clients, TurnLength, turn, stop)));
            Turns.Take(TurnCount, [.. servers.Select(TurnOf)]);
        }

        return turns
            .GroupBy(turn => (turn.Side, turn.Clients), turn => turn.Puts)
            .ToLookup(row => row.Key.Side, row => (row.Key.Clients, LoadResult.Sum([.. row])));
    }

    private static LoadResult Put(RunningServer server, int clients, TimeSpan duration, int turn, CancellationToken stop)
    {
        var load = new LoadOptions { Host = "127.0.0.1", Ports = server.Ports(LoadTarget.All), Clients = clients, Duration = duration };
        try
        {
            LoadResult result = LoadGenerator.Run(load.ForTurn(turn), server.ProcessIds, stop);
            return result.Errors.Total == 0 ? result : throw server.Explain($"a put failed before any kill: {result.Errors.MostFrequent.First().Key}");
        }
        catch (IOException)
        {
            throw server.Explain($"{server.Side.Name}: a process is gone");
        }
    }
}
