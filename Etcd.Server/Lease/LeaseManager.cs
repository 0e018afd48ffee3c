using System.Collections.Concurrent;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Lease;

/// <summary>
/// All leases of the cluster as this member knows them. Only the apply thread changes the replicated part (which leases exist, their
/// TTLs and keys), without using a clock. Only the primary knows when a lease expires. The primary is the leader once it has applied
/// its first entry: it tracks expiry, serves renewals, and decides which leases to revoke through the log. A lease ends only when its
/// revoke is applied.
/// </summary>
/// <remarks>
/// It has no thread or timer of its own: the clock is injected, and the owner calls <see cref="TakeDue"/>.
/// Locks are held only for a single heap operation, except by <see cref="Promote"/>, which sets all lease times.
/// </remarks>
internal sealed partial class LeaseManager : ILeaseAttachments
{
    /// <summary>The memory of one lease, with its empty set of keys and its copy in a checkpoint.</summary>
    public const int LeaseBytes = 512;

    private readonly TimeProvider _time;
    private readonly LeaseOptions _options;
    private volatile ConcurrentDictionary<LeaseId, LeaseEntry> _leases = new();
    private long _leaseBytes;
    private readonly Lock _gate = new();

    /// <summary>Creates a manager without leases, not primary.</summary>
    /// <param name="time">The clock; only its monotonic timestamp is read.</param>
    /// <param name="options">Limits; null for the server's defaults.</param>
    public LeaseManager(TimeProvider time, LeaseOptions? options = null)
    {
        _options = options ?? new LeaseOptions();
        _time = _options.Clock ?? time;
        _writesCheckpoints = _options.Checkpoints ?? false;
    }

    public LeaseMetrics Metrics { get; } = new();

    /// <summary>Whether the feature gate LeaseCheckpoint was turned on explicitly.</summary>
    public bool ForcesCheckpoints => _options.Checkpoints == true;

    /// <summary>The number of leases. Thread-safe.</summary>
    public int Count => _leases.Count;

    /// <summary>Approximate memory of the leases and their keys. Any thread.</summary>
    public long MemoryBytes => _leaseBytes + AttachedBytes;

    /// <summary>The keys' part of <see cref="MemoryBytes"/>.</summary>
    public long AttachedBytes { get; private set; }

    /// <summary>Grants a lease. Apply thread.</summary>
    /// <param name="id">The id; chosen by the caller if the client gave none.</param>
    /// <param name="ttlSeconds">The requested TTL.</param>
    /// <param name="second">When it was requested, by the log: Unix time; zero if the log does not say.</param>
    /// <returns>The granted TTL, or the reason for a refusal; checked in etcd's order.</returns>
    public LeaseGrant Grant(LeaseId id, long ttlSeconds, long second = 0)
    {
        if (id.IsNone)
            return new LeaseGrant(LeaseStatus.NotFound, 0);

        if (ttlSeconds > _options.TtlSecondsMax)
            return new LeaseGrant(LeaseStatus.TtlTooLarge, 0);

        var lease = new LeaseEntry(id, Math.Max(ttlSeconds, _options.TtlSecondsMin)) { GrantedAt = second };
        if (!_leases.TryAdd(id, lease))
            return new LeaseGrant(LeaseStatus.Exists, 0);

        lock (_gate)
        {
            if (_isPrimary)
                StartTime(lease, lease.SecondsToRun);
        }

        _leaseBytes += LeaseBytes;
        Metrics.CountGrant(lease.TtlSeconds);
        return new LeaseGrant(LeaseStatus.Ok, lease.TtlSeconds);
    }

    /// <summary>Ends a lease and deletes its keys. Apply thread.</summary>
    /// <param name="id">The lease.</param>
    /// <param name="deleter">Deletes the keys within the command being applied.</param>
    /// <returns>Ok or NotFound.</returns>
    public LeaseStatus Revoke(LeaseId id, ILeasedKeyDeleter deleter)
    {
        if (!_leases.TryGetValue(id, out LeaseEntry? lease))
            return LeaseStatus.NotFound;

        ReadOnlyMemory<byte>[] keys = lease.SortedKeys();
        if (keys.Length > 0)
            deleter.DeleteKeys(id, keys);

        List<LeaseEndWaiter>? waiters;
        lock (_gate)
        {
            _leases.TryRemove(id, out _);
            _heap.Remove(lease);
            lease.Expiry = LeaseEntry.Never;
            waiters = TakeWaiters(lease);
        }

        _leaseBytes -= LeaseBytes;
        Metrics.Revoked.Add();
        waiters?.ForEach(w => w.End(LeaseEnd.Revoked));
        return LeaseStatus.Ok;
    }

