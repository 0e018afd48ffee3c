using Etcd.Server.Primitives;

namespace Etcd.Server.Watch;

/// <summary>
/// Finds watchers by key: a hash table for single keys, an interval tree for ranges. The cost of an event depends on the
/// ranges that match, not on the number of watchers. A watcher is in at most one index. Guarded by the hub's lock.
/// </summary>
internal sealed class WatcherIndex(int seed)
{
    private readonly Dictionary<byte[], WatchedRange> _singles = new(KeyBytesComparer.Instance);
    private readonly IntervalTree _ranges = new();
    private readonly Random _priorities = new(seed);

    public int Count { get; private set; }

    public void Add(Watcher watcher)
    {
        Invariant.Check(watcher.WatchedRange is null, "a watcher is in one index at a time");
        WatchedRange watchedRange = Find(watcher) ?? Create(watcher);
        watcher.WatchedRange = watchedRange;
        watchedRange.Add(watcher);
        Count++;
    }

    public void Remove(Watcher watcher)
    {
        WatchedRange watchedRange = watcher.WatchedRange!;
        watchedRange.Remove(watcher);
        watcher.WatchedRange = null;
        Count--;
        if (watchedRange.Groups.Count == 0)
            Forget(watchedRange);
    }

    /// <summary>Appends the watched keys and ranges that contain <paramref name="key"/>.</summary>
    public void Match(ReadOnlySpan<byte> key, List<WatchedRange> into)
    {
        if (_singles.Count > 0
            && _singles.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out WatchedRange? single))
        {
            into.Add(single);
        }

        _ranges.Stab(key, into);
    }

    private WatchedRange? Find(Watcher watcher) => watcher.End.IsSingleKey
        ? _singles.GetValueOrDefault(watcher.Key)
        : _ranges.Find(watcher.Key, watcher.End);

    private WatchedRange Create(Watcher watcher)
    {
        var watchedRange = new WatchedRange(watcher.Key, watcher.End, _priorities.Next());
        if (watcher.End.IsSingleKey)
        {
            _singles.Add(watcher.Key, watchedRange);
        }
        else
        {
            _ranges.Insert(watchedRange);
        }

        return watchedRange;
    }

    private void Forget(WatchedRange watchedRange)
    {
        if (watchedRange.End.IsSingleKey)
        {
            _singles.Remove(watchedRange.Key);
        }
        else
        {
            _ranges.Remove(watchedRange);
        }
    }
}
