using Etcd.Server.Primitives;

namespace Etcd.Server.Admission;

/// <content>
/// Reclaims memory by eviction. An evicted holder stops counting immediately, though its buffers are freed a moment later.
/// </content>
internal sealed partial class AdmissionControl
{
    /// <summary>
    /// How long a holder may make no progress while others need its memory. Network buffers can hide a slow client's progress for longer
    /// than this. So while stalled holders hold too little to be the cause of a shortage, <see cref="LongStallTimeout"/> applies instead.
    /// </summary>
    public static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(1);

    public static readonly TimeSpan LongStallTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The most time that a reader can save up by being faster than the minimum rate.</summary>
    public static readonly TimeSpan ReadCreditMax = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan PatienceWithFiles = TimeSpan.FromMilliseconds(Limits.ClientStallMilliseconds);

    // A scan visits every holder, so after a scan that finds nothing to evict, a flood of refusals must not repeat it each time.
    private static readonly TimeSpan ScanInterval = TimeSpan.FromMilliseconds(10);

    private long _nextScan;
    private long _nextLastingScan;
    private long _nextSharingScan;
    private long _nextOverdraftScan;
    private long _nextFilesScan;

    private long FewBytes => (LimitBytes - Volatile.Read(ref _lastingBytes)) / 4;

    /// <summary>Adjusts the limit to the size of the state, and evicts overdue holders. Call it regularly.</summary>
    public void Tick(long stateBytes)
    {
        LimitBytes = Budget.ClientBytes(stateBytes);
        TickCallers();
        Reclaim();
        while (FreeBytes < 0 && EvictOldest(static _ => true, StallTimeout, ref _nextScan, FewBytes))
        {
        }

        // Other members' clients can grow the state, so refusing calls here is not enough.
        while (Volatile.Read(ref _lastingBytes) > LimitBytes && Largest() is { } largest)
            Evict(largest, Refusal.Displaced);

        while (EvictOldest(static holder => holder.PinsFiles, PatienceWithFiles, ref _nextFilesScan, rest: 10 * StallTimeout))
        {
        }
    }

    /// <summary>Evicts the watch stream that has been stalled the longest. Other streams wait for it, and it resumes without loss.</summary>
    /// <returns>False if none is stalled.</returns>
    public bool EvictForSharedBytes() =>
        EvictOldest(static holder => holder.ReleaseShared is not null, StallTimeout, ref _nextSharingScan, isUrgent: true);

    private bool EvictFor(Reservation needy, Shortage shortage) => shortage switch
    {
        Shortage.Slots => EvictOldest(holder => holder.SlotPool == needy.SlotPool, StallTimeout, ref needy.SlotPool.NextScan),
        Shortage.Lasting => EvictOldest(holder => holder != needy && holder.LastingBytes > 0, StallTimeout, ref _nextLastingScan, FewBytes),
        _ => EvictOldest(holder => holder != needy, StallTimeout, ref _nextScan, FewBytes),
    };

    /// <summary>Unsent bytes cannot be refused. If they pile up faster than stalls can be detected, this evicts without waiting.</summary>
    private void EvictIfOverdrawn()
    {
        while (-FreeBytes > Math.Max(LimitBytes / 4, Budget.CallBytesMin / 2)
            && EvictOldest(static holder => holder[MemoryUse.Unsent] > holder[MemoryUse.Response], TimeSpan.Zero, ref _nextOverdraftScan, isUrgent: true))
        {
        }
    }

    // In an urgent eviction, read credit does not protect a holder. It only decides the order.
    private bool EvictOldest(
        Func<Reservation, bool> helps, TimeSpan patience, ref long nextScan, long fewBytes = -1, TimeSpan? rest = null, bool isUrgent = false)
    {
        long now = Now;
        if (now < nextScan)
            return false;

        (Stalled essential, Stalled small, Stalled large) = (default, default, default);
        (long due, long shared) = (now - Timestamps(patience), SharedBytes);
        lock (_gate)
        {
            for (Reservation? holder = _newest; holder is not null; holder = holder.Older)
            {
                long began = holder.OverdueSince;
                if ((isUrgent ? holder.WaitingSince : began) > due || !helps(holder))
                    continue;

                // Shared events count once.
                bool shares = holder.ReleaseShared is not null;
                bool isLarge = shares || holder.Bytes > holder.SlotPool.BytesEach + BytesMin;
                ref Stalled group = ref isLarge ? ref large : ref holder.SlotPool.Kind == SlotKind.Essential ? ref essential : ref small;
                group.Add(holder, began, holder.Bytes + (shares ? shared : 0));
                shared = shares ? 0 : shared;
            }
        }

        // Only the group with the most memory is the cause. Evicting from another would not help, and may cost a lease: a keep-alive's first
        // request is late if it queues behind a flood of calls on its connection.
        Stalled cause = large.Bytes > small.Bytes ? large : small;
        cause = essential.Bytes > cause.Bytes ? essential : cause;
        bool areMany = essential.Bytes + small.Bytes + large.Bytes > fewBytes;
        Reservation? oldest = areMany || cause.Since <= now - Timestamps(LongStallTimeout) ? cause.Oldest : null;
        if (oldest is null)
            nextScan = now + Timestamps(rest ?? ScanInterval);
        else
            Evict(oldest, Refusal.Stalled);

        return oldest is not null;
    }

    private Reservation? Largest()
    {
        Reservation? largest = null;
        lock (_gate)
        {
            for (Reservation? holder = _newest; holder is not null; holder = holder.Older)
            {
                if (holder.SlotPool.Count > (holder.Bytes > holder.SlotPool.BytesEach ? 0 : SlotsMin) && holder.LastingBytes > (largest?.LastingBytes ?? 0))
                    largest = holder;
            }
        }

        return largest;
    }

    private void Evict(Reservation holder, Refusal reason)
    {
        if (!Close(holder))
            return;

        Refuse(reason, holder);
        holder.ReleaseShared?.Invoke();
        holder.ReservationHolder?.Evict();
    }

    internal long Timestamps(TimeSpan duration) => (long)(duration.TotalSeconds * _clock.TimestampFrequency);

    private struct Stalled
    {
        public Reservation? Oldest;
        public long Since;
        public long Bytes;

        public void Add(Reservation holder, long since, long bytes)
        {
            Bytes += bytes;
            if (Oldest is null || since <= Since)
                (Oldest, Since) = (holder, since);
        }
    }
}
