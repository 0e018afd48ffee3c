namespace Etcd.Server.Watch;

/// <summary>
/// Queues matched events on the stream of a single watcher, in fragments if necessary. Catch-up always delivers this way;
/// <see cref="LiveDispatcher"/> does so only if a group cannot share its responses. Guarded by the hub's lock.
/// </summary>
internal sealed class EventDelivery(
    EventMatcher matcher, BacklogThrottle throttle, CatchUpPacer pacer, WatchMetrics metrics, WatchHubOptions options)
{
    // The fragments of the current response.
    private readonly List<WatchBatch> _parts = [];

    /// <summary>Queues the matched events that a watcher has not received yet.</summary>
    /// <param name="watcher">The watcher.</param>
    /// <param name="watchedRange">Its key or range, with the events of this step.</param>
    /// <param name="headerRevision">The revision for the header; zero for that of the response's last event.</param>
    /// <param name="resumeRevision">See <see cref="EventRuns.ResumeRevision"/>. It matters only during catch-up.</param>
    /// <returns>False if the stream is full. <see cref="Watcher.MinRevision"/> then says where to continue.</returns>
    public bool TryDeliver(Watcher watcher, WatchedRange watchedRange, long headerRevision, out long resumeRevision)
    {
        EventRuns runs = matcher.RunsFor(watcher, watchedRange);
        resumeRevision = runs.ResumeRevision;
        foreach (EventRun run in runs)
        {
            long revision = headerRevision == 0 ? run.LastRevision : headerRevision;
            if (!TryOffer(watcher, run, revision))
            {
                watcher.MinRevision = run.FirstRevision;
                return false;
            }

            watcher.ProgressDue = false;
            metrics.AddEvents(run.Events.Length);
        }

        return true;
    }

    public bool NeedsFragments(in WatchResponseFormat form, EventRun run) =>
        form.Fragment && run.Events.Length > 1 && run.EncodedSize + WatchBatch.OverheadBytes >= options.FragmentBytesMax;

    private bool TryOffer(Watcher watcher, EventRun run, long revision)
    {
        if (NeedsFragments(watcher.Format, run))
        {
            SplitIntoFragments(watcher, run, revision);
        }
        else
        {
            _parts.Add(new WatchBatch(watcher.Id, revision, run));
        }

        bool isQueued = watcher.State == WatcherState.Lagging
            ? throttle.AdmitOrEnqueue(watcher, run) && pacer.TryOffer(watcher.Stream, _parts)
            : watcher.Stream.TryOffer(_parts);
        _parts.Clear();
        return isQueued;
    }

    /// <summary>Packs as many events into each fragment as stay below the limit, but at least one.</summary>
    private void SplitIntoFragments(Watcher watcher, EventRun run, long revision)
    {
        int first = 0;
        int size = 0;
        for (int i = 0; i < run.Events.Length; i++)
        {
            int next = EventRun.SizeInResponse(run.Events[i], run.WithPrevious);
            if (i > first && size + next + WatchBatch.OverheadBytes >= options.FragmentBytesMax)
            {
                _parts.Add(new WatchBatch(watcher.Id, revision, run, first, i - first, size, isFragment: true));
                first = i;
                size = 0;
            }

            size += next;
        }

        _parts.Add(new WatchBatch(watcher.Id, revision, run, first, run.Events.Length - first, size, isFragment: false));
    }
}
