using Etcd.Server.Admission;

namespace Etcd.Server.Watch;

/// <summary>
/// Tracks the streams and the watchers that belong to each, and releases everything that they hold when they end. Members are guarded by the
/// hub's lock unless they say otherwise.
/// </summary>
internal sealed class StreamRegistry(
    WatcherRegistry watchers, ProgressNotifier progress, EventFeed feed, AdmissionControl admission, WatchMetrics metrics)
{
    private long _lastOrdinal;

    /// <summary>The streams that have at least one watcher.</summary>
    public HashSet<WatchStream> WithWatchers { get; } = [];

    /// <summary>Returns the <see cref="WatchStream.Ordinal"/> for a new stream. Any thread.</summary>
    public long NextOrdinal() => Interlocked.Increment(ref _lastOrdinal);

    /// <summary>Counts a new stream. Any thread.</summary>
    public void Open(WatchStream stream)
    {
        metrics.Opened(stream);
        feed.AddListener();
    }

    public void Close(WatchStream stream)
    {
        foreach (Watcher watcher in stream.Watchers.Values)
            End(watcher);

        stream.HasEnded = true;
        stream.Watchers.Clear();
        stream.Blocked.Clear();
        WithWatchers.Remove(stream);
        progress.StopTimer(stream);
        metrics.Closed(stream);
        feed.RemoveListener();
    }

    public void AddWatcher(Watcher watcher)
    {
        WithWatchers.Add(watcher.Stream);
        watcher.Stream.Watchers.Add(watcher.Id, watcher);
    }

    public void RemoveWatcher(Watcher watcher)
    {
        End(watcher);
        watcher.Stream.Watchers.Remove(watcher.Id);
        if (watcher.Stream.Watchers.Count == 0)
            WithWatchers.Remove(watcher.Stream);
    }

    private void End(Watcher watcher)
    {
        watchers.Remove(watcher);
        if (watcher.Stream.WatcherReservation is { } call)
            admission.RemoveWatcher(call);

        watcher.Stream.Release(watcher.KeyBytes);
        watcher.State = WatcherState.Ended;
        if (watcher.ProgressNotify)
            watcher.Stream.ProgressWatchers--;
    }
}
