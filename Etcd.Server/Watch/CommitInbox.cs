using System.Runtime.InteropServices;
using Etcd.Server.Storage;

namespace Etcd.Server.Watch;

/// <summary>
/// Passes committed events from the apply thread to the hub without locks. The pending events are one batch, which either side takes
/// with an atomic exchange. If the apply thread finds it gone, it starts a new one; if the hub does, it is woken later. Events are dropped
/// while there are no listeners, or if they exceed the limits. The hub then sees a gap and reads them from history.
/// </summary>
internal sealed class CommitInbox(int eventsMax, long bytesMax)
{
    /// <summary>With this many events pending, the hub is woken even if no watcher waits, to move them into the ring.</summary>
    private const int WakeThreshold = 1024;

    private CommittedBatch? _pending;
    private CommittedBatch? _spare;
    private int _listeners;

    public bool HasListeners => Volatile.Read(ref _listeners) > 0;

    public void Listen(int delta) => Interlocked.Add(ref _listeners, delta);

    public bool HasPending => Volatile.Read(ref _pending) is not null;

    /// <summary>Adds a committed batch. Called on the apply thread.</summary>
    /// <returns>Whether so many events are pending that the hub should take them soon.</returns>
    public bool Add(ReadOnlySpan<StoreEvent> events, long revision)
    {
        CommittedBatch pending = TakeForWriting();
        pending.Revision = revision;
        if (!pending.HasGap && !events.IsEmpty)
        {
            bool fits = HasListeners && pending.Count + events.Length <= eventsMax && pending.Bytes <= bytesMax;
            if (fits)
                pending.Add(events);
            else
                pending.Drop();
        }

        bool shouldWake = pending.Count >= WakeThreshold;
        Interlocked.Exchange(ref _pending, pending);
        return shouldWake;
    }

    /// <summary>Records a gap, because the store's state was replaced. Called on the apply thread.</summary>
    public void Replaced(long revision)
    {
        CommittedBatch pending = TakeForWriting();
        pending.Revision = revision;
        pending.Drop();
        Interlocked.Exchange(ref _pending, pending);
    }

    /// <summary>Takes what was committed since the last call. The hub must pass it to <see cref="Return"/> when done.</summary>
    /// <returns>Null if there is nothing, or if the apply thread is adding to it: it wakes the hub afterwards.</returns>
    public CommittedBatch? Take() => Interlocked.Exchange(ref _pending, null);

    /// <summary>Recycles a batch that the hub is done with.</summary>
    public void Return(CommittedBatch batch)
    {
        batch.Clear();
        Volatile.Write(ref _spare, batch);
    }

    private CommittedBatch TakeForWriting() =>
        Interlocked.Exchange(ref _pending, null) ?? Interlocked.Exchange(ref _spare, null) ?? new CommittedBatch();
}

/// <summary>
/// Events committed since the hub last looked. Kept in fixed-size chunks, because growing one large array would stall the apply thread.
/// </summary>
internal sealed class CommittedBatch
{
    private const int ChunkEvents = 512;
    private const int ChunksKept = 4;

    private readonly List<List<StoreEvent>> _chunks = [];
    private int _used;

    /// <summary>The last revision included.</summary>
    public long Revision { get; set; }

    /// <summary>Events were dropped; the batch then holds none.</summary>
    public bool HasGap { get; private set; }

    public int Count { get; private set; }

    public long Bytes { get; private set; }

    public ReadOnlySpan<List<StoreEvent>> Chunks => CollectionsMarshal.AsSpan(_chunks)[.._used];

    public void Add(ReadOnlySpan<StoreEvent> events)
    {
        foreach (ref readonly StoreEvent e in events)
        {
            if (_used == 0 || _chunks[_used - 1].Count == ChunkEvents)
                NextChunk();

            _chunks[_used - 1].Add(e);
            Bytes += e.Key.Length + e.KeyValue.Length;
        }

        Count += events.Length;
    }

    /// <summary>Drops the events and marks the gap.</summary>
    public void Drop()
    {
        // Drop the chunks instead of clearing them, which takes time in proportion to their size.
        _chunks.Clear();
        _used = 0;
        Count = 0;
        Bytes = 0;
        HasGap = true;
    }

    public void Clear()
    {
        if (_chunks.Count > ChunksKept)
            _chunks.RemoveRange(ChunksKept, _chunks.Count - ChunksKept);

        _chunks.ForEach(chunk => chunk.Clear());
        _used = 0;
        Count = 0;
        Bytes = 0;
        HasGap = false;
    }

    private void NextChunk()
    {
        if (_used == _chunks.Count)
            _chunks.Add(new List<StoreEvent>(_used == 0 ? 16 : ChunkEvents));

        _used++;
    }
}