    /// <summary>
    /// Stores the remaining time of a lease for the next primary. Apply thread. Ignored if the lease no longer exists, as in
    /// etcd.
    /// </summary>
    /// <param name="id">The lease.</param>
    /// <param name="remainingSeconds">The remaining time; zero after a renewal: the full TTL counts again.</param>
    /// <param name="second">When it was written, by the log: Unix time; zero if the log does not say.</param>
    public void Checkpoint(LeaseId id, long remainingSeconds, long second = 0)
    {
        if (_leases.TryGetValue(id, out LeaseEntry? lease))
        {
            lock (_gate)
            {
                lease.CheckpointSeconds = remainingSeconds;
                // A lease gets its first checkpoint after an interval. The clocks of two members may differ a little.
                lease.HasForeignCheckpoint = remainingSeconds > 0 && second > 0 && lease.GrantedAt > 0
                    && second - lease.GrantedAt < _options.CheckpointInterval.TotalSeconds / 2;
                if (_isPrimary)
                {
                    ScheduleCheckpoint(lease);
                    // The primary also knows which checkpoints it has written.
                    if (remainingSeconds > 0 && lease.PendingCheckpoint == 0)
                        _foreignCheckpoints.Add(lease);
                }
            }
        }
    }

    /// <inheritdoc/>
    public bool Exists(LeaseId lease) => _leases.ContainsKey(lease);

    /// <inheritdoc/>
    public void Attach(LeaseId lease, ReadOnlyMemory<byte> key)
    {
        bool exists = _leases.TryGetValue(lease, out LeaseEntry? entry);
        Invariant.Check(exists, "a key is attached only to a lease that was found in the same command");
        if (entry!.Attach(key))
            AttachedBytes += IndexMemory.OfLeasedKey(key.Length);
    }

    /// <inheritdoc/>
    public void Detach(LeaseId lease, ReadOnlyMemory<byte> key)
    {
        if (_leases.TryGetValue(lease, out LeaseEntry? entry) && entry.Detach(key))
            AttachedBytes -= IndexMemory.OfLeasedKey(key.Length);
    }

    /// <summary>
    /// Replaces all leases by stored ones, atomically for readers; this member is not primary afterwards. Apply thread. As in etcd, a
    /// stored TTL below the minimum is raised, and keys of unknown leases are ignored.
    /// </summary>
    /// <param name="records">The stored leases.</param>
    /// <param name="keys">The keys attached to them; null if the store attaches them later.</param>
    public void Restore(IEnumerable<LeaseRecord> records, IEnumerable<LeasedKey>? keys = null)
    {
        var leases = new ConcurrentDictionary<LeaseId, LeaseEntry>();
        foreach (LeaseRecord record in records)
        {
            leases[record.Id] = new LeaseEntry(record.Id, Math.Max(record.TtlSeconds, _options.TtlSecondsMin))
            {
                CheckpointSeconds = record.RemainingSeconds,
                PendingCheckpoint = _leases.TryGetValue(record.Id, out LeaseEntry? known) ? known.PendingCheckpoint : 0,
            };
        }

        long bytes = 0;
        foreach (LeasedKey key in keys ?? [])
        {
            if (leases.TryGetValue(key.Lease, out LeaseEntry? lease) && lease.Attach(key.Key))
                bytes += IndexMemory.OfLeasedKey(key.Key.Length);
        }

        Demote();
        _leases = leases;
        _leaseBytes = (long)leases.Count * LeaseBytes;
        AttachedBytes = bytes;
    }

    /// <summary>
    /// Like <see cref="Restore"/>, while the cluster runs: a primary stays primary, and all lease TTLs reset. Apply thread.
    /// </summary>
    /// <param name="records">The new leases.</param>
    /// <param name="keys">The keys attached to them.</param>
    public void Switch(IEnumerable<LeaseRecord> records, IEnumerable<LeasedKey> keys)
    {
        // The lock is held throughout, so that no renewal finds the primary demoted. Waiters are called only after it is released.
        List<LeaseEndWaiter> waiters = [];
        lock (_gate)
        {
            bool isPrimary = _isPrimary;
            foreach (LeaseEntry lease in _leases.Values)
                waiters.AddRange(TakeWaiters(lease) ?? []);

            Restore(records.Select(static record => record with { RemainingSeconds = 0 }), keys);
            if (isPrimary)
                Promote(_extend);
        }

        waiters.ForEach(static w => w.End(LeaseEnd.Demoted));
    }

    /// <summary>The keys of all leases, unordered. Apply thread.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> AttachedKeys() => _leases.SelectMany(static lease => lease.Value.SortedKeys());

    /// <summary>The persistent state of all leases, unordered; used for every checkpoint. Apply thread.</summary>
    public IReadOnlyList<LeaseRecord> Records()
    {
        var records = new List<LeaseRecord>(_leases.Count);
        foreach ((LeaseId id, LeaseEntry lease) in _leases)
            records.Add(new LeaseRecord(id, lease.TtlSeconds, lease.CheckpointSeconds));

        return records;
    }
}
