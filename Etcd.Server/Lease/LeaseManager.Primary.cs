using Etcd.Server.Primitives;

namespace Etcd.Server.Lease;

/// <content>The primary's role: it tracks when leases expire.</content>
internal sealed partial class LeaseManager
{
    private static readonly TimeSpan CheckpointResetInterval = TimeSpan.FromMilliseconds(500);

    private readonly ExpiryHeap _heap = new();

    // Each is due one interval after it was queued, so the queue is in due order.
    private readonly Queue<(LeaseEntry Lease, long DueAt)> _checkpointsDue = new();

    // Leases that got the checkpoint of an earlier lease with the same id; it is reset at the next tick.
    private readonly List<LeaseEntry> _foreignCheckpoints = [];
    private bool _writesCheckpoints;
    private long _lastRemainder;
    private bool _isPrimary;
    private TimeSpan _extend;

    /// <summary>Whether this member tracks lease expiry. Thread-safe.</summary>
    public bool IsPrimary => Volatile.Read(ref _isPrimary);

    /// <summary>
    /// Called when this member is the leader and has applied the first entry of its term: it keeps the lease times from now on. Each
    /// lease restarts with its full TTL (only the old leader knew the remaining time) or with its last checkpoint, plus
    /// <paramref name="extend"/> for renewals lost during the election.
    /// </summary>
    /// <param name="extend">The election timeout.</param>
    public void Promote(TimeSpan extend)
    {
        lock (_gate)
        {
            Volatile.Write(ref _isPrimary, true);
            _extend = extend;
            LeaseEntry[] leases = [.. _leases.Values];
            foreach (LeaseEntry lease in leases)
            {
                lease.Expiry = ExpiryAfter(extend, lease.SecondsToRun);
                ScheduleCheckpoint(lease);
                if (lease.HasForeignCheckpoint)
                    _foreignCheckpoints.Add(lease);
            }

            _heap.Fill(leases);
        }
    }

    /// <summary>
    /// Called when this member is not the leader (any more): no lease expires here, and renewals, as well as waiters for the end
    /// of a lease, are referred to the leader. Idempotent.
    /// </summary>
    public void Demote()
    {
        List<LeaseEndWaiter> waiters = [];
        lock (_gate)
        {
            Volatile.Write(ref _isPrimary, false);
            _heap.Clear();
            _checkpointsDue.Clear();
            _foreignCheckpoints.Clear();
            foreach (LeaseEntry lease in _leases.Values)
            {
                lease.Expiry = LeaseEntry.Never;
                lease.CheckpointAt = LeaseEntry.Never;
                if (TakeWaiters(lease) is { } ofLease)
                    waiters.AddRange(ofLease);
            }
        }

        waiters.ForEach(w => w.End(LeaseEnd.Demoted));
    }

    /// <summary>
    /// Sets whether all members reset a lease's checkpoint when they renew the lease. A member that does not (etcd without the feature gate
    /// LeaseCheckpoint) would as leader start with an outdated remaining time. With such a member, no checkpoints are written, and the
    /// primary resets existing ones. Thread-safe.
    /// </summary>
    public void AllowCheckpoints(bool resetByAll)
    {
        if (!ChangesCheckpoints(resetByAll))
            return;

        lock (_gate)
        {
            Volatile.Write(ref _writesCheckpoints, resetByAll);
            _checkpointsDue.Clear();
            foreach (LeaseEntry lease in _leases.Values)
            {
                lease.CheckpointAt = LeaseEntry.Never;
                if (_isPrimary)
                    ScheduleCheckpoint(lease);
            }
        }
    }

    /// <summary>Whether <see cref="AllowCheckpoints"/> would change anything. Thread-safe.</summary>
    public bool ChangesCheckpoints(bool resetByAll) => _options.Checkpoints is null && Volatile.Read(ref _writesCheckpoints) != resetByAll;

    /// <summary>
    /// Restarts the TTL of a lease that has not expired. It promises the client nothing, so it needs no confirmed leadership. Thread-safe.
    /// </summary>
    public void Extend(LeaseId id)
    {
        lock (_gate)
        {
            if (_isPrimary && _leases.TryGetValue(id, out LeaseEntry? lease) && lease.Expiry > _time.GetTimestamp())
                StartTime(lease, lease.TtlSeconds);
        }
    }

