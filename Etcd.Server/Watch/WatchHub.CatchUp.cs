using System.Runtime.InteropServices;
using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Watch;

/// <content>
/// Catch-up. Lagging watchers queue up. Each slice of history is read for the first one and also serves all others that need the
/// same revisions; a watcher that still lags goes to the end of the queue. So a watcher that is far behind delays others by one
/// slice at most, and a thousand watchers that are equally far behind cost one read. A stream gets one share of history at a time,
/// and the next when its client has taken that; its watchers keep their places in the queue. While others write, the stream rests
/// between shares for as long as the last share took, because catch-up takes CPU time from the writers.
/// </content>
internal sealed partial class WatchHub
{
    private readonly List<StoreEvent> _read = [];
    private readonly List<Watcher> _cohort = [];
    private readonly PriorityQueue<WatchStream, long> _resting = new();

    // Whether a lagging watcher may have a stream that accepts more history.
    private bool _mayServe;

    private void Wait(Watcher watcher)
    {
        _mayServe = true;
        watcher.State = WatcherState.Lagging;
        watcher.CatchUpNode = _turns.AddLast(watcher);
        _behind.Add(watcher);
    }

    private void StopWaiting(Watcher watcher)
    {
        _turns.Remove(watcher.CatchUpNode!);
        watcher.CatchUpNode = null;
        watcher.WaitsForCapacity = false;
        _behind.Remove(watcher);
    }

    /// <summary>Serves lagging watchers with one slice of history.</summary>
    /// <returns>Whether a lagging watcher is left whose stream accepts more.</returns>
    private bool CatchUpSlice()
    {
        if (FirstToServe() is not { } first)
            return false;

        long from = first.MinRevision;
        if (from > _revision)
        {
            Synchronize(first);
        }
        else
        {
            ReadFor(first, from);
        }

        EndStep();
        return FirstToServe() is not null;
    }

    private Watcher? FirstToServe()
    {
        if (!_mayServe)
            return null;

        foreach (Watcher watcher in _turns)
        {
            if (!watcher.Stream.IsCatchUpPaused && !watcher.WaitsForCapacity)
                return watcher;
        }

        _mayServe = false;
        return null;
    }

    private void ReadFor(Watcher first, long from)
    {
        long next = 0;
        try
        {
            if (from >= _history.CompactRevision && MatchHistory(from, out next))
            {
                ServeCohort(first, from, next);
                return;
            }
        }
        catch (StoreException)
        {
            _read.Clear();
            StopWaiting(first);
            EndAsDamaged(first);
            return;
        }

        StopWaiting(first);
        EndAsCompacted(first, next);
    }

    /// <summary>Matches a slice of history with the lagging watchers. Reads the ring if it holds the slice, else the store.</summary>
    /// <returns>False if the slice is compacted.</returns>
    private bool MatchHistory(long from, out long next)
    {
        EventReadStatus status = EventReadStatus.Ok;
        if (from >= _ring.FirstRevision)
        {
            next = _ring.Read(from, _revision + 1, _options.CatchUpEventsMax, _options.CatchUpBytesMax, _read);
        }
        else
        {
            status = _history.ReadEvents(from, _options.CatchUpEventsMax, _read, out next, _options.CatchUpBytesMax, Backlog.RevisionBytesMax);
        }

        // The store may be ahead of the hub; going along would send progress ahead of events still to come.
        next = Math.Min(next, _revision + 1);
        foreach (ref readonly StoreEvent e in CollectionsMarshal.AsSpan(_read))
        {
            if (e.Revision.Main < next)
                Match(e, _behind);
        }

        _read.Clear();
        return status == EventReadStatus.TooLarge ? MatchOversize(from, next) : status == EventReadStatus.Ok;
    }

    /// <summary>Matches a slice whose only revision does not fit into memory, and cancels the watchers that need the most of it.</summary>
    private bool MatchOversize(long from, long next)
    {
        Dictionary<Interest, long> held = [];
        HashSet<Interest> dropped = [];
        Predicate<Interest> isDropped = dropped.Contains;
        long total = 0;
        long bytesMax = Backlog.RevisionBytesMax;
        bool exists = _history.VisitEvents(next - 1, e =>
        {
            _behind.Match(e.Key.Span, _hits);
            _hits.RemoveAll(isDropped);
            long bytes = e.KeyValue.Length + StoreEvent.OverheadBytes;
            foreach (Interest interest in _hits)
                held[interest] = held.GetValueOrDefault(interest) + bytes;

            total += _hits.Count * bytes;
            AddToHits(e);
            while (total > bytesMax)
            {
                Interest largest = held.MaxBy(static pair => pair.Value).Key;
                held.Remove(largest, out long freed);
                total -= freed;
                largest.Matched.Clear();
                dropped.Add(largest);
            }
        });

        foreach (Watcher watcher in _turns.Where(w => w.MinRevision >= from && w.MinRevision < next && isDropped(w.Interest!)).ToList())
            EndAsTooLarge(watcher, next);

        return exists;
    }

