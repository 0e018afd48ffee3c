using System.Runtime.CompilerServices;

namespace Etcd.Client;

/// <summary>A watch as its reader sees it: an optional snapshot, then the substream, and both again after a compaction. For one reader.</summary>
internal sealed class WatchEnumeration(
    EtcdConnection connection, KvClient kv, EtcdKey prefix, EtcdRange range, EtcdWatchOptions options, bool snapshotFirst)
{
    private readonly Lock _gate = new();
    private Substream? _prepared;
    private Substream? _current;
    private bool _stopped;

    /// <summary>Starts the substream and waits until a member accepts it.</summary>
    /// <returns>The first revision that it can report.</returns>
    public async ValueTask<long> StartAsync(CancellationToken cancellation)
    {
        Substream substream = Begin(options.Start);
        _prepared = substream;
        try
        {
            return await substream.Created.WaitAsync(cancellation).ConfigureAwait(false);
        }
        catch
        {
            Stop();
            throw;
        }
    }

    /// <summary>Reads the batches.</summary>
    /// <param name="stopsAtEnd">Whether the watch ends with the enumeration. Each enumeration is then a watch of its own.</param>
    /// <param name="cancellation">Cancels the reader.</param>
    public async IAsyncEnumerable<EtcdWatchBatch> ReadAsync(bool stopsAtEnd, [EnumeratorCancellation] CancellationToken cancellation)
    {
        Substream? substream = null;
        try
        {
            bool list = snapshotFirst;
            WatchStart start = options.Start;
            while (true)
            {
                if (list)
                {
                    await foreach (EtcdWatchBatch batch in SnapshotAsync(cancellation).ConfigureAwait(false))
                    {
                        yield return batch;
                        start = WatchStart.After(batch.Revision, batch.ClusterId);
                    }
                }

                substream = _prepared ?? Begin(start);
                _prepared = null;
                EtcdException? gone;
                // Register once for all reads: a registration per read would cost more than the rest of an event.
                using CancellationTokenRegistration giveUp = cancellation.UnsafeRegister(
                    static (substream, token) => ((Substream)substream!).CancelRead(token), substream);
                while (true)
                {
                    gone = null;
                    EtcdWatchBatch? batch = null;
                    try
                    {
                        batch = await substream.ReadAsync().ConfigureAwait(false);
                    }
                    catch (EtcdException e) when (IsHistoryLost(e) && options.OnCompaction == EtcdCompactionPolicy.ListAgain)
                    {
                        gone = e;
                    }

                    if (batch is null)
                        break;
                    yield return batch;
                }

                if (gone is null)
                    yield break;
                Log(gone, substream.NextRevision);
                list = true;
            }
        }
        finally
        {
            if (stopsAtEnd)
                substream?.Stop();
        }
    }

    /// <summary>Ends the watch; its reader sees the end.</summary>
    public void Stop()
    {
        Substream? last;
        lock (_gate)
        {
            _stopped = true;
            last = _current;
            _current = null;
        }

        last?.Stop();
    }

    private void Log(EtcdException gone, long revision)
    {
        if (gone is EtcdClusterChangedException changed)
            ClientLog.WatchMetAnotherCluster(connection.Log, revision, changed.Message);
        else
            ClientLog.WatchListsAgain(connection.Log, revision, (gone as EtcdCompactedException)?.CompactRevision);
    }

    private Substream Begin(WatchStart start)
    {
        lock (_gate)
        {
            connection.ThrowIfDisposed();
            _current = new Substream(connection, prefix, range, options, start);
            if (_stopped)
                _current.Stop();
            else
                _current.Start();
            return _current;
        }
    }

    /// <summary>Whether a watch ended because the history that it needs is gone. Listing the range again recovers from that.</summary>
    public static bool IsHistoryLost(EtcdException failure) => failure is EtcdCompactedException or EtcdClusterChangedException;

    // If compaction or a replaced cluster interrupts the listing, it starts again, and its first batch is marked as a new start.
    private async IAsyncEnumerable<EtcdWatchBatch> SnapshotAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        bool complete = false;
        while (!complete)
        {
            await using IAsyncEnumerator<EtcdPage> pages = kv.ListPagesAsync(range, options.List, cancellation).GetAsyncEnumerator(cancellation);
            (ulong Cluster, long Revision) at = default;
            bool? more;
            while (!complete && (more = await TryMoveAsync(pages).ConfigureAwait(false)) is not null)
            {
                // Whether a page was the last may only be known when no other follows.
                IReadOnlyList<EtcdKeyValue> items = more.Value ? pages.Current.Items : [];
                complete = !more.Value || pages.Current.IsLast;
                bool starts = at.Revision == 0;
                at = more.Value ? (pages.Current.ClusterId, pages.Current.Revision) : at;
                yield return Snapshot(at, items, starts, complete);
            }
        }
    }

    /// <summary>Whether there is another page; null if the revision was compacted meanwhile.</summary>
    private static async ValueTask<bool?> TryMoveAsync(IAsyncEnumerator<EtcdPage> pages)
    {
        try
        {
            return await pages.MoveNextAsync().ConfigureAwait(false);
        }
        catch (EtcdException e) when (IsHistoryLost(e))
        {
            return null;
        }
    }

    private static EtcdWatchBatch Snapshot((ulong Cluster, long Revision) at, IReadOnlyList<EtcdKeyValue> items, bool starts, bool ends)
    {
        var events = new EtcdWatchEvent[items.Count];
        for (int i = 0; i < events.Length; i++)
            events[i] = new EtcdWatchEvent(EtcdEventType.Put, items[i], null);
        return new EtcdWatchBatch(EtcdWatchBatchKind.Snapshot, at.Revision, events)
        {
            ClusterId = at.Cluster,
            StartsSnapshot = starts,
            EndsSnapshot = ends,
        };
    }
}
