namespace Etcd.Server.Watch;

/// <summary>Sends progress notifications, periodically and on request. Members are guarded by the hub's lock unless they say otherwise.</summary>
/// <remarks>
/// A notification carries the hub's own revision, goes only to synced watchers, and passes through the queue that holds the events.
/// So it never overtakes events that are still to come (etcd issue 15220) and never names a future revision (etcd issue 20221).
/// </remarks>
internal sealed class ProgressNotifier(EventFeed feed, TimeProvider time, WatchHubOptions options)
{
    private readonly SortedSet<WatchStream> _timers = new(Comparer<WatchStream>.Create(CompareByDueTime));
    private readonly Random _random = new(options.Seed);

    /// <summary>The stream whose notification is due first; null if no stream wants one.</summary>
    public WatchStream? FirstDue => _timers.Min;

    /// <summary>
    /// Returns the period for a new stream, in clock ticks: the interval plus up to 10% jitter, so that streams that were opened together
    /// are not notified together. Any thread.
    /// </summary>
    public long NextPeriod()
    {
        TimeSpan interval = options.ProgressInterval < WatchHubOptions.ProgressIntervalMin
            ? WatchHubOptions.ProgressIntervalMin
            : options.ProgressInterval;
        double jitter;
        lock (_random)
            jitter = _random.NextDouble();

        return (long)(interval.TotalSeconds * (1 + (jitter / 10)) * time.TimestampFrequency);
    }

    /// <summary>Responds to a progress request, unless the stream has no watchers or one of them is not up to date.</summary>
    public void RespondToRequest(WatchStream stream)
    {
        bool allUpToDate = stream.Watchers.Count > 0 && stream.Watchers.Values.All(IsUpToDate);
        if (!allUpToDate || !stream.TryOffer(new WatchBatch(WatchHub.NoWatchId, feed.Revision) { RespondsToRequest = true }))
            stream.SkipResponse();
    }

    /// <summary>Counts a watcher that wants periodic notifications, and starts its stream's timer if necessary.</summary>
    public void StartTimer(WatchStream stream)
    {
        stream.ProgressWatchers++;
        if (stream.ProgressDueAt is null)
            ScheduleNext(stream, time.GetTimestamp());
    }

    public void StopTimer(WatchStream stream)
    {
        if (stream.ProgressDueAt is not null)
        {
            _timers.Remove(stream);
            stream.ProgressDueAt = null;
        }
    }

    /// <summary>Sends the periodic notifications that are due.</summary>
    /// <returns>The time until the next one.</returns>
    public TimeSpan NotifyDue()
    {
        while (_timers.Min is { } stream)
        {
            long now = time.GetTimestamp();
            long due = stream.ProgressDueAt!.Value;
            if (due > now)
                return time.GetElapsedTime(now, due);

            StopTimer(stream);
            if (stream.ProgressWatchers > 0)
            {
                NotifyIdleWatchers(stream);
                ScheduleNext(stream, now);
            }
        }

        return Timeout.InfiniteTimeSpan;
    }

    private static int CompareByDueTime(WatchStream? a, WatchStream? b)
    {
        int byTime = a!.ProgressDueAt!.Value.CompareTo(b!.ProgressDueAt!.Value);
        return byTime != 0 ? byTime : a.Ordinal.CompareTo(b.Ordinal);
    }

    // As in etcd, a watch that starts at the next revision suppresses progress. A stream with an external token is exempt: it ends when
    // the token expires, and its client needs a progress revision from which to resume idle watches.
    private bool IsUpToDate(Watcher watcher) => watcher.State == WatcherState.Synced
        && (feed.Revision >= watcher.StartRevision
            || (feed.Revision + 1 == watcher.StartRevision && watcher.Stream.Access?.User.External is not null));

    /// <summary>Periods count from the time when the stream was opened, as in etcd. Missed notifications are skipped.</summary>
    private void ScheduleNext(WatchStream stream, long now)
    {
        long periods = ((now - stream.OpenedAt) / stream.ProgressPeriod) + 1;
        stream.ProgressDueAt = stream.OpenedAt + (periods * stream.ProgressPeriod);
        _timers.Add(stream);
    }

    private void NotifyIdleWatchers(WatchStream stream)
    {
        foreach (Watcher watcher in stream.Watchers.Values)
        {
            if (!watcher.ProgressNotify)
                continue;

            if (watcher.ProgressDue && IsUpToDate(watcher))
                stream.TryOffer(new WatchBatch(watcher.Id, feed.Revision));

            watcher.ProgressDue = true;
        }
    }
}
