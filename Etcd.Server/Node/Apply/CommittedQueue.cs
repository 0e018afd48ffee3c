using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Apply;

/// <summary>
/// Committed entries and snapshots that are not applied yet, in order. The owner of raft adds; the thread inside <see cref="ApplyLoop"/>
/// takes; any thread may ask whether there is something to take, and hold back entries.
/// <para>While a repair is on its way, entries after its index are held. They are bounded like any unapplied entries
/// (<see cref="RaftOptions.UnappliedBytesMax"/>): beyond that, raft accepts no more.</para>
/// <para>Entries that were committed together are queued as one run, and taken one by one. The first run or snapshot is dequeued and kept
/// here until it is done, which avoids the lock of a <see cref="PeekableQueue{T}"/>.</para>
/// </summary>
internal sealed class CommittedQueue
{
    private const long None = 0;
    private const long Unknown = -1;
    private const long IsSnapshot = -2;

    private readonly ConcurrentQueue<Work> _queue = new();
    private Work _first;
    private int _taken;

    // Index of the next entry in _first, or one of the constants above. Set to Unknown before dequeuing, so a thread that sees an empty queue sees that.
    private long _state = None;
    private long _holdAfter = long.MaxValue;
    private int _snapshots;

    public bool IsEmpty => _queue.IsEmpty && Volatile.Read(ref _state) == None;

    /// <summary>Whether entries are on hold.</summary>
    public bool IsHeld => Volatile.Read(ref _holdAfter) != long.MaxValue;

    public bool HasSnapshot => Volatile.Read(ref _snapshots) > 0;

    // A snapshot supersedes any hold.
    private long TakenThrough => HasSnapshot ? long.MaxValue : Volatile.Read(ref _holdAfter);

    /// <summary>Owner only.</summary>
    public void Enqueue(List<Entry> entries)
    {
        if (entries.Count > 0)
            _queue.Enqueue(new Work([.. entries], null));
    }

    /// <summary>Queues a durable snapshot; later calls come after it. Owner only.</summary>
    public void Enqueue(Snapshot snapshot)
    {
        Interlocked.Increment(ref _snapshots);
        _queue.Enqueue(new Work([], snapshot));
    }

    /// <summary>Holds back the entries after an index; a running batch stops after its current entry.</summary>
    /// <param name="after">The last index that may be applied.</param>
    public void Hold(LogIndex after) => Volatile.Write(ref _holdAfter, (long)Math.Min(after.Value, long.MaxValue));

    /// <summary>Ends the hold.</summary>
    public void Release() => Volatile.Write(ref _holdAfter, long.MaxValue);

    /// <summary>Whether the first item may be taken; true if it has not been dequeued yet, as it is unknown then.</summary>
    /// <param name="snapshots">Whether a snapshot may be taken.</param>
    public bool HasWork(bool snapshots)
    {
        long through = TakenThrough;
        bool isEmpty = _queue.IsEmpty;
        return Volatile.Read(ref _state) switch
        {
            None => !isEmpty,
            Unknown => true,
            IsSnapshot => snapshots,
            long index => index <= through,
        };
    }

    /// <summary>Returns the first item without removing it, if it is an entry that is not held back. Applying thread only.</summary>
    public bool TryPeekEntry(out Entry entry)
    {
        bool isEntry = Peek() && _first.Snapshot is null && _state <= TakenThrough;
        entry = isEntry ? _first.Entries[_taken] : default;
        return isEntry;
    }

    /// <summary>Returns the first item without removing it, if it is a snapshot. Applying thread only.</summary>
    public bool TryPeekSnapshot([NotNullWhen(true)] out Snapshot? snapshot)
    {
        snapshot = Peek() ? _first.Snapshot : null;
        return snapshot is not null;
    }

    /// <summary>Removes the item that was peeked. Applying thread only.</summary>
    public void Take()
    {
        if (++_taken < _first.Entries.Length)
        {
            // A replay commits the whole log at once: its bytes must not stay until the end.
            _first.Entries[_taken - 1] = default;
            Volatile.Write(ref _state, (long)_first.Entries[_taken].Index.Value);
            return;
        }

        bool wasSnapshot = _first.Snapshot is not null;
        (_first, _taken) = (default, 0);
        Volatile.Write(ref _state, None);
        if (wasSnapshot)
            Interlocked.Decrement(ref _snapshots);
    }

    private bool Peek()
    {
        if (_state != None)
            return true;

        if (_queue.IsEmpty)
            return false;

        Volatile.Write(ref _state, Unknown);
        _queue.TryDequeue(out _first);
        Volatile.Write(ref _state, _first.Snapshot is null ? (long)_first.Entries[0].Index.Value : IsSnapshot);
        return true;
    }

    private readonly record struct Work(Entry[] Entries, Snapshot? Snapshot);
}
