namespace Etcd.Server.Watch;

/// <content>
/// A client parses one response per watch, so a burst of writes to many equal watches on one stream is cheaper in few responses. Such a stream
/// is notified a little later, and then merges what it has queued. Only the notification waits: any other response sends everything, in order.
/// </content>
internal sealed partial class WatchHub
{
    private readonly HashSet<WatchGroup> _bursts = [];
    private long _burstsBegan;

    /// <summary>Announces the events that were queued for a group. A burst begins with several revisions in one step, never with a lone one.</summary>
    private void Announce(WatchGroup group, EventRun run)
    {
        bool waits = group.Watchers.Count >= _options.BurstWatchersMin
            && (run.FirstRevision != run.LastRevision || _bursts.Contains(group))
            && group.Stream.MayCoalesce(run);
        if (!waits)
        {
            NotifyLater(group.Stream);
        }
        else if (_bursts.Add(group) && _bursts.Count == 1)
        {
            _burstsBegan = _time.GetTimestamp();
            // This may be a client's thread, while the hub's sleeps without a timeout.
            Signal();
        }
    }

    /// <returns>The time until the waiting streams are due.</returns>
    private TimeSpan EndBursts()
    {
        if (_bursts.Count == 0)
            return Timeout.InfiniteTimeSpan;

        TimeSpan left = _options.BurstDelayMax - _time.GetElapsedTime(_burstsBegan);
        if (left > TimeSpan.Zero)
            return left;

        foreach (WatchGroup group in _bursts)
            NotifyLater(group.Stream);

        _bursts.Clear();
        return Timeout.InfiniteTimeSpan;
    }
}
