using System.Diagnostics;
using Etcd.Bench.Load;
using Etcd.Client;

namespace Etcd.Bench.Leases;

/// <summary>
/// Writes keys with a TTL as fast as it can, and then one more, whose deletion it watches. Other writers put keys at a steady pace:
/// first until the first key is due, and then until the last one is deleted.
/// </summary>
internal sealed class ExpiryRun(LeaseCluster cluster, int keys)
{
    private const int Fillers = 1000;
    private const int Writers = 10;

    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(35);
    private static readonly TimeSpan WarmUpTimeToLive = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan WriterPause = TimeSpan.FromMilliseconds(10);

    // Checkpoints and garbage collections follow the fill.
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(1);

    public static string[] Columns { get; } = ["Written in seconds", "Last lease is late by seconds", "Puts' p99 before, ms", "During the expiry, ms"];

    public async Task<FormattableString> MeasureAsync(CancellationToken stop)
    {
        await using EtcdClient client = cluster.Connect();
        await using EtcdClient other = cluster.Connect();
        await FillAsync(client, Math.Min(keys, 5000), WarmUpTimeToLive, stop);
        await WriteUntilAsync(other, ExpireOneAsync(client, WarmUpTimeToLive, stop), stop);

        var running = Stopwatch.StartNew();
        await FillAsync(client, keys, TimeToLive, stop);
        TimeSpan filled = running.Elapsed;
        if (filled + (2 * Settling) > TimeToLive)
            throw new LoadFailedException($"{keys} keys took {filled.TotalSeconds:F0} s to write, so some have expired already");

        Task<TimeSpan> late = ExpireOneAsync(client, TimeToLive, stop);
        await Task.Delay(Settling, stop);
        double before = await WriteUntilAsync(other, Task.Delay(TimeToLive - running.Elapsed, stop), stop);
        double during = await WriteUntilAsync(other, late, stop);
        return $"{filled.TotalSeconds:F1} | {(await late).TotalSeconds:F2} | {before:F1} | {during:F1}";
    }

    private static Task FillAsync(EtcdClient client, int count, TimeSpan timeToLive, CancellationToken stop) => Parallel.ForAsync(
        0,
        count,
        new ParallelOptions { MaxDegreeOfParallelism = Fillers, CancellationToken = stop },
        async (i, token) => await client.PutWithTtlAsync($"{LeaseCluster.Prefix}ttl/{i}", "value", timeToLive, null, token));

    /// <returns>How long after its TTL a watch saw the key deleted. The TTL counts from before the grant was sent.</returns>
    private static async Task<TimeSpan> ExpireOneAsync(EtcdClient client, TimeSpan timeToLive, CancellationToken stop)
    {
        const string Key = LeaseCluster.Prefix + "last";
        var running = Stopwatch.StartNew();
        EtcdPutResult put = await client.PutWithTtlAsync(Key, "value", timeToLive, null, stop);
        await client.Watch.WatchAsync(EtcdRange.Single(Key), new EtcdWatchOptions { StartRevision = put.Revision + 1 }, stop)
            .FirstAsync(static batch => batch.Events.Count > 0, stop);
        return running.Elapsed - timeToLive;
    }

    /// <returns>The p99 in milliseconds.</returns>
    private static async Task<double> WriteUntilAsync(EtcdClient client, Task end, CancellationToken stop)
    {
        var latencies = new LatencyHistogram();
        await Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
        {
            while (!end.IsCompleted)
            {
                long began = Stopwatch.GetTimestamp();
                await client.Kv.PutAsync($"{LeaseCluster.Prefix}writer/{writer}", "value", null, stop);
                TimeSpan latency = Stopwatch.GetElapsedTime(began);
                lock (latencies)
                    latencies.Record((long)latency.TotalNanoseconds);
                await Task.Delay(WriterPause, stop);
            }
        }));
        await end;
        return latencies.Percentile(99) / 1e6;
    }
}
