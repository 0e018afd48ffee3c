using Etcd.Client;

namespace Etcd.Ctl.Utility.Top;

/// <summary>The most recent writes that a watch has reported. Safe for concurrent use.</summary>
/// <param name="clock">Measures their age.</param>
/// <param name="window">Their maximum age.</param>
internal sealed class RecentWrites(TimeProvider clock, TimeSpan window)
{
    // On a busy store, the writes of the last few seconds are enough.
    private const int CountMax = 200_000;

    private readonly Queue<(long At, EtcdKey Key, long Bytes)> _writes = new();
    private readonly long _started = clock.GetTimestamp();
    private readonly Lock _lock = new();

    /// <summary>Reads what the last revisions up to this one have written, as far as they are not compacted.</summary>
    public static async Task<RecentWrites> OfHistoryAsync(IEtcdClient client, EtcdRange range, long revision, long revisions, CancellationToken cancellation)
    {
        var all = new RecentWrites(TimeProvider.System, TimeSpan.MaxValue);
        long from = Math.Max(1, revision - revisions + 1);
        while (true)
        {
            try
            {
                await all.ReadAsync(client, range, from, revision, cancellation);
                return all;
            }
            catch (EtcdCompactedException e) when (e.CompactRevision >= from)
            {
                from = e.CompactRevision.Value + 1;
                all.Clear();
                if (from > revision)
                    return all;
            }
        }
    }

    /// <summary>Notes every write until it is cancelled.</summary>
    public async Task WatchAsync(IEtcdClient client, EtcdRange range, CancellationToken cancellation)
    {
        await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(range, null, cancellation))
            Add(batch);
    }

    /// <summary>Sums them up.</summary>
    /// <returns>The prefixes, and the time in which they were written.</returns>
    public (PrefixTree Prefixes, TimeSpan Time) Sum(byte separator, int lines)
    {
        var tree = new PrefixTree(separator, lines);
        lock (_lock)
        {
            TimeSpan time = clock.GetElapsedTime(_started);
            while (_writes.TryPeek(out (long At, EtcdKey, long) oldest) && clock.GetElapsedTime(oldest.At) > window)
                _writes.Dequeue();
            if (_writes.Count == CountMax)
                time = clock.GetElapsedTime(_writes.Peek().At);
            foreach ((_, EtcdKey key, long bytes) in _writes)
                tree.Add(key, Weight.ByCount(bytes));
            return (tree, time < window ? time : window);
        }
    }

    private async Task ReadAsync(IEtcdClient client, EtcdRange range, long from, long to, CancellationToken cancellation)
    {
        using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var options = new EtcdWatchOptions { StartRevision = from, ReportProgress = true };
        Task asks = AskForProgressAsync(client, done.Token);
        try
        {
            await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(range, options, cancellation))
            {
                if (batch.Revision <= to)
                    Add(batch);
                if (batch.Revision >= to)
                    break;
            }
        }
        finally
        {
            await done.CancelAsync();
            await asks.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // A watch without events reports that it has caught up only on a progress request. A member with events left to send ignores it.
    private static async Task AskForProgressAsync(IEtcdClient client, CancellationToken cancellation)
    {
        while (true)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(20), cancellation);
            await client.Watch.RequestProgressAsync(cancellation);
        }
    }

    private void Add(EtcdWatchBatch batch)
    {
        lock (_lock)
        {
            foreach (EtcdWatchEvent change in batch.Events)
            {
                if (_writes.Count == CountMax)
                    _writes.Dequeue();
                _writes.Enqueue((clock.GetTimestamp(), change.Key, change.Key.Length + change.Value.Length));
            }
        }
    }

    private void Clear()
    {
        lock (_lock)
            _writes.Clear();
    }
}
