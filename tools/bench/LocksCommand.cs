using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Locks;
using Etcd.Bench.Options;
using Etcd.Client;
using Etcd.DistributedLock;
using Medallion.Threading;

namespace Etcd.Bench;

/// <summary>
/// The command <c>locks</c>: acquisitions per second and the longest wait, beside etcd, PostgreSQL and Redis. The target: handoffs of one lock reach
/// 80 % of one client's sequential puts.
/// </summary>
internal static class LocksCommand
{
    private const string PutsTitle = "sequential puts, for comparison";

    // PostgreSQL needs a process for each waiter, and Redis's waiters poll.
    private const int PeerCallersMax = 100;

    private static readonly LockLoad[] Loads =
    [
        new("one caller", 1, false), new("100 callers, a lock each", 100, false),
        new("10 callers, one lock", 10, true), new("100 callers, one lock", 100, true), new("1,000 callers, one lock", 1000, true),
        new("100 sessions, one lock", 100, true, HasOwnSessions: true), new("1,000 sessions, one lock", 1000, true, HasOwnSessions: true),
    ];

    private static readonly Option<string[]> Systems = Values.Names("--systems", "systems to measure", "ours", "etcd", "postgresql", "redis");
    private static readonly Option<int> Clients = Values.Whole("--clients", "number of clients, each with its own connections and session", 4, 1, 100);
    private static readonly Option<int> Passes = Values.Whole("--passes", "number of passes; the report shows the median rate", 3, 1, 99);
    private static readonly Option<double> Seconds = Values.Number("--seconds", "duration of each pass", 3, 0.1);

    public static Command Create()
    {
        var command = new Command("locks", "Compares locks with those of etcd, PostgreSQL and Redis, through the DistributedLock interface.")
        {
            Systems, Clients, Passes, Seconds,
        };
        command.AddServer();
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(ParseResult typed, CancellationToken stop)
    {
        string[] systems = typed.GetValue(Systems)!;
        var columns = new List<Dictionary<string, string>>();
        foreach (string system in systems)
        {
            columns.Add(await (system is "ours" or "etcd" ? MeasureClusterAsync(system, typed, stop) : MeasurePeerAsync(system, typed, stop)).ConfigureAwait(false));
            Console.WriteLine($"{system} done");
        }

        Console.WriteLine($"\n| Per second (longest wait) | {string.Join(" | ", systems)} |\n| --- |{string.Concat(systems.Select(_ => " ---: |"))}");
        foreach (string title in Loads.Select(load => load.Title).Append(PutsTitle))
            Console.WriteLine($"| {title} | {string.Join(" | ", columns.Select(column => column.GetValueOrDefault(title, "not run")))} |");
        return 0;
    }

    private static async Task<Dictionary<string, string>> MeasurePeerAsync(string system, ParseResult typed, CancellationToken stop)
    {
        using var servers = new PeerServers();
        int count = typed.GetValue(Clients);
        IDistributedLockProvider[] clients = await (system == "redis" ? servers.StartRedisAsync(count, stop) : servers.StartPostgresAsync(count, stop)).ConfigureAwait(false);
        return await MeasureAsync(clients, [.. Loads.Where(load => load is { Callers: <= PeerCallersMax, HasOwnSessions: false })], null, typed, stop).ConfigureAwait(false);
    }

    private static async Task<Dictionary<string, string>> MeasureClusterAsync(string system, ParseResult typed, CancellationToken stop)
    {
        Side side = Side.Choose(etcd: system == "etcd", ours: system == "ours", typed.GetValue(ServerOptions.Server)?.FullName, stop).Single();
        using var server = RunningServer.StartHealthy(side, 3, WorkFolder.Create(ServerOptions.WorkFolderOf(typed)), "locks", stop);
        string endpoints = string.Join(',', server.Members.Select(member => $"http://127.0.0.1:{member.Port}"));
        EtcdClient[] clients = [.. Enumerable.Range(0, typed.GetValue(Clients)).Select(_ => new EtcdClient(endpoints))];
        // Sessions are opened on first use, so the loads that share four of them leave the others alone.
        EtcdLocks[] locks = [.. Enumerable.Range(0, Loads.Max(load => load.Callers)).Select(i => new EtcdLocks(clients[i % clients.Length]))];
        try
        {
            return await MeasureAsync([.. locks.Select(own => new EtcdDistributedSynchronizationProvider(own))], Loads, clients[0], typed, stop).ConfigureAwait(false);
        }
        finally
        {
            foreach (IAsyncDisposable open in locks.Concat<IAsyncDisposable>(clients))
                await open.DisposeAsync().ConfigureAwait(false);
        }
    }

    // Each pass runs all loads, so that a machine that gets slower or faster favours none. The first pass warms up.
    private static async Task<Dictionary<string, string>> MeasureAsync(
        IDistributedLockProvider[] clients, LockLoad[] loads, EtcdClient? writer, ParseResult typed, CancellationToken stop)
    {
        var duration = TimeSpan.FromSeconds(typed.GetValue(Seconds));
        var figures = new List<(int Pass, string Title, double Rate, TimeSpan Wait)>();
        for (int pass = 0; pass <= typed.GetValue(Passes); pass++)
        {
            foreach (LockLoad load in loads)
            {
                (double rate, TimeSpan wait) = await load.MeasureAsync(load.HasOwnSessions ? clients : clients[..typed.GetValue(Clients)], duration, stop).ConfigureAwait(false);
                figures.Add((pass, load.Title, rate, wait));
            }

            if (writer is not null)
                figures.Add((pass, PutsTitle, await PutAsync(writer, duration, stop).ConfigureAwait(false), default));
        }

        return figures.Where(figure => figure.Pass > 0).GroupBy(figure => figure.Title).ToDictionary(row => row.Key, row =>
            Medians.Of(row, figure => figure.Rate).ToString("N0", CultureInfo.InvariantCulture)
            + (row.Key == PutsTitle ? "" : string.Create(CultureInfo.InvariantCulture, $" ({row.Max(figure => figure.Wait).TotalMilliseconds:N0} ms)")));
    }

    private static async Task<double> PutAsync(EtcdClient client, TimeSpan duration, CancellationToken stop)
    {
        int count = 0;
        for (var running = Stopwatch.StartNew(); running.Elapsed < duration; count++)
            await client.Kv.PutAsync("bench", "value", cancellationToken: stop).ConfigureAwait(false);
        return count / duration.TotalSeconds;
    }
}
