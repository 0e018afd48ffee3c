using System.Runtime.InteropServices;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Watch;

/// <content>Dispatches new events to synced watchers, and queues events for any watcher.</content>
internal sealed partial class WatchHub
{
    private readonly List<WatchBatch> _parts = [];
    private int _blockedCount;

    private void Dispatch(CommittedBatch events)
    {
        foreach (List<StoreEvent> piece in events.Chunks)
        {
            foreach (ref readonly StoreEvent source in CollectionsMarshal.AsSpan(piece))
            {
                _ring.Add(source);
                Match(source, _synced);
            }
        }

        foreach (Interest interest in _touched)
        {
            // Once for all its groups, which share their responses.
            bool mayDispatch = MayDispatch;
            // Backwards, because a group whose stream is full removes itself from the list.
            for (int i = interest.Groups.Count - 1; i >= 0; i--)
            {
                if (mayDispatch)
                    Give(interest.Groups[i], interest);
                else
                    Postpone(interest.Groups[i], interest);
            }
        }

        EndStep();
    }

    /// <summary>Queues the matched events for a group's watchers; those that find the stream full are blocked until it has room.</summary>
    private void Give(WatchGroup group, Interest interest)
    {
        if (group.MinRevisionMax > interest.Matched[0].Revision)
        {
            GiveEach(group, interest);
            return;
        }

        if (TryRunsFor(group.Form, interest) is not { } runs || runs.Exists(run => IsToBeCut(group.Form, run)))
        {
            GiveEach(group, interest);
            return;
        }

        foreach (EventRun run in runs)
        {
            int given = group.Stream.TryOffer(run, run.LastRevision, group.Ids);
            Announce(group, run);
            Metrics.AddEvents((long)given * run.Events.Length);
            NoteEvents(group, given);
            while (group.Watchers.Count > given)
            {
                Watcher watcher = group.Watchers[given];
                watcher.MinRevision = run.FirstRevision;
                _synced.Remove(watcher);
                Block(watcher);
            }

            if (given == 0)
                return;
        }
    }

    /// <summary>A watcher that just got events needs no progress notification.</summary>
    private static void NoteEvents(WatchGroup group, int given)
    {
        if (group.ProgressWatchers > 0)
        {
            for (int i = 0; i < given; i++)
                group.Watchers[i].ProgressDue = false;
        }
    }

    private void GiveEach(WatchGroup group, Interest interest)
    {
        for (int i = group.Watchers.Count - 1; i >= 0; i--)
        {
            Watcher watcher = group.Watchers[i];
            try
            {
                if (!Give(watcher, interest, headerRevision: 0, out _))
                {
                    _synced.Remove(watcher);
                    Block(watcher);
                }
            }
            catch (StoreException)
            {
                // The previous value, which this watcher wants, is damaged.
                _synced.Remove(watcher);
                EndAsDamaged(watcher);
            }
            catch (InsufficientMemoryException)
            {
                // Catch-up loads the previous values in smaller steps.
                Postpone(watcher, interest);
            }
        }
    }

    private void Postpone(WatchGroup group, Interest interest)
    {
        for (int i = group.Watchers.Count - 1; i >= 0; i--)
            Postpone(group.Watchers[i], interest);
    }

    /// <summary>Leaves the matched events to catch-up.</summary>
    private void Postpone(Watcher watcher, Interest interest)
    {
        _synced.Remove(watcher);
        watcher.MinRevision = Math.Max(watcher.MinRevision, interest.Matched[0].Revision);
        Wait(watcher);
    }

    /// <summary>Adds an event to each interest that it matches.</summary>
    private void Match(in StoreEvent source, WatcherIndex index)
    {
        index.Match(source.Key.Span, _hits);
        AddToHits(source);
    }

    private void AddToHits(in StoreEvent source)
    {
        if (_hits.Count == 0)
            return;

        var e = new WatchEvent(source);
        foreach (Interest interest in _hits)
        {
            if (interest.Matched.Count == 0)
                _touched.Add(interest);

            interest.Matched.Add(e);
        }

        _hits.Clear();
    }

    private void EndStep()
    {
        foreach (Interest interest in _touched)
            interest.EndStep();

        _touched.Clear();
        _stepBytes = 0;
    }