    /// <summary>
    /// Restarts a lease's TTL. Thread-safe. The caller must first confirm by a read index that this member still leads: a leader
    /// that was deposed without knowing must not report a renewal (etcd issue 15247).
    /// </summary>
    /// <returns>The granted TTL, or the reason for a refusal.</returns>
    public LeaseRenewal Renew(LeaseId id)
    {
        lock (_gate)
        {
            if (!_isPrimary)
                return new LeaseRenewal(LeaseStatus.NotPrimary, 0);

            if (!_leases.TryGetValue(id, out LeaseEntry? lease))
                return new LeaseRenewal(LeaseStatus.NotFound, 0);

            // The revoke may already be in the log: the client would lose the lease despite a successful renewal.
            if (lease.Expiry <= _time.GetTimestamp())
                return new LeaseRenewal(LeaseStatus.ExpiredPending, 0);

            StartTime(lease, lease.TtlSeconds);
            Metrics.Renewed.Add();
            // A checkpoint still on its way enters the log after this renewal, but has the remaining time from before it.
            bool hasCheckpoint = lease.CheckpointSeconds > 0 || lease.PendingCheckpoint != 0;
            return new LeaseRenewal(LeaseStatus.Ok, lease.TtlSeconds, hasCheckpoint, lease.PendingCheckpoint);
        }
    }

    /// <summary>
    /// A renewal's zero checkpoint has been applied, and it follows every checkpoint that the renewal found pending. Thread-safe.
    /// </summary>
    public void EndCheckpoint(LeaseId id, in LeaseRenewal renewal)
    {
        lock (_gate)
        {
            if (_leases.TryGetValue(id, out LeaseEntry? lease) && lease.PendingCheckpoint == renewal.PendingCheckpoint)
                lease.PendingCheckpoint = 0;
        }
    }

    /// <summary>
    /// Calls back once, when the lease is revoked or this member stops being primary; at once if that has already happened.
    /// Thread-safe. The callback runs on the thread that caused it and must return at once.
    /// </summary>
    /// <returns>Dispose it to unregister the callback.</returns>
    public IDisposable NotifyEnd(LeaseId id, Action<LeaseEnd> whenEnded)
    {
        LeaseEnd end;
        lock (_gate)
        {
            if (_isPrimary && _leases.TryGetValue(id, out LeaseEntry? lease))
            {
                var waiter = new LeaseEndWaiter(this, lease, whenEnded);
                (lease.Waiters ??= []).Add(waiter);
                return waiter;
            }

            end = _isPrimary ? LeaseEnd.Revoked : LeaseEnd.Demoted;
        }

        whenEnded(end);
        return NothingToDispose.Instance;
    }

    /// <summary>
    /// Whether <see cref="TakeDue"/> may return anything. Thread-safe. Never waits for the lock, whose holder
    /// may be visiting every lease.
    /// </summary>
    public bool HasDue
    {
        get
        {
            if (!_gate.TryEnter())
                return IsPrimary;

            try
            {
                long now = _time.GetTimestamp();
                return _isPrimary
                    && (_foreignCheckpoints.Count > 0
                        || _heap.Earliest is { } lease && lease.DueAt <= now
                        || _checkpointsDue.TryPeek(out (LeaseEntry Lease, long DueAt) first) && first.DueAt <= now);
            }
            finally
            {
                _gate.Exit();
            }
        }
    }

    /// <summary>
    /// Returns what must go into the log. An expired lease is returned once, and again only if its revoke was not applied within the
    /// retry time. Before proposing anything, the caller must confirm that it still leads: after a pause, others may have renewed these
    /// leases.
    /// </summary>
    /// <param name="expiredMax">The most leases to return.</param>
    /// <returns>The ids, the longest expired first; and the remaining times of long leases that have run for a while.</returns>
    public (List<LeaseId> Expired, List<LeaseRecord> Checkpoints) TakeDue(int expiredMax)
    {
        lock (_gate)
        {
            List<LeaseRecord> checkpoints = [];
            TakeCheckpoints(checkpoints);
            List<LeaseId> expired = [];
            long now = _time.GetTimestamp();
            while (_isPrimary && expired.Count < expiredMax && _heap.Earliest is { } lease && lease.DueAt <= now)
            {
                expired.Add(lease.Id);
                _heap.Set(lease, now + Ticks(_options.RevokeRetry));
            }

            return (expired, checkpoints);
        }
    }

