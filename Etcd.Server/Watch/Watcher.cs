using Etcd.Protocol.Errors;

namespace Etcd.Server.Watch;

/// <summary>Where a watcher gets its events from.</summary>
internal enum WatcherState : byte
{
    /// <summary>Has everything up to the hub's revision and receives new events as they come.</summary>
    Synced,

    /// <summary>Waits in the catch-up queue to read missing revisions from the ring or from history.</summary>
    Lagging,

    /// <summary>Lagging, and its stream's queue is full: waits until the client has taken some of it.</summary>
    Blocked,

    /// <summary>Canceled because its history is compacted or corrupt. The id stays taken until the client cancels it, as in etcd.</summary>
    Compacted,

    /// <summary>Canceled by the client, or its stream was closed.</summary>
    Ended,
}

/// <summary>One watch. Guarded by the hub's lock.</summary>
internal sealed class Watcher(WatchStream stream, long id, byte[] key, KeyRangeEnd end, in WatchCreate request)
{
    public WatchStream Stream { get; } = stream;

    public long Id { get; } = id;

    public byte[] Key { get; } = key;

    public KeyRangeEnd End { get; } = end;

    /// <summary>The length of the key and the range end, as they were reserved.</summary>
    public int KeyBytes { get; } = request.KeyBytes;

    public WatchResponseFormat Format { get; } = new(
        request.Filters & (WatchFilters.NoPut | WatchFilters.NoDelete), request.WithPreviousKeyValue, request.Fragment);

    public bool ProgressNotify { get; } = request.ProgressNotify;

    /// <summary>The start revision that the client requested.</summary>
    public long StartRevision { get; } = request.StartRevision;

    /// <summary>
    /// The first revision not yet delivered. Exact while the watcher lags; while it is synced, it may be behind the
    /// hub's revision, but is ahead of it only if the client asked for a future revision.
    /// </summary>
    public long MinRevision { get; set; }

    public WatcherState State { get; set; }

    /// <summary>No event has been sent since the last progress tick.</summary>
    public bool ProgressDue { get; set; } = true;

    public WatchedRange? WatchedRange { get; set; }

    /// <summary>The watchers that get the same responses; null if the watcher is in no index.</summary>
    public WatchGroup? Group { get; set; }

    public int GroupPosition { get; set; }

    /// <summary>Its node in the catch-up queue; null unless it lags.</summary>
    public LinkedListNode<Watcher>? CatchUpNode { get; set; }

    /// <summary>Whether it lags, and its next response did not fit into the backlog.</summary>
    public bool WaitsForCapacity { get; set; }

    /// <summary>Cancels the watch because its history is unreadable, rather than leave a silent gap. It must be in no index.</summary>
    public void CancelAsCorrupt()
    {
        State = WatcherState.Compacted;
        Stream.Respond(new WatchBatch(Id, revision: 0) { Canceled = true, CancelReason = EtcdErrors.Corrupt.Text });
    }

    /// <summary>Cancels the watch because its history is compacted. It must be in no index.</summary>
    public void CancelAsCompacted(long compactRevision)
    {
        State = WatcherState.Compacted;
        Stream.Respond(new WatchBatch(Id, revision: 0) { Canceled = true, CompactRevision = compactRevision });
    }
}
