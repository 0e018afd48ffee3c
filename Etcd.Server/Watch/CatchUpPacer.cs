namespace Etcd.Server.Watch;

/// <summary>
/// Flow control for catch-up. A stream gets one window of history at a time, and the next when its client has taken that. Its watchers keep
/// their positions in the catch-up queue meanwhile. Guarded by the hub's lock.
/// </summary>
/// <remarks>
/// Catch-up takes CPU time from writers. So while there are writes, a stream pauses between windows for as long as the last window took.
/// </remarks>
internal sealed class CatchUpPacer(EventFeed feed, WatchBacklog backlog, WatcherRegistry watchers, TimeProvider time, WatchHubOptions options)
{
    // The paused streams, by the timestamp at which they resume.
    private readonly PriorityQueue<WatchStream, long> _paused = new();

    /// <summary>Queues a response from history.</summary>
    /// <returns>False if the stream's window or queue is full. The stream is served again once its client has drained it.</returns>
    public bool TryOffer(WatchStream stream, List<WatchBatch> parts)
    {
        if (!stream.TryOfferHistory(parts, backlog.IsFull ? options.SmallResponseBytes : options.CatchUpWindowBytes))
        {
            stream.IsCatchUpPaused = true;
            return false;
        }

        if (stream.WindowStartedAt is null)
        {
            stream.WindowStartedAt = time.GetTimestamp();
            stream.WindowStartRevision = feed.Revision;
        }

        return true;
    }

    /// <summary>Opens the stream's next window, after a pause if there were writes during the last one.</summary>
    public void OnWindowDrained(WatchStream stream)
    {
        if (!stream.IsCatchUpPaused)
            return;

        long now = time.GetTimestamp();
        TimeSpan pause = feed.History.CurrentRevision > stream.WindowStartRevision && stream.WindowStartedAt is { } began
            ? time.GetElapsedTime(began, now)
            : TimeSpan.Zero;
        stream.WindowStartedAt = null;
        if (pause <= TimeSpan.Zero)
        {
            Resume(stream);
            return;
        }

        pause = pause < options.CatchUpPauseMax ? pause : options.CatchUpPauseMax;
        _paused.Enqueue(stream, now + (long)(pause.TotalSeconds * time.TimestampFrequency));
    }

    /// <summary>Resumes the streams whose pause is over.</summary>
    /// <returns>The time until the next pause ends.</returns>
    public TimeSpan ResumeDue()
    {
        while (_paused.TryPeek(out WatchStream? stream, out long due))
        {
            long now = time.GetTimestamp();
            if (due > now)
            {
                // Round up to whole milliseconds, the granularity of a thread's sleep.
                return TimeSpan.FromMilliseconds(Math.Ceiling(time.GetElapsedTime(now, due).TotalMilliseconds));
            }

            _paused.Dequeue();
            Resume(stream);
        }

        return Timeout.InfiniteTimeSpan;
    }

    private void Resume(WatchStream stream)
    {
        stream.IsCatchUpPaused = false;
        watchers.ResumeCatchUp();
    }
}
