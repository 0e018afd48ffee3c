namespace Etcd.Server.Watch;

/// <summary>
/// Keeps each watcher in the collections of its <see cref="WatcherState"/>: synced watchers in one index, lagging watchers in another
/// index and in the catch-up queue, and blocked watchers on their stream. Guarded by the hub's lock.
/// </summary>
internal sealed class WatcherRegistry(int seed)
{
    private int _blockedCount;

    // False once a scan of the catch-up queue has found nobody to serve, so that the scan is not repeated in every step.
    private bool _mayCatchUp;

    public WatcherIndex Synced { get; } = new(seed);

    public WatcherIndex Lagging { get; } = new(seed + 1);

    /// <summary>The lagging watchers, in the order in which they are served.</summary>
    public LinkedList<Watcher> CatchUpQueue { get; } = [];

    /// <summary>The number of lagging and blocked watchers.</summary>
    public int SlowCount => Lagging.Count + _blockedCount;

    public void AddSynced(Watcher watcher)
    {
        watcher.State = WatcherState.Synced;
        Synced.Add(watcher);
    }

    public void AddLagging(Watcher watcher)
    {
        _mayCatchUp = true;
        watcher.State = WatcherState.Lagging;
        watcher.CatchUpNode = CatchUpQueue.AddLast(watcher);
        Lagging.Add(watcher);
    }

    public void RemoveLagging(Watcher watcher)
    {
        CatchUpQueue.Remove(watcher.CatchUpNode!);
        watcher.CatchUpNode = null;
        watcher.WaitsForCapacity = false;
        Lagging.Remove(watcher);
    }

    /// <summary>Turns a lagging watcher into a synced one.</summary>
    public void MoveToSynced(Watcher watcher)
    {
        RemoveLagging(watcher);
        AddSynced(watcher);
    }

    /// <summary>Turns a synced watcher into a lagging one, which continues at <paramref name="revision"/> unless it starts later.</summary>
    public void MoveToLagging(Watcher watcher, long revision)
    {
        Synced.Remove(watcher);
        watcher.MinRevision = Math.Max(watcher.MinRevision, revision);
        AddLagging(watcher);
    }

    /// <summary>Blocks a synced watcher whose stream is full.</summary>
    public void Block(Watcher watcher)
    {
        Synced.Remove(watcher);
        watcher.State = WatcherState.Blocked;
        watcher.Stream.Blocked.Add(watcher);
        _blockedCount++;
    }

    /// <summary>Lets the blocked watchers of a stream catch up, now that its queue has capacity again.</summary>
    public void Unblock(WatchStream stream)
    {
        foreach (Watcher watcher in stream.Blocked)
        {
            if (watcher.State == WatcherState.Blocked)
            {
                _blockedCount--;
                AddLagging(watcher);
            }
        }

        stream.Blocked.Clear();
    }

    /// <summary>Removes a watcher in any state.</summary>
    public void Remove(Watcher watcher)
    {
        switch (watcher.State)
        {
            case WatcherState.Synced:
                Synced.Remove(watcher);
                break;
            case WatcherState.Lagging:
                RemoveLagging(watcher);
                break;
            case WatcherState.Blocked:
                _blockedCount--;
                break;
        }
    }

    /// <summary>Moves a lagging watcher to the end of the catch-up queue.</summary>
    public void Requeue(Watcher watcher)
    {
        CatchUpQueue.Remove(watcher.CatchUpNode!);
        CatchUpQueue.AddLast(watcher.CatchUpNode!);
    }

    /// <summary>Notes that a lagging watcher that had to wait may be served again.</summary>
    public void ResumeCatchUp() => _mayCatchUp = true;

    /// <summary>Returns the first lagging watcher that waits neither for its client nor for the backlog; null if there is none.</summary>
    public Watcher? NextToCatchUp()
    {
        if (!_mayCatchUp)
            return null;

        foreach (Watcher watcher in CatchUpQueue)
        {
            if (!watcher.Stream.IsCatchUpPaused && !watcher.WaitsForCapacity)
                return watcher;
        }

        _mayCatchUp = false;
        return null;
    }
}
