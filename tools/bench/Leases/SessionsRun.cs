using System.Collections.Concurrent;
using System.Diagnostics;
using Etcd.Client;

namespace Etcd.Bench.Leases;

/// <summary>
/// Opens sessions with a key each, client by client, holds them, kills the leader and holds them again. A session counts as lost if its
/// client says so, or if its key is missing at the end. Sessions that cannot be opened in time are left out.
/// </summary>
internal sealed class SessionsRun(LeaseCluster cluster, int count, int clientCount)
{
    private const int Openers = 1000;

    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan HoldTime = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan OpenTimeMax = TimeSpan.FromSeconds(100);

    private readonly ConcurrentDictionary<string, EtcdSession> _sessions = [];

    public static string[] Columns { get; } = ["Clients", "Opened", "In seconds", "Lost", "Lost after the kill too", "Members' CPU, cores"];

    public async Task<FormattableString> MeasureAsync(CancellationToken stop)
    {
        // The probes of a thousand clients would use up this process's CPU time.
        EtcdClient[] clients = [.. Enumerable.Range(0, clientCount).Select(_ => cluster.Connect(sendsProbes: clientCount == 1))];
        try
        {
            var opening = Stopwatch.StartNew();
            var parallel = new ParallelOptions { MaxDegreeOfParallelism = Openers, CancellationToken = stop };
            await Parallel.ForEachAsync(
                Enumerable.Range(0, count).TakeWhile(_ => opening.Elapsed < OpenTimeMax),
                parallel,
                (i, _) => OpenAsync(clients[(long)i * clientCount / count], i, stop));
            opening.Stop();

            TimeSpan cpuBefore = CpuTime();
            await Task.Delay(HoldTime, stop);
            double cores = (CpuTime() - cpuBefore) / HoldTime;
            int lost = _sessions.Values.Count(static session => session.IsLost);

            (await cluster.FindLeaderAsync(stop)).Kill();
            await Task.Delay(HoldTime, stop);
            return $"{clientCount:N0} | {_sessions.Count:N0} | {opening.Elapsed.TotalSeconds:F0} | {lost:N0} | {await CountLostAsync(stop):N0} | {cores:F2}";
        }
        finally
        {
            await Task.WhenAll(clients.Select(static client => client.DisposeAsync().AsTask()));
        }
    }

    private async ValueTask OpenAsync(EtcdClient client, int number, CancellationToken stop)
    {
        try
        {
            string key = LeaseCluster.Prefix + number;
            EtcdSession session = await client.Leases.CreateSessionAsync(TimeToLive, stop);
            await client.Kv.PutAsync(key, "here", new EtcdPutOptions { Lease = session.LeaseId }, stop);
            _sessions[key] = session;
        }
        catch (EtcdException)
        {
            // It shows in the number of opened sessions.
        }
    }

    private async Task<int> CountLostAsync(CancellationToken stop)
    {
        var alive = _sessions.Where(static one => !one.Value.IsLost).Select(static one => one.Key).ToHashSet();
        await using EtcdClient reader = cluster.Connect();
        EtcdRangeResult stored = await reader.Kv.GetRangeAsync(EtcdRange.Prefix(LeaseCluster.Prefix), new EtcdRangeOptions { KeysOnly = true }, stop);
        return _sessions.Count - stored.Items.Count(item => alive.Contains(item.Key.ToString()));
    }

    private TimeSpan CpuTime() => cluster.Server.ProcessIds.Aggregate(TimeSpan.Zero, static (sum, id) =>
    {
        using var member = Process.GetProcessById(id);
        return sum + member.TotalProcessorTime;
    });
}
