using Etcd.Server.Admission;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Watch;

/// <summary>
/// Matches the events of one step with the watched keys and ranges, and builds the runs of events that their watchers share. A step is one
/// committed batch or one slice of history, and ends with <see cref="EndStep"/>. Guarded by the hub's lock.
/// </summary>
internal sealed class EventMatcher(IEventHistory history, WatchBacklog backlog, AdmissionControl admission, WatchHubOptions options)
{
    // The matches of the current event.
    private readonly List<WatchedRange> _hits = [];

    // The size of this step's runs that have previous values. The step holds them until it ends, even if they are sent or refused.
    private long _stepBytes;

    /// <summary>The keys and ranges that have matched an event in this step.</summary>
    public List<WatchedRange> Matches { get; } = [];

    /// <summary>Whether this step has loaded so many previous values that it must not load more.</summary>
    public bool IsStepFull => _stepBytes > admission.LimitBytes / 8;

    /// <summary>Adds an event to each key or range of the index that it matches.</summary>
    public void Match(in StoreEvent source, WatcherIndex index)
    {
        index.Match(source.Key.Span, _hits);
        AddToHits(source);
    }

    /// <summary>Matches a revision that does not fit into memory, and drops the ranges that need the most of it until the rest fits.</summary>
    /// <param name="revision">The revision, which is read from the store one event at a time.</param>
    /// <param name="index">The watchers.</param>
    /// <param name="dropped">Receives the dropped ranges.</param>
    /// <returns>False if the revision is compacted.</returns>
    public bool MatchOversize(long revision, WatcherIndex index, HashSet<WatchedRange> dropped)
    {
        Dictionary<WatchedRange, long> held = [];
        Predicate<WatchedRange> isDropped = dropped.Contains;
        long total = 0;
        long bytesMax = backlog.RevisionBytesMax;
        return history.VisitEvents(revision, e =>
        {
            index.Match(e.Key.Span, _hits);
            _hits.RemoveAll(isDropped);
            long bytes = e.KeyValue.Length + StoreEvent.OverheadBytes;
            foreach (WatchedRange watchedRange in _hits)
                held[watchedRange] = held.GetValueOrDefault(watchedRange) + bytes;

            total += _hits.Count * bytes;
            AddToHits(e);
            while (total > bytesMax)
            {
                WatchedRange largest = held.MaxBy(static pair => pair.Value).Key;
                held.Remove(largest, out long freed);
                total -= freed;
                largest.Matched.Clear();
                dropped.Add(largest);
            }
        });
    }

    /// <summary>Returns the runs that a group shares; null if a previous value that it wants is corrupt, or there are too many.</summary>
    public EventRuns? TryRunsFor(in WatchResponseFormat form, WatchedRange watchedRange)
    {
        try
        {
            return SharedRunsFor(form, watchedRange, previousBytesMax: long.MaxValue);
        }
        catch (Exception e) when (e is StoreException or InsufficientMemoryException)
        {
            return null;
        }
    }

    /// <summary>Returns the runs of the matched events that a watcher has not received yet.</summary>
    /// <exception cref="StoreException">A previous value is corrupt.</exception>
    /// <exception cref="InsufficientMemoryException">The previous values do not fit into memory.</exception>
    public EventRuns RunsFor(Watcher watcher, WatchedRange watchedRange)
    {
        // A lagging watcher gets the rest later. Without a limit, each window would load all previous values again.
        long previousBytesMax = watcher.State == WatcherState.Lagging ? options.CatchUpBytesMax : long.MaxValue;
        return watcher.MinRevision > watchedRange.Matched[0].Revision
            ? BuildRuns(watcher.Format, watchedRange, watcher.MinRevision, previousBytesMax)
            : SharedRunsFor(watcher.Format, watchedRange, previousBytesMax);
    }

    public void EndStep()
    {
        foreach (WatchedRange watchedRange in Matches)
            watchedRange.EndStep();

        Matches.Clear();
        _stepBytes = 0;
    }

    private void AddToHits(in StoreEvent source)
    {
        if (_hits.Count == 0)
            return;

        var e = new WatchEvent(source);
        foreach (WatchedRange watchedRange in _hits)
        {
            if (watchedRange.Matched.Count == 0)
                Matches.Add(watchedRange);

            watchedRange.Matched.Add(e);
        }

        _hits.Clear();
    }

    private EventRuns SharedRunsFor(in WatchResponseFormat form, WatchedRange watchedRange, long previousBytesMax)
    {
        EventRuns? shared = watchedRange.SharedRuns(form);
        if (shared is null)
        {
            shared = BuildRuns(form, watchedRange, minRevision: 0, previousBytesMax);
            watchedRange.Share(form, shared);
        }

        return shared;
    }

    private EventRuns BuildRuns(in WatchResponseFormat form, WatchedRange watchedRange, long minRevision, long previousBytesMax)
    {
        var runs = new EventRuns();
        // Count the maximum in advance: if Build throws, it has loaded this much.
        long bytesMax = form.WithPrevious ? backlog.RevisionBytesMax : 0;
        _stepBytes += bytesMax;
        runs.ResumeRevision = EventRun.Build(
            watchedRange.Matched, minRevision, form, history, options.ResponseBytesSoftMax, (previousBytesMax, bytesMax), runs);
        _stepBytes -= bytesMax;
        for (int i = 0; form.WithPrevious && i < runs.Count; i++)
            _stepBytes += runs[i].EncodedSize;

        return runs;
    }
}
