namespace Etcd.Server.Watch;

/// <content>Merges consecutive entries of the queue that go to the same watches, so that each watch gets one response.</content>
internal sealed partial class WatchStream
{
    /// <summary>Whether further events like these could be merged with them, and would not fill the queue.</summary>
    internal bool MayCoalesce(EventRun run)
    {
        lock (_gate)
            return !_full && _pendingBytes <= _options.StreamPendingBytesMax / 2 && run.EncodedSize <= _options.MergedBytesMax / 2;
    }

    private void MergeHead()
    {
        if (_next.Count < _options.BurstWatchersMin || _next.Run is not { } first || !CanMerge(first.EncodedSize))
            return;

        List<EventRun> runs = [first];
        long bytesBefore = _next.PendingBytes;
        for (long bytes = first.EncodedSize; CanMerge(bytes); bytes += runs[^1].EncodedSize)
        {
            WatchQueueEntry later = _queue.Dequeue();
            _queued--;
            runs.Add(later.Run!);
            bytesBefore += later.PendingBytes;
        }

        _next = _next.With(EventRun.Concat(runs));
        _backlog.Count(_next.Run, +1);
        foreach (EventRun run in runs)
            _backlog.Count(run, -1);

        CountTaken(bytesBefore - _next.PendingBytes);
    }

    private bool CanMerge(long bytes) =>
        _queue.TryPeek(out WatchQueueEntry later) && _next.HasSameWatches(later) && bytes + later.Run!.EncodedSize <= _options.MergedBytesMax;
}
