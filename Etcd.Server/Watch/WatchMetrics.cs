using System.Collections.Concurrent;
using Etcd.Server.Primitives;

namespace Etcd.Server.Watch;

/// <summary>Watch metrics. Written by the hub, readable from any thread at any time.</summary>
internal sealed class WatchMetrics
{
    private readonly ConcurrentDictionary<WatchStream, bool> _open = new();
    private int _synced;
    private int _slow;
    private long _eventsSent;

    /// <summary>Open streams (etcd_debugging_mvcc_watch_stream_total).</summary>
    public int Streams => _open.Count;

    /// <summary>Watchers (etcd_debugging_mvcc_watcher_total).</summary>
    public int Watchers => Volatile.Read(ref _synced) + SlowWatchers;

    /// <summary>Watchers that are not up to date (etcd_debugging_mvcc_slow_watcher_total).</summary>
    public int SlowWatchers => Volatile.Read(ref _slow);

    /// <summary>Events queued on streams, counted per watcher.</summary>
    public long EventsSent => Volatile.Read(ref _eventsSent);

    /// <summary>Events not yet taken by a connection (etcd_debugging_mvcc_pending_events_total); counted on demand.</summary>
    public long PendingEvents => _open.Sum(static stream => stream.Key.PendingEvents);

    /// <summary>
    /// How long watches hold up the apply thread, per batch (etcd_debugging_watch_apply_held_duration_seconds): handing over the events
    /// and waking the hub. Includes all waiting, garbage collection pauses too, but leaves out batches during which the OS preempted
    /// the thread. One of the bucket bounds is a millisecond.
    /// </summary>
    public DurationHistogram ApplyHeld { get; } = new(0.001 / 1024, 16);

    /// <summary>Batches left out of <see cref="ApplyHeld"/> because of preemption (etcd_debugging_watch_apply_preempted_total).</summary>
    public StripedCounter ApplyPreempted { get; } = new();

    internal void Opened(WatchStream stream) => _open.TryAdd(stream, true);

    internal void Closed(WatchStream stream) => _open.TryRemove(stream, out _);

    internal void SetWatchers(int synced, int slow)
    {
        Volatile.Write(ref _synced, synced);
        Volatile.Write(ref _slow, slow);
    }

    internal void AddEvents(long count) => Volatile.Write(ref _eventsSent, _eventsSent + count);
}
