using System.Runtime.InteropServices;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Watch;

/// <summary>
/// Delivers newly committed events to synced watchers. A watcher that cannot take them now is left to the <see cref="CatchUpReader"/>.
/// Guarded by the hub's lock.
/// </summary>
internal sealed class LiveDispatcher(
    EventFeed feed,
    WatcherRegistry watchers,
    StreamRegistry streams,
    WatchAuthorizer authorizer,
    EventMatcher matcher,
    EventDelivery delivery,
    BacklogThrottle throttle,
    BurstCoalescer bursts,
    WatchMetrics metrics)
{
    /// <summary>Dispatches everything that was committed since the last call, and advances the hub's revision.</summary>
    public void DispatchCommitted()
    {
        CommittedBatch? batch = feed.Take();
        // Take the events first, so that the auth changes include all that precede these events.
        authorizer.ApplyChanges();
        if (batch is null)
            return;

        if (batch.HasGap)
        {
            SkipGap(batch.Revision);
        }
        else if (batch.Count > 0)
        {
            Dispatch(batch);
        }

        feed.Advance(batch);
    }

    /// <summary>A watcher that has just received events needs no progress notification.</summary>
    private static void ClearProgressDue(WatchGroup group, int count)
    {
        if (group.ProgressWatchers > 0)
        {
            for (int i = 0; i < count; i++)
                group.Watchers[i].ProgressDue = false;
        }
    }

    /// <summary>The hub has missed the events up to <paramref name="revision"/>, so the synced watchers must catch up.</summary>
    private void SkipGap(long revision)
    {
        if (revision > feed.Revision)
        {
            foreach (Watcher watcher in streams.WithWatchers.SelectMany(s => s.Watchers.Values))
            {
                if (watcher.State == WatcherState.Synced && watcher.MinRevision <= revision)
                    watchers.MoveToLagging(watcher, feed.Revision + 1);
            }
        }

        feed.Ring.Reset(revision + 1);
    }

    private void Dispatch(CommittedBatch batch)
    {
        EventRing ring = feed.Ring;
        WatcherIndex synced = watchers.Synced;
        foreach (List<StoreEvent> chunk in batch.Chunks)
        {
            foreach (ref readonly StoreEvent source in CollectionsMarshal.AsSpan(chunk))
            {
                ring.Add(source);
                matcher.Match(source, synced);
            }
        }

        foreach (WatchedRange watchedRange in matcher.Matches)
        {
            // Decide once for all groups, because they share their responses.
            bool mayDispatch = !matcher.IsStepFull && throttle.AllowsDispatch;
            // Iterate backward, because a group whose stream is full is removed from the list.
            for (int i = watchedRange.Groups.Count - 1; i >= 0; i--)
            {
                if (mayDispatch)
                    DeliverToGroup(watchedRange.Groups[i], watchedRange);
                else
                    LeaveToCatchUp(watchedRange.Groups[i], watchedRange);
            }
        }

        matcher.EndStep();
    }

    /// <summary>Queues the matched events once for all of a group's watchers. Those that find the stream full are blocked.</summary>
    private void DeliverToGroup(WatchGroup group, WatchedRange watchedRange)
    {
        if (group.MinRevisionMax > watchedRange.Matched[0].Revision)
        {
            DeliverToEach(group, watchedRange);
            return;
        }

        if (matcher.TryRunsFor(group.Format, watchedRange) is not { } runs || runs.Exists(run => delivery.NeedsFragments(group.Format, run)))
        {
            DeliverToEach(group, watchedRange);
            return;
        }

        foreach (EventRun run in runs)
        {
            int delivered = group.Stream.TryOffer(run, run.LastRevision, group.Ids);
            bursts.Notify(group, run);
            metrics.AddEvents((long)delivered * run.Events.Length);
            ClearProgressDue(group, delivered);
            while (group.Watchers.Count > delivered)
            {
                Watcher watcher = group.Watchers[delivered];
                watcher.MinRevision = run.FirstRevision;
                watchers.Block(watcher);
            }

            if (delivered == 0)
                return;
        }
    }

    private void DeliverToEach(WatchGroup group, WatchedRange watchedRange)
    {
        for (int i = group.Watchers.Count - 1; i >= 0; i--)
        {
            Watcher watcher = group.Watchers[i];
            try
            {
                if (!delivery.TryDeliver(watcher, watchedRange, headerRevision: 0, out _))
                    watchers.Block(watcher);
            }
            catch (StoreException)
            {
                // The previous value, which this watcher wants, is corrupt.
                watchers.Synced.Remove(watcher);
                watcher.CancelAsCorrupt();
            }
            catch (InsufficientMemoryException)
            {
                // Catch-up loads the previous values in smaller steps.
                watchers.MoveToLagging(watcher, watchedRange.Matched[0].Revision);
            }
        }
    }

    private void LeaveToCatchUp(WatchGroup group, WatchedRange watchedRange)
    {
        for (int i = group.Watchers.Count - 1; i >= 0; i--)
            watchers.MoveToLagging(group.Watchers[i], watchedRange.Matched[0].Revision);
    }
}
