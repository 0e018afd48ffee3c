namespace Etcd.Server.Watch;

/// <content>
/// Bounds the unsent events of all streams. While the backlog is full, new events reach their watchers through catch-up, where large
/// responses wait in line for room. Streams whose clients read nothing would hold that room forever, so they are evicted.
/// </content>
internal sealed partial class WatchHub
{
    private static readonly TimeSpan RoomCheckInterval = TimeSpan.FromMilliseconds(5);

    private readonly Queue<Watcher> _waitingForRoom = new();

    // Responses with previous values that this step has built. It holds them until it ends, even if they are sent or refused.
    private long _stepBytes;

    public WatchBacklog Backlog { get; }

    private bool IsStepFull => _stepBytes > _admission.LimitBytes / 8;

    private bool MayDispatch => !IsStepFull && !Backlog.IsFull && _waitingForRoom.Count == 0;

    private TimeSpan UntilRoomCheck => (Backlog.IsFull, _waitingForRoom.Count) switch
    {
        (true, > 0) => RoomCheckInterval,
        (false, > 0) => TimeSpan.Zero,
        _ => Timeout.InfiniteTimeSpan,
    };

    /// <summary>Whether the backlog can take these events. If not, no history is read for the watcher until it is its turn.</summary>
    private bool HasRoomOrWaits(Watcher watcher, EventRun run)
    {
        bool hasRoom = !Backlog.IsFull || run.IsHeld || run.EncodedSize <= _options.SmallResponseBytes;
        if (!hasRoom && !watcher.WaitsForCapacity)
            _waitingForRoom.Enqueue(watcher);

        watcher.WaitsForCapacity = !hasRoom;
        return hasRoom;
    }

    /// <summary>Whether serving the watcher would load previous values for which there is no room.</summary>
    private bool WouldLoadTooMuch(Watcher watcher) => (IsStepFull || (watcher.WaitsForCapacity && Backlog.IsFull))
        && watcher.Form.WithPrevious && watcher.Interest!.Matched is [var first, ..]
        && (watcher.MinRevision > first.Revision || watcher.Interest.SharedRuns(watcher.Form) is null);

    private void MakeRoom()
    {
        while (Backlog.IsFull && _waitingForRoom.Count > 0 && _admission.EvictForSharedBytes())
        {
        }

        // Some were served along with others, or have ended.
        while (_waitingForRoom.TryPeek(out Watcher? gone) && !gone.WaitsForCapacity)
            _waitingForRoom.Dequeue();

        // One for each slice: history that finds no room has to be read again.
        if (!Backlog.IsFull && _waitingForRoom.TryDequeue(out Watcher? next))
            (next.WaitsForCapacity, _mayServe) = (false, true);
    }
}
