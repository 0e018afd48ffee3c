using Etcd.Server.Admission;

namespace Etcd.Server.Watch;

/// <summary>
/// Enforces the limit of the <see cref="WatchBacklog"/>. While the backlog is full, new events reach their watchers through catch-up, where
/// large responses queue for capacity. Streams whose clients do not read would hold that capacity forever, so they are evicted.
/// Guarded by the hub's lock.
/// </summary>
internal sealed class BacklogThrottle(WatchBacklog backlog, WatcherRegistry watchers, AdmissionControl admission, WatchHubOptions options)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(5);

    private readonly Queue<Watcher> _waiting = new();

    /// <summary>Whether new events may be queued directly, without overfilling the backlog or overtaking waiting watchers.</summary>
    public bool AllowsDispatch => !backlog.IsFull && _waiting.Count == 0;

    /// <summary>The time until <see cref="AdmitNext"/> must run again.</summary>
    public TimeSpan UntilNextCheck => (backlog.IsFull, _waiting.Count) switch
    {
        (true, > 0) => CheckInterval,
        (false, > 0) => TimeSpan.Zero,
        _ => Timeout.InfiniteTimeSpan,
    };

    /// <summary>Whether the backlog can take these events. If not, the watcher waits, and no history is read for it meanwhile.</summary>
    public bool AdmitOrEnqueue(Watcher watcher, EventRun run)
    {
        bool fits = !backlog.IsFull || run.IsHeld || run.EncodedSize <= options.SmallResponseBytes;
        if (!fits && !watcher.WaitsForCapacity)
            _waiting.Enqueue(watcher);

        watcher.WaitsForCapacity = !fits;
        return fits;
    }

    /// <summary>Evicts stalled streams while watchers wait for capacity, and lets the first of these watchers continue if there is some.</summary>
    public void AdmitNext()
    {
        while (backlog.IsFull && _waiting.Count > 0 && admission.EvictForSharedBytes())
        {
        }

        // Skip the watchers that were served along with others, or have ended.
        while (_waiting.TryPeek(out Watcher? gone) && !gone.WaitsForCapacity)
            _waiting.Dequeue();

        // Admit only one watcher per slice, because history that does not fit has to be read again.
        if (!backlog.IsFull && _waiting.TryDequeue(out Watcher? next))
        {
            next.WaitsForCapacity = false;
            watchers.ResumeCatchUp();
        }
    }
}
