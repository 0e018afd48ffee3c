namespace Etcd.Server.Watch;

/// <summary>
/// Watchers of one stream with the same key or range and the same format, whose responses differ only in the watch id.
/// So an event takes one entry in the stream's queue, however many watchers there are. Guarded by the hub's lock.
/// </summary>
internal sealed class WatchGroup(WatchStream stream, WatchResponseFormat form)
{
    private long[]? _ids;

    public WatchStream Stream { get; } = stream;

    public WatchResponseFormat Format { get; } = form;

    public List<Watcher> Watchers { get; } = [];

    /// <summary>Index in <see cref="WatchedRange.Groups"/>.</summary>
    public int Position { get; set; }

    /// <summary>Upper bound of the watchers' MinRevision.</summary>
    public long MinRevisionMax { get; private set; }

    /// <summary>How many watchers want progress notifications.</summary>
    public int ProgressWatchers { get; private set; }

    /// <summary>The watch ids, in the order of the watchers. Never modified once handed out: queues keep a reference.</summary>
    public long[] Ids => _ids ??= [.. Watchers.Select(w => w.Id)];

    public void Add(Watcher watcher)
    {
        watcher.Group = this;
        watcher.GroupPosition = Watchers.Count;
        Watchers.Add(watcher);
        MinRevisionMax = Math.Max(MinRevisionMax, watcher.MinRevision);
        ProgressWatchers += watcher.ProgressNotify ? 1 : 0;
        _ids = null;
    }

    /// <summary>Removes a watcher; the last one takes its place.</summary>
    public void Remove(Watcher watcher)
    {
        Watcher last = Watchers[^1];
        Watchers[watcher.GroupPosition] = last;
        last.GroupPosition = watcher.GroupPosition;
        Watchers.RemoveAt(Watchers.Count - 1);
        watcher.Group = null;
        ProgressWatchers -= watcher.ProgressNotify ? 1 : 0;
        _ids = null;
    }
}

/// <summary>The format in which a watcher wants its events; watchers with the same format can share responses.</summary>
internal readonly record struct WatchResponseFormat(WatchFilters Filters, bool WithPrevious, bool Fragment);