    internal void Forget(LeaseEntry lease, LeaseEndWaiter waiter)
    {
        lock (_gate)
            lease.Waiters?.Remove(waiter);
    }

    private static List<LeaseEndWaiter>? TakeWaiters(LeaseEntry lease)
    {
        List<LeaseEndWaiter>? waiters = lease.Waiters;
        lease.Waiters = null;
        return waiters;
    }

    private void StartTime(LeaseEntry lease, long seconds)
    {
        lease.Expiry = ExpiryAfter(TimeSpan.Zero, seconds);
        _heap.Set(lease, lease.Expiry);
        ScheduleCheckpoint(lease);
    }

    /// <summary>
    /// Schedules a checkpoint if the lease has more time left than the interval; shorter leases are not worth a log entry. If checkpoints
    /// are off, schedules the reset of an existing one until it is done.
    /// </summary>
    private void ScheduleCheckpoint(LeaseEntry lease)
    {
        bool isDue = _writesCheckpoints ? lease.SecondsToRun > (long)_options.CheckpointInterval.TotalSeconds : lease.CheckpointSeconds > 0;
        if (!isDue)
            return;

        long now = _time.GetTimestamp();
        if (lease.CheckpointAt != LeaseEntry.Never && lease.CheckpointAt > now)
        {
            // Already queued: a client that renews every second must not fill the queue.
            return;
        }

        lease.CheckpointAt = now + Ticks(_writesCheckpoints ? _options.CheckpointInterval : CheckpointResetInterval);
        _checkpointsDue.Enqueue((lease, lease.CheckpointAt));
    }

    private void TakeCheckpoints(List<LeaseRecord> into)
    {
        into.AddRange(_foreignCheckpoints.Where(IsCurrent).Select(static lease => new LeaseRecord(lease.Id, lease.TtlSeconds, 0)));
        _foreignCheckpoints.Clear();
        long now = _time.GetTimestamp();
        while (_isPrimary && into.Count < Limits.LeaseCheckpointsPerEntryMax
            && _checkpointsDue.TryPeek(out (LeaseEntry Lease, long DueAt) first) && first.DueAt <= now)
        {
            _checkpointsDue.Dequeue();
            LeaseEntry lease = first.Lease;
            if (lease.CheckpointAt != first.DueAt || !IsCurrent(lease))
                continue;

            lease.CheckpointAt = LeaseEntry.Never;
            if (!_writesCheckpoints)
            {
                if (lease.CheckpointSeconds > 0)
                {
                    into.Add(new LeaseRecord(lease.Id, lease.TtlSeconds, 0));
                    ScheduleCheckpoint(lease);
                }

                continue;
            }

            long remaining = (lease.Expiry - now + _time.TimestampFrequency - 1) / _time.TimestampFrequency;
            if (remaining > 0 && remaining < lease.TtlSeconds)
            {
                lease.PendingCheckpoint = ++_lastRemainder;
                into.Add(new LeaseRecord(lease.Id, lease.TtlSeconds, remaining));
            }

            if (remaining > 0)
            {
                // The lease may be renewed again, or this checkpoint may get lost.
                ScheduleCheckpoint(lease);
            }
        }
    }

    private bool IsCurrent(LeaseEntry lease) => _leases.TryGetValue(lease.Id, out LeaseEntry? there) && ReferenceEquals(there, lease);

    private long ExpiryAfter(TimeSpan extend, long seconds)
    {
        // Int128, because the largest TTL in nanoseconds almost fills a long.
        Int128 expiry = (Int128)_time.GetTimestamp() + Ticks(extend) + ((Int128)seconds * _time.TimestampFrequency);
        return (long)Int128.Min(expiry, LeaseEntry.Never - 1);
    }

    private long Ticks(TimeSpan duration) => (long)(duration.TotalSeconds * _time.TimestampFrequency);

    private sealed class NothingToDispose : IDisposable
    {
        public static readonly NothingToDispose Instance = new();

        public void Dispose()
        {
        }
    }
}
