using System.Runtime.InteropServices;
using Etcd.Server.Admission;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Watch;

/// <summary>Serves lagging watchers from history, one slice at a time. Guarded by the hub's lock.</summary>
/// <remarks>
/// Each slice is read for the first watcher in the catch-up queue, and also serves its cohort: the other watchers that need the same
/// revisions. A watcher that still lags goes to the end of the queue. So a watcher that is far behind delays the others by one slice at most,
/// and a thousand watchers that are equally far behind cost one read. <see cref="CatchUpPacer"/> limits how fast each stream is served.
/// </remarks>
internal sealed class CatchUpReader(
    EventFeed feed,
    WatcherRegistry watchers,
    EventMatcher matcher,
    EventDelivery delivery,
    WatchBacklog backlog,
    RefusalRecorder refusalRecorder,
    WatchHubOptions options)
{
    private readonly List<StoreEvent> _slice = [];
    private readonly List<Watcher> _cohort = [];

    /// <summary>Serves lagging watchers with one slice of history.</summary>
    /// <returns>Whether a lagging watcher is left whose stream accepts more.</returns>
    public bool ServeSlice()
    {
        if (watchers.NextToCatchUp() is not { } first)
            return false;

        long from = first.MinRevision;
        if (from > feed.Revision)
        {
            watchers.MoveToSynced(first);
        }
        else
        {
            ReadFor(first, from);
        }

        matcher.EndStep();
        return watchers.NextToCatchUp() is not null;
    }

    private void ReadFor(Watcher first, long from)
    {
        long next = 0;
        try
        {
            if (from >= feed.History.CompactRevision && MatchSlice(from, out next))
            {
                ServeCohort(first, from, next);
                return;
            }
        }
        catch (StoreException)
        {
            _slice.Clear();
            CancelAsCorrupt(first);
            return;
        }

        CancelAsCompacted(first, next);
    }

    /// <summary>Reads a slice of history and matches it with the lagging watchers.</summary>
    /// <returns>False if the slice is compacted.</returns>
    private bool MatchSlice(long from, out long next)
    {
        EventReadStatus status = feed.ReadSlice(from, _slice, out next);
        foreach (ref readonly StoreEvent e in CollectionsMarshal.AsSpan(_slice))
        {
            if (e.Revision.Main < next)
                matcher.Match(e, watchers.Lagging);
        }

        _slice.Clear();
        return status == EventReadStatus.TooLarge ? MatchOversize(from, next) : status == EventReadStatus.Ok;
    }

    /// <summary>Matches a slice whose only revision does not fit into memory, and cancels the watchers that need the most of it.</summary>
    private bool MatchOversize(long from, long next)
    {
        HashSet<WatchedRange> dropped = [];
        bool exists = matcher.MatchOversize(next - 1, watchers.Lagging, dropped);
        List<Watcher> tooLarge = [.. watchers.CatchUpQueue.Where(w => w.MinRevision >= from && w.MinRevision < next && dropped.Contains(w.WatchedRange!))];
        foreach (Watcher watcher in tooLarge)
            CancelAsTooLarge(watcher, next);

        return exists;
    }

    private void ServeCohort(Watcher first, long from, long next)
    {
        Invariant.Check(next > from, "a read of history moves on");
        // Start at the watcher for which the slice was read. Those before it wait for capacity, and must not crowd it out of the cohort.
        for (LinkedListNode<Watcher>? node = first.CatchUpNode; node is not null; node = node.Next)
        {
            Watcher watcher = node.Value;
            if (watcher.MinRevision >= from && watcher.MinRevision < next && !watcher.Stream.IsCatchUpPaused)
            {
                _cohort.Add(watcher);
                if (_cohort.Count == options.CatchUpWatchersMax)
                    break;
            }
        }

        // Serve them in queue order, so that a watcher that finds its stream full this time is first next time.
        foreach (Watcher watcher in _cohort)
        {
            if (WouldLoadTooMuch(watcher))
                continue;

            try
            {
                Serve(watcher, next);
            }
            catch (StoreException)
            {
                CancelAsCorrupt(watcher);
            }
            catch (InsufficientMemoryException)
            {
                CancelAsTooLarge(watcher, next);
            }
        }

        _cohort.Clear();
    }

    /// <summary>Whether serving the watcher would load previous values for which there is no memory.</summary>
    private bool WouldLoadTooMuch(Watcher watcher)
    {
        bool lacksMemory = matcher.IsStepFull || (watcher.WaitsForCapacity && backlog.IsFull);
        return lacksMemory && watcher.Format.WithPrevious && watcher.WatchedRange!.Matched is [var first, ..]
            && (watcher.MinRevision > first.Revision || watcher.WatchedRange.SharedRuns(watcher.Format) is null);
    }

    private void Serve(Watcher watcher, long next)
    {
        WatchedRange watchedRange = watcher.WatchedRange!;
        long resumeRevision = long.MaxValue;
        if (watchedRange.Matched.Count > 0
            && (watcher.Stream.IsCatchUpPaused || !delivery.TryDeliver(watcher, watchedRange, feed.Revision, out resumeRevision)))
        {
            return;
        }

        watcher.MinRevision = Math.Min(next, resumeRevision);
        if (watcher.MinRevision > feed.Revision)
        {
            watchers.MoveToSynced(watcher);
        }
        else
        {
            watchers.Requeue(watcher);
        }
    }

    private void CancelAsCorrupt(Watcher watcher)
    {
        watchers.RemoveLagging(watcher);
        watcher.CancelAsCorrupt();
    }

    /// <summary>Reports a revision that does not fit into memory as compacted. Clients know that response, and read the current state.</summary>
    private void CancelAsTooLarge(Watcher watcher, long next)
    {
        refusalRecorder.Refuse(Refusal.WatchRevision, "/etcdserverpb.Watch/Watch", watcher.Stream.ReservationHolder);
        CancelAsCompacted(watcher, next);
    }

    private void CancelAsCompacted(Watcher watcher, long resumesAt)
    {
        watchers.RemoveLagging(watcher);
        watcher.CancelAsCompacted(Math.Max(resumesAt, feed.History.CompactRevision));
    }
}
