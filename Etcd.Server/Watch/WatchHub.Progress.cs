namespace Etcd.Server.Watch;

/// <content>
/// Progress notifications. They carry the hub's own revision, go only to synced watchers, and pass through the queue that holds
/// the events: so progress never overtakes events still to come (etcd issue 15220) and never names a future revision (20221).
/// </content>
internal sealed partial class WatchHub
{
    private readonly SortedSet<WatchStream> _progressTimers = new(Comparer<WatchStream>.Create(CompareByDueTime));

    private void ReportProgress(WatchStream stream)
    {
        bool everyWatchIsThere = stream.Watchers.Count > 0 && stream.Watchers.Values.All(IsThere);
        if (!everyWatchIsThere
            || !stream.TryOffer(new WatchBatch(NoWatchId, _revision) { RespondsToRequest = true }))
        {
            stream.SkipResponse();
        }
    }

    // As in etcd, a watch from the next revision holds up reports. But a stream that ends with its token needs one to resume its idle watches.
    private bool IsThere(Watcher watcher) => watcher.State == WatcherState.Synced
        && (_revision >= watcher.StartRevision || (_revision + 1 == watcher.StartRevision && watcher.Stream.Access?.User.External is not null));

    private void StartProgressTimer(WatchStream stream)
    {
        stream.ProgressWatchers++;
        if (stream.ProgressDueAt is null)
            ScheduleNextBeat(stream, _time.GetTimestamp());
    }

    private void StopProgressTimer(WatchStream stream)
    {
        if (stream.ProgressDueAt is not null)
        {
            _progressTimers.Remove(stream);
            stream.ProgressDueAt = null;
        }
    }

    /// <summary>Intervals count from the stream's opening, as in etcd; missed notifications are skipped.</summary>
    private void ScheduleNextBeat(WatchStream stream, long now)
    {
        long beats = ((now - stream.OpenedAt) / stream.ProgressPeriod) + 1;
        stream.ProgressDueAt = stream.OpenedAt + (beats * stream.ProgressPeriod);
        _progressTimers.Add(stream);
    }

    private TimeSpan RunProgressTimers()
    {
        while (_progressTimers.Min is { } stream)
        {
            long now = _time.GetTimestamp();
            long due = stream.ProgressDueAt!.Value;
            if (due > now)
                return _time.GetElapsedTime(now, due);

            StopProgressTimer(stream);
            if (stream.ProgressWatchers > 0)
            {
                NotifyProgress(stream);
                ScheduleNextBeat(stream, now);
            }
        }

        return Timeout.InfiniteTimeSpan;
    }

    private static int CompareByDueTime(WatchStream? a, WatchStream? b)
    {
        int byTime = a!.ProgressDueAt!.Value.CompareTo(b!.ProgressDueAt!.Value);
        return byTime != 0 ? byTime : a.Ordinal.CompareTo(b.Ordinal);
    }

    private void NotifyProgress(WatchStream stream)
    {
        foreach (Watcher watcher in stream.Watchers.Values)
        {
            if (!watcher.ProgressNotify)
                continue;

            if (watcher.ProgressDue && IsThere(watcher))
                stream.TryOffer(new WatchBatch(watcher.Id, _revision));

            watcher.ProgressDue = true;
        }
    }

    /// <summary>The interval plus up to 10% jitter, so that streams opened together are not all notified at once.</summary>
    private long NextProgressPeriod()
    {
        TimeSpan interval = _options.ProgressInterval < WatchHubOptions.ProgressIntervalMin
            ? WatchHubOptions.ProgressIntervalMin
            : _options.ProgressInterval;
        double jitter;
        lock (_random)
            jitter = _random.NextDouble();

        return (long)(interval.TotalSeconds * (1 + (jitter / 10)) * _time.TimestampFrequency);
    }
}
