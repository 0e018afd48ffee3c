using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Lease;

/// <summary>
/// One lease. Its id and granted TTL never change. The manager's lock guards the times; the keys have their own
/// lock, so that reading many keys of one lease only blocks changes of those keys.
/// </summary>
internal sealed class LeaseEntry(LeaseId id, long ttlSeconds)
{
    /// <summary>No expiry: only the primary lets leases expire.</summary>
    public const long Never = long.MaxValue;

    private readonly HashSet<ReadOnlyMemory<byte>> _keys = new(KeyContentComparer.Instance);
    private long _expiry = Never;

    public LeaseId Id { get; } = id;

    public long TtlSeconds { get; } = ttlSeconds;

    /// <summary>The last checkpoint in seconds; zero if there is none.</summary>
    public long CheckpointSeconds { get; set; }

    /// <summary>When the lease was granted, by the log: Unix time; zero if the log does not say.</summary>
    public long GrantedAt { get; init; }

    /// <summary>Whether the last checkpoint was meant for an earlier lease with this id, which was revoked while the checkpoint was on its way.</summary>
    public bool HasForeignCheckpoint { get; set; }

    /// <summary>The remaining TTL in seconds that a new primary starts with.</summary>
    public long SecondsToRun => CheckpointSeconds > 0 && !HasForeignCheckpoint ? CheckpointSeconds : TtlSeconds;

    /// <summary>The expiry in clock ticks. Written under the manager's lock, readable from any thread.</summary>
    public long Expiry
    {
        get => Volatile.Read(ref _expiry);
        set => Volatile.Write(ref _expiry, value);
    }

    /// <summary>When the primary must act: at the expiry, or when the revoke is retried.</summary>
    public long DueAt { get; set; }

    /// <summary>When to checkpoint the remaining time in the log; <see cref="Never"/> if not scheduled.</summary>
    public long CheckpointAt { get; set; } = Never;

    /// <summary>
    /// The sequence number of the last checkpoint proposed with a remaining TTL, until a zero checkpoint is known to follow it in the
    /// log; otherwise zero. It survives a demotion, because the member may become primary again while that checkpoint is in flight.
    /// </summary>
    public long PendingCheckpoint { get; set; }

    /// <summary>Its index in the heap; -1 if it is not in it.</summary>
    public int HeapIndex { get; set; } = -1;

    /// <summary>Callbacks for its end; null if there are none.</summary>
    public List<LeaseEndWaiter>? Waiters { get; set; }

    /// <summary>The memory of its keys. Any thread.</summary>
    public long AttachedBytes { get; private set; }

    public bool Attach(ReadOnlyMemory<byte> key)
    {
        lock (_keys)
            return Count(_keys.Add(key), IndexMemory.OfLeasedKey(key.Length));
    }

    public bool Detach(ReadOnlyMemory<byte> key)
    {
        lock (_keys)
            return Count(_keys.Remove(key), -IndexMemory.OfLeasedKey(key.Length));
    }

    public T? FirstOfKeys<T>(Func<ReadOnlyMemory<byte>, T?> look)
        where T : class
    {
        lock (_keys)
        {
            foreach (ReadOnlyMemory<byte> key in _keys)
            {
                if (look(key) is { } found)
                    return found;
            }

            return null;
        }
    }

    public ReadOnlyMemory<byte>[] SortedKeys()
    {
        ReadOnlyMemory<byte>[] keys;
        lock (_keys)
            keys = [.. _keys];

        Array.Sort(keys, static (a, b) => a.Span.SequenceCompareTo(b.Span));
        return keys;
    }

    private bool Count(bool hasChanged, long bytes)
    {
        AttachedBytes += hasChanged ? bytes : 0;

        // A hash set keeps its capacity after keys have moved to another lease.
        if (_keys.Capacity > 16 + (4 * _keys.Count))
            _keys.TrimExcess();

        return hasChanged;
    }
}
