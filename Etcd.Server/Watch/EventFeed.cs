using Etcd.Server.Storage;

namespace Etcd.Server.Watch;

/// <summary>
/// The hub's source of events: new ones from the apply thread, recent ones from the ring, and older ones from the store. It also holds the
/// hub's revision. Members are guarded by the hub's lock unless they name another thread.
/// </summary>
internal sealed class EventFeed
{
    private readonly CommitInbox _inbox;
    private readonly WatchBacklog _backlog;
    private readonly HubSignal _wake;
    private readonly WatchHubOptions _options;

    // Lagging watchers do not set this: catch-up keeps the hub running anyway.
    private bool _wakesOnCommit;

    public EventFeed(IEventHistory history, WatchBacklog backlog, HubSignal wake, WatchHubOptions options)
    {
        History = history;
        _backlog = backlog;
        _wake = wake;
        _options = options;
        Revision = history.CurrentRevision;
        _inbox = new CommitInbox(options.RingEventsMax, options.RingBytesMax);
        Ring = new EventRing(options.RingEventsMax, options.RingBytesMax, Revision + 1);
    }

    /// <summary>The store's history. Any thread.</summary>
    public IEventHistory History { get; }

    public EventRing Ring { get; }

    /// <summary>The last revision that the hub has dispatched. The store may be ahead of it.</summary>
    public long Revision { get; private set; }

    /// <summary>Whether a stream is open. Any thread.</summary>
    public bool HasListeners => _inbox.HasListeners;

    /// <summary>Counts a stream that was opened. Any thread.</summary>
    public void AddListener() => _inbox.Listen(+1);

    /// <summary>Counts a stream that was closed, and frees the ring after the last one.</summary>
    public void RemoveListener()
    {
        _inbox.Listen(-1);
        if (!_inbox.HasListeners)
            Ring.Reset(Revision + 1);
    }

    /// <summary>Passes committed events to the hub. Called on the apply thread; never blocks.</summary>
    public void Publish(ReadOnlySpan<StoreEvent> events, long revision)
    {
        bool shouldWake = _inbox.Add(events, revision);
        if (_inbox.HasListeners && (shouldWake || Volatile.Read(ref _wakesOnCommit)))
            _wake.Set();
    }

    /// <summary>Tells the hub that the store has reached its current revision without events. Called on the apply thread.</summary>
    public void PublishGap()
    {
        _inbox.Replaced(History.CurrentRevision);
        _wake.Set();
    }

    /// <summary>Sets whether every commit must wake the hub.</summary>
    /// <returns>Whether events were committed before this took effect, so that the hub must run again.</returns>
    public bool SetWakeOnCommit(bool wakes)
    {
        bool before = Interlocked.Exchange(ref _wakesOnCommit, wakes);
        return wakes && !before && _inbox.HasPending;
    }

    /// <summary>Takes the events committed since the last call; null if there are none. <see cref="Advance"/> must follow.</summary>
    public CommittedBatch? Take() => _inbox.Take();

    /// <summary>Advances the hub's revision to the end of a dispatched batch, and recycles the batch.</summary>
    public void Advance(CommittedBatch batch)
    {
        Revision = batch.Revision;
        _inbox.Return(batch);
    }

    /// <summary>Reads a slice of history from the ring if it holds the slice, and otherwise from the store.</summary>
    /// <param name="from">The first revision to read.</param>
    /// <param name="into">Receives the events. The caller must ignore those from <paramref name="next"/> on.</param>
    /// <param name="next">The first revision after the slice.</param>
    public EventReadStatus ReadSlice(long from, List<StoreEvent> into, out long next)
    {
        EventReadStatus status = EventReadStatus.Ok;
        if (from >= Ring.FirstRevision)
        {
            next = Ring.Read(from, Revision + 1, _options.CatchUpEventsMax, _options.CatchUpBytesMax, into);
        }
        else
        {
            status = History.ReadEvents(from, _options.CatchUpEventsMax, into, out next, _options.CatchUpBytesMax, _backlog.RevisionBytesMax);
        }

        // The store may be ahead of the hub. Reading past the hub's revision would report progress before events that are still to come.
        next = Math.Min(next, Revision + 1);
        return status;
    }
}