    /// <summary>Queues the matched events that a watcher has not received yet.</summary>
    /// <param name="watcher">The watcher.</param>
    /// <param name="interest">Its interest, with the events of this step.</param>
    /// <param name="headerRevision">The revision for the header; zero: that of the response's last event.</param>
    /// <param name="left">The first revision that was not prepared and must be read again; only during catch-up.</param>
    /// <returns>False if the stream is full; then MinRevision says where to continue.</returns>
    private bool Give(Watcher watcher, Interest interest, long headerRevision, out long left)
    {
        EventRuns runs = RunsFor(watcher, interest);
        left = runs.ResumeRevision;
        foreach (EventRun run in runs)
        {
            long revision = headerRevision == 0 ? run.LastRevision : headerRevision;
            if (!Offer(watcher, run, revision))
            {
                watcher.MinRevision = run.FirstRevision;
                return false;
            }

            watcher.ProgressDue = false;
            Metrics.AddEvents(run.Events.Length);
        }

        return true;
    }

    /// <summary>Null if a previous value that the watchers want is damaged, or there are too many.</summary>
    private EventRuns? TryRunsFor(in WatcherForm form, Interest interest)
    {
        try
        {
            return RunsFor(form, interest, previousBytesMax: long.MaxValue);
        }
        catch (Exception e) when (e is StoreException or InsufficientMemoryException)
        {
            return null;
        }
    }

    private EventRuns RunsFor(Watcher watcher, Interest interest)
    {
        // A lagging watcher gets the rest later; without a bound, each share would read it all again.
        long previousBytesMax = watcher.State == WatcherState.Lagging ? _options.CatchUpBytesMax : long.MaxValue;
        return watcher.MinRevision > interest.Matched[0].Revision
            ? BuildRuns(watcher.Form, interest, watcher.MinRevision, previousBytesMax)
            : RunsFor(watcher.Form, interest, previousBytesMax);
    }

    private EventRuns RunsFor(in WatcherForm form, Interest interest, long previousBytesMax)
    {
        EventRuns? shared = interest.SharedRuns(form);
        if (shared is null)
        {
            shared = BuildRuns(form, interest, minRevision: 0, previousBytesMax);
            interest.Share(form, shared);
        }

        return shared;
    }

    private EventRuns BuildRuns(in WatcherForm form, Interest interest, long minRevision, long previousBytesMax)
    {
        var runs = new EventRuns();
        // If Build throws, it has loaded this much.
        long bytesMax = form.WithPrevious ? Backlog.RevisionBytesMax : 0;
        _stepBytes += bytesMax;
        runs.ResumeRevision = EventRun.Build(interest.Matched, minRevision, form, _history, _options.ResponseBytesSoftMax, (previousBytesMax, bytesMax), runs);
        _stepBytes -= bytesMax;
        for (int i = 0; form.WithPrevious && i < runs.Count; i++)
            _stepBytes += runs[i].EncodedSize;

        return runs;
    }

    private bool IsToBeCut(in WatcherForm form, EventRun run) =>
        form.Fragment && run.Events.Length > 1 && run.EncodedSize + WatchBatch.OverheadBytes >= _options.FragmentBytesMax;

    private bool Offer(Watcher watcher, EventRun run, long revision)
    {
        if (IsToBeCut(watcher.Form, run))
        {
            CutIntoFragments(watcher, run, revision);
        }
        else
        {
            _parts.Add(new WatchBatch(watcher.Id, revision, run));
        }

        bool taken = watcher.State == WatcherState.Lagging
            ? HasRoomOrWaits(watcher, run) && OfferPast(watcher.Stream, _parts)
            : watcher.Stream.TryOffer(_parts);
        _parts.Clear();
        return taken;
    }

    /// <summary>Packs as many events into a fragment as stay below the limit, at least one.</summary>
    private void CutIntoFragments(Watcher watcher, EventRun run, long revision)
    {
        int first = 0;
        int size = 0;
        for (int i = 0; i < run.Events.Length; i++)
        {
            int next = EventRun.SizeInResponse(run.Events[i], run.WithPrevious);
            if (i > first && size + next + WatchBatch.OverheadBytes >= _options.FragmentBytesMax)
            {
                _parts.Add(new WatchBatch(watcher.Id, revision, run, first, i - first, size, isFragment: true));
                first = i;
                size = 0;
            }

            size += next;
        }

        _parts.Add(new WatchBatch(watcher.Id, revision, run, first, run.Events.Length - first, size, isFragment: false));
    }

    private void Block(Watcher watcher)
    {
        watcher.State = WatcherState.Blocked;
        watcher.Stream.Blocked.Add(watcher);
        _blockedCount++;
    }
}
