namespace Etcd.Server.Watch;

/// <summary>
/// Briefly delays the notification of a stream that has many equal watches during a burst of writes, so that the stream can merge what it has
/// queued. A client parses one response per watch, so fewer, larger responses are cheaper. Guarded by the hub's lock.
/// </summary>
/// <remarks>Only the notification is delayed. Any other response on the stream sends everything that is queued, in order.</remarks>
internal sealed class BurstCoalescer(StreamNotifier notifier, HubSignal wake, TimeProvider time, WatchHubOptions options)
{
    private readonly HashSet<WatchGroup> _delayed = [];
    private long _delayedSince;

    /// <summary>
    /// Notifies a group's stream of queued events, in this step or after the delay. Only a run of several revisions starts a burst, so a
    /// single write is never delayed.
    /// </summary>
    public void Notify(WatchGroup group, EventRun run)
    {
        bool isBurst = group.Watchers.Count >= options.BurstWatchersMin
            && (run.FirstRevision != run.LastRevision || _delayed.Contains(group))
            && group.Stream.MayCoalesce(run);
        if (!isBurst)
        {
            notifier.NotifyLater(group.Stream);
        }
        else if (_delayed.Add(group) && _delayed.Count == 1)
        {
            _delayedSince = time.GetTimestamp();
            // This may be a client's thread, while the hub's thread sleeps without a timeout.
            wake.Set();
        }
    }

    /// <summary>Notifies the delayed streams if the delay is over.</summary>
    /// <returns>The time until they are due.</returns>
    public TimeSpan ReleaseDue()
    {
        if (_delayed.Count == 0)
            return Timeout.InfiniteTimeSpan;

        TimeSpan left = options.BurstDelayMax - time.GetElapsedTime(_delayedSince);
        if (left > TimeSpan.Zero)
            return left;

        foreach (WatchGroup group in _delayed)
            notifier.NotifyLater(group.Stream);

        _delayed.Clear();
        return Timeout.InfiniteTimeSpan;
    }
}