    private void EndAsTooLarge(Watcher watcher, long next)
    {
        Refuse(Refusal.WatchRevision, watcher.Stream);
        StopWaiting(watcher);
        EndAsCompacted(watcher, next);
    }

    private void ServeCohort(Watcher first, long from, long next)
    {
        Invariant.Check(next > from, "a read of history moves on");
        // Watchers that wait for room may share what is read for another one, but must not crowd it out.
        for (LinkedListNode<Watcher>? turn = first.CatchUpNode; turn is not null; turn = turn.Next)
        {
            Watcher watcher = turn.Value;
            if (watcher.MinRevision >= from && watcher.MinRevision < next && !watcher.Stream.IsCatchUpPaused)
            {
                _cohort.Add(watcher);
                if (_cohort.Count == _options.CatchUpWatchersMax)
                    break;
            }
        }

        // In queue order: a watcher that found its stream full this time is first next time.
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
                StopWaiting(watcher);
                EndAsDamaged(watcher);
            }
            catch (InsufficientMemoryException)
            {
                EndAsTooLarge(watcher, next);
            }
        }

        _cohort.Clear();
    }

    private void Serve(Watcher watcher, long next)
    {
        Interest interest = watcher.Interest!;
        long left = long.MaxValue;
        if (interest.Matched.Count > 0 && (watcher.Stream.IsCatchUpPaused || !Give(watcher, interest, _revision, out left)))
            return;

        watcher.MinRevision = Math.Min(next, left);
        if (watcher.MinRevision > _revision)
        {
            Synchronize(watcher);
        }
        else
        {
            _turns.Remove(watcher.CatchUpNode!);
            _turns.AddLast(watcher.CatchUpNode!);
        }
    }

    private void Synchronize(Watcher watcher)
    {
        StopWaiting(watcher);
        EnterSynced(watcher);
    }

    private void EnterSynced(Watcher watcher)
    {
        watcher.State = WatcherState.Synced;
        _synced.Add(watcher);
    }

    /// <summary>The history that the watcher needs is unreadable: cancel it rather than leave a silent gap.</summary>
    private static void EndAsDamaged(Watcher watcher)
    {
        watcher.State = WatcherState.Compacted;
        watcher.Stream.Respond(new WatchBatch(watcher.Id, revision: 0)
        {
            Canceled = true,
            CancelReason = EtcdErrors.Corrupt.Text,
        });
    }

    /// <summary>Also for a revision that does not fit into memory: clients know this response, and read the current state.</summary>
    private void EndAsCompacted(Watcher watcher, long resumesAt)
    {
        watcher.State = WatcherState.Compacted;
        watcher.Stream.Respond(new WatchBatch(watcher.Id, revision: 0)
        {
            Canceled = true,
            CompactRevision = Math.Max(resumesAt, _history.CompactRevision),
        });
    }

    /// <summary>Queues a response from history.</summary>
    /// <returns>False if the stream has its share or is full; it is served again once the client has taken that.</returns>
    private bool OfferPast(WatchStream stream, List<WatchBatch> parts)
    {
        if (!stream.TryOfferHistory(parts, Backlog.IsFull ? _options.SmallResponseBytes : _options.CatchUpShareBytes))
        {
            stream.IsCatchUpPaused = true;
            return false;
        }

        if (stream.WindowStartedAt is null)
        {
            stream.WindowStartedAt = _time.GetTimestamp();
            stream.WindowStartRevision = _revision;
        }

        return true;
    }

    /// <summary>The client has taken the stream's share: serve the next one, after a rest if there were writes meanwhile.</summary>
    private void EndShare(WatchStream stream)
    {
        if (!stream.IsCatchUpPaused)
            return;

        long now = _time.GetTimestamp();
        TimeSpan rest = _history.CurrentRevision > stream.WindowStartRevision && stream.WindowStartedAt is { } began
            ? _time.GetElapsedTime(began, now)
            : TimeSpan.Zero;
        stream.WindowStartedAt = null;
        if (rest <= TimeSpan.Zero)
        {
            ServeAgain(stream);
            return;
        }

        rest = rest < _options.CatchUpRestMax ? rest : _options.CatchUpRestMax;
        _resting.Enqueue(stream, now + (long)(rest.TotalSeconds * _time.TimestampFrequency));
    }

    private void ServeAgain(WatchStream stream)
    {
        stream.IsCatchUpPaused = false;
        _mayServe = true;
    }

    /// <summary>Resumes the streams whose rest is over.</summary>
    /// <returns>The time until the next rest ends.</returns>
    private TimeSpan EndRests()
    {
        while (_resting.TryPeek(out WatchStream? stream, out long due))
        {
            long now = _time.GetTimestamp();
            if (due > now)
            {
                // Round up to whole milliseconds, the granularity of a thread's sleep.
                return TimeSpan.FromMilliseconds(Math.Ceiling(_time.GetElapsedTime(now, due).TotalMilliseconds));
            }

            _resting.Dequeue();
            ServeAgain(stream);
        }

        return Timeout.InfiniteTimeSpan;
    }
}
