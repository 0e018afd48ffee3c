namespace Etcd.Server.Watch;

/// <summary>
/// A watched key or range, with all watchers of one index that watch exactly that. An event is matched once per range, and the watchers
/// share the result. During a step it collects the matched events and the responses made from them.
/// </summary>
internal sealed class WatchedRange(byte[] key, KeyRangeEnd end, int priority)
{
    // For a few groups, a linear search is faster than a hash table.
    private const int GroupsWithoutTable = 8;

    private readonly EventRuns?[] _runs = new EventRuns?[8];
    private Dictionary<(WatchStream Stream, WatchResponseFormat Form), WatchGroup>? _table;

    public byte[] Key { get; } = key;

    public KeyRangeEnd End { get; } = end;

    /// <summary>The watchers by stream and format; no group is empty.</summary>
    public List<WatchGroup> Groups { get; } = [];

    /// <summary>The events of the current step that match.</summary>
    public List<WatchEvent> Matched { get; } = [];

    // The interval tree's own fields.
    public int Priority { get; } = priority;

    public WatchedRange? Left { get; set; }

    public WatchedRange? Right { get; set; }

    /// <summary>The furthest end in the subtree.</summary>
    public KeyRangeEnd FurthestEnd { get; set; } = end;

    public void Add(Watcher watcher) => GroupFor(watcher.Stream, watcher.Format).Add(watcher);

    /// <summary>
    /// Removes a watcher. The last group, or the last watcher of its group, takes the vacated position, so a backward loop may remove the
    /// current one.
    /// </summary>
    public void Remove(Watcher watcher)
    {
        WatchGroup group = watcher.Group!;
        group.Remove(watcher);
        if (group.Watchers.Count > 0)
            return;

        WatchGroup last = Groups[^1];
        Groups[group.Position] = last;
        last.Position = group.Position;
        Groups.RemoveAt(Groups.Count - 1);
        _table?.Remove((group.Stream, group.Format));
    }

    /// <summary>The responses for watchers with the same format; built once per step.</summary>
    public EventRuns? SharedRuns(in WatchResponseFormat form) => _runs[Slot(form)];

    public void Share(in WatchResponseFormat form, EventRuns runs) => _runs[Slot(form)] = runs;

    public void EndStep()
    {
        foreach (WatchEvent e in Matched)
            e.EndStep();

        Matched.Clear();
        Array.Clear(_runs);
    }

    private static int Slot(in WatchResponseFormat form) => (int)form.Filters | (form.WithPrevious ? 4 : 0);

    private WatchGroup GroupFor(WatchStream stream, in WatchResponseFormat form)
    {
        if (Find(stream, form) is { } known)
            return known;

        var group = new WatchGroup(stream, form) { Position = Groups.Count };
        Groups.Add(group);
        if (_table is not null)
        {
            _table.Add((stream, form), group);
        }
        else if (Groups.Count > GroupsWithoutTable)
        {
            _table = Groups.ToDictionary(g => (g.Stream, g.Format));
        }

        return group;
    }

    private WatchGroup? Find(WatchStream stream, WatchResponseFormat form) => _table is not null
        ? _table.GetValueOrDefault((stream, form))
        : Groups.Find(g => g.Stream == stream && g.Format == form);
}
