using System.Diagnostics;
using Etcd.Bench.Compare;
using Etcd.Client;

namespace Etcd.Bench.Zones;

/// <summary>Times the sequential calls of a client that knows all members, and is in the zone of one of them.</summary>
internal sealed class ZoneCalls(TimeSpan roundTrip, int rounds, EtcdLoadBalancing balancing)
{
    private const int RoundsAfterSilence = 2;

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(2);

    // Longer than the time for which the SDK trusts the position that a retryable write needs.
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(2.5);

    private static readonly Row[] Rows =
    [
        new("Put", TimeSpan.Zero, PutAsync),
        new("Linearizable get", TimeSpan.Zero, static async (client, _, stop) => await client.Kv.GetAsync("key", null, stop).ConfigureAwait(false)),
        new("Lock and release", TimeSpan.Zero, LockAsync),
        new("Put after 2.5 s of silence", Silence, PutAsync),
        new("Lock and release after 2.5 s", Silence, LockAsync),
    ];

    public static IEnumerable<string> Titles => Rows.Select(static row => row.Title);

    /// <returns>The mean for each of <see cref="Titles"/>, in round trips.</returns>
    public async Task<double[]> MeasureAsync(RunningServer server, BenchMember near, CancellationToken stop)
    {
        DelayProxy[] far = [.. server.Members.Where(member => member != near).Select(member => new DelayProxy(member.Port, roundTrip / 2))];
        try
        {
            string[] endpoints = [.. far.Select(static proxy => proxy.Port).Append(near.Port).Select(static port => $"http://127.0.0.1:{port}")];
            var client = new EtcdClient(new EtcdClientOptions { Endpoints = endpoints, LoadBalancing = balancing });
            await using (client.ConfigureAwait(false))
            {
                var locks = new EtcdLocks(client);
                await using (locks.ConfigureAwait(false))
                {
                    // The client opens its connections and measures the distances.
                    for (var running = Stopwatch.StartNew(); running.Elapsed < WarmUp + (10 * roundTrip);)
                        await PutAsync(client, locks, stop).ConfigureAwait(false);

                    // Whole rounds, so that round-robin uses each member equally often. The first one is not counted.
                    int members = server.Members.Count;
                    var means = new List<double>();
                    foreach (Row row in Rows)
                    {
                        await MeanAsync(row with { Pause = TimeSpan.Zero }, members, client, locks, stop).ConfigureAwait(false);
                        int calls = members * (row.Pause > TimeSpan.Zero ? RoundsAfterSilence : rounds);
                        means.Add(await MeanAsync(row, calls, client, locks, stop).ConfigureAwait(false) / roundTrip);
                    }

                    return [.. means];
                }
            }
        }
        finally
        {
            Array.ForEach(far, static proxy => proxy.Dispose());
        }
    }

    private static async Task<TimeSpan> MeanAsync(Row row, int calls, EtcdClient client, EtcdLocks locks, CancellationToken stop)
    {
        TimeSpan total = TimeSpan.Zero;
        for (int i = 0; i < calls; i++)
        {
            await Task.Delay(row.Pause, stop).ConfigureAwait(false);
            long started = Stopwatch.GetTimestamp();
            await row.Call(client, locks, stop).ConfigureAwait(false);
            total += Stopwatch.GetElapsedTime(started);
        }

        return total / calls;
    }

    private static async Task PutAsync(EtcdClient client, EtcdLocks locks, CancellationToken stop) =>
        await client.Kv.PutAsync("key", "value", null, stop).ConfigureAwait(false);

    private static async Task LockAsync(EtcdClient client, EtcdLocks locks, CancellationToken stop)
    {
        EtcdLock held = await locks.AcquireAsync("lock", stop).ConfigureAwait(false);
        await held.DisposeAsync().ConfigureAwait(false);
    }

    private sealed record Row(string Title, TimeSpan Pause, Func<EtcdClient, EtcdLocks, CancellationToken, Task> Call);
}
