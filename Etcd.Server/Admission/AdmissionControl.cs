using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Admission;

/// <summary>
/// Decides which client work a member accepts. All memory held for clients is a <see cref="Reservation"/> within one limit, which
/// shrinks as the state grows. Thread-safe; it never blocks, and never calls a client under its lock.
/// <list type="number">
/// <item>A reservation must leave as much free as it holds, up to an eighth of the limit. So large calls cannot starve smaller
/// ones.</item>
/// <item>Long-lived reservations leave part of the limit to short ones (<see cref="SlotKind"/>).</item>
/// <item>Before anything is refused, stalled holders are evicted, the oldest first (<see cref="StallTimeout"/>).</item>
/// <item>At a limit, callers below their fair share borrow from a headroom.</item>
/// <item>On a saturated member, calls queue for a fair-share slot (<see cref="FairShareLimiter"/>).</item>
/// </list>
/// </summary>
internal sealed partial class AdmissionControl
{
    // This many calls of each method are always admitted, so that an operator can always repair an overloaded member.
    private const int SlotsMin = 8;
    private const int BytesMin = 32 * 1024;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private readonly TimeProvider _clock;
    private Reservation? _newest;
    private long _reservedBytes;
    private long _lastingBytes;
    private long _smallBytes;
    private long _sharedBytes;
    private long _steps;
    private int _blockedConnections;
    private int _unusedConnections;

    public AdmissionControl(MemoryBudget budget, TimeProvider clock, ILogger log, IReadOnlyDictionary<string, UserLimits>? limits = null)
    {
        _clock = clock;
        Exposed = new ExposedClients(clock);
        _callerTable = new CallerTable(limits ?? new Dictionary<string, UserLimits>());
        _fairShareLimiter = new FairShareLimiter(clock, Writers);
        _ratesAt = Now;
        Budget = budget;
        RefusalRecorder = new RefusalRecorder(clock, log);
        LimitBytes = budget.ClientBytes(0);
    }

    public MemoryBudget Budget { get; }

    public RefusalRecorder RefusalRecorder { get; }

    /// <summary>The memory available to clients, given the current size of the state.</summary>
    public long LimitBytes { get; private set; }

    public long UsedBytes => Volatile.Read(ref _reservedBytes) + SharedBytes;

    public long FreeBytes => LimitBytes - UsedBytes;

    /// <summary>Unsent watch events. An event counts once, however many streams hold it.</summary>
    public long SharedBytes => Volatile.Read(ref _sharedBytes);

    /// <summary>The most that one reservation can get.</summary>
    public long LargestBytes => Math.Max(Budget.CallBytesMin, (LimitBytes - Volatile.Read(ref _lastingBytes)) / 4 * 3);

    /// <summary>
    /// Connections whose sockets accept no more data. Usually zero, in which case no call needs to check its own connection.
    /// </summary>
    internal int BlockedConnections => Volatile.Read(ref _blockedConnections);

    /// <summary>Connections that have not made a call yet. While this is zero, no call needs to check its own connection.</summary>
    internal int UnusedConnections => Volatile.Read(ref _unusedConnections);

    internal long Now => _clock.GetTimestamp();

    internal long After(TimeSpan duration) => Now + Timestamps(duration);

    /// <summary>Takes a slot and opens a reservation for it.</summary>
    /// <returns>Null if no slot or memory is free, which counts as a refusal: "too many requests".</returns>
    public Reservation? Open(SlotPool slotPool, IReservationHolder? reservationHolder = null)
    {
        var reservation = new Reservation(this, slotPool, reservationHolder) { Caller = reservationHolder?.Caller };
        Shortage shortage;
        while ((shortage = TryOpen(reservation)) != Shortage.None)
        {
            if (!EvictFor(reservation, shortage))
            {
                RefusalRecorder.Refuse(shortage == Shortage.Slots ? slotPool.Refusal : Refusal.Memory, slotPool.Name, reservationHolder);
                return null;
            }
        }

        return reservation;
    }

    /// <summary>The chunk size for a read that can be split, chosen so that memory remains for other reads.</summary>
    public long ChunkBytes(long bytesMax) => Math.Min(Math.Max(FreeBytes / 16, 64 * 1024), bytesMax);

    /// <summary>Counts watch events that streams have begun (positive) or ceased to hold.</summary>
    public void AddShared(long bytes) => Interlocked.Add(ref _sharedBytes, bytes);

    /// <summary>Reserves time for an expensive transaction, until its call ends. Large ones together get an eighth of the limit.</summary>
    /// <param name="reservation">The call.</param>
    /// <param name="steps">Its cost, in any unit.</param>
    /// <param name="stepsMax">The limit, in the same unit.</param>
    /// <exception cref="EtcdErrorException">There is not enough.</exception>
    public void ReserveSteps(Reservation reservation, long steps, long stepsMax)
    {
        lock (_gate)
        {
            bool isLarge = reservation.Steps + steps > stepsMax / 64;
            if (_steps + steps <= (isLarge && _steps > reservation.Steps ? stepsMax / 8 : stepsMax) && !reservation.HasEnded)
            {
                _steps += steps;
                reservation.Steps += steps;
                return;
            }
        }

        throw Refuse(reservation.Steps + steps > stepsMax ? Refusal.TxnSize : Refusal.WriteQueue, reservation).ToException();
    }

    /// <inheritdoc cref="RefusalRecorder.Refuse"/>
    public EtcdError Refuse(Refusal reason, Reservation call) => RefusalRecorder.Refuse(reason, call.SlotPool.Name, call.ReservationHolder);

    internal EtcdError? Add(Reservation reservation, MemoryUse memoryUse, long bytes) => EvictAndAdd(reservation, memoryUse, bytes) switch
    {
        Shortage.None => null,
        Shortage.Ended => EtcdErrors.TooManyRequests,
        Shortage.Size => Refuse(Refusal.CallSize, reservation),
        _ => Refuse(Refusal.Memory, reservation),
    };

    internal void CountBlocked(int change) => Interlocked.Add(ref _blockedConnections, change);

    internal void CountUnused(int change) => Interlocked.Add(ref _unusedConnections, change);

    /// <summary>Makes a holder a candidate for eviction. Most short calls never wait for their clients, and so never get here.</summary>
    internal void MarkEvictable(Reservation reservation)
    {
        lock (_gate)
        {
            if (!reservation.IsListed && !reservation.HasEnded)
                Link(reservation);
        }
    }

    internal void ReleaseSteps(Reservation reservation)
    {
        lock (_gate)
            (_steps, reservation.Steps) = (_steps - reservation.Steps, 0);
    }

    internal bool TryAdd(Reservation reservation, MemoryUse memoryUse, long bytes) => AddIfFits(reservation, memoryUse, bytes, mayBorrow: false) == Shortage.None;

    internal async ValueTask WaitAsync(Reservation reservation, MemoryUse memoryUse, long bytes, CancellationToken cancellation)
    {
        while (EvictAndAdd(reservation, memoryUse, bytes - reservation[memoryUse]) is Shortage.Memory or Shortage.Lasting)
            await Task.Delay(RetryInterval, _clock, cancellation);

        // The memory is reserved by now, unless waiting cannot help. In that case this throws.
        reservation.Hold(memoryUse, bytes);
    }

    internal void Change(Reservation reservation, MemoryUse memoryUse, long bytes, bool isRelative)
    {
        bool hasGrown;
        lock (_gate)
        {
            if (reservation.HasEnded)
                return;

            long size = isRelative ? reservation[memoryUse] + bytes : bytes;
            hasGrown = size > reservation[memoryUse];
            Resize(reservation, memoryUse, size);
        }

        if (hasGrown)
            EvictIfOverdrawn();
    }

    /// <returns>False if it had already ended.</returns>
    internal bool Close(Reservation reservation)
    {
        lock (_gate)
        {
            if (reservation.HasEnded)
                return false;

            reservation.HasEnded = true;
            Count(reservation, -1);
            reservation.SlotPool.Count--;
            reservation.Caller?.Count(reservation.SlotPool, -1);
            CountWatchers(reservation, -reservation.Watchers);
            EndWork(reservation);
            (_steps, reservation.Steps) = (_steps - reservation.Steps, 0);
            reservation.Older?.Newer = reservation.Newer;
            reservation.Newer?.Older = reservation.Older;
            if (_newest == reservation)
                _newest = reservation.Older;

            (reservation.Older, reservation.Newer) = (null, null);
            return true;
        }
    }

    private static bool IsSmall(Reservation reservation) => reservation.SlotPool.Kind == SlotKind.Short && reservation.Bytes <= BytesMin;

    private Shortage TryOpen(Reservation reservation)
    {
        SlotPool slotPool = reservation.SlotPool;
        lock (_gate)
        {
            slotPool.Index = slotPool.Index < 0 ? _slotKinds++ : slotPool.Index;
            Shortage shortage = slotPool.Count < SlotsMin ? Shortage.None
                : slotPool.Count >= slotPool.Max && !TryBorrowSlot(reservation) ? Shortage.Slots
                : CheckOrBorrow(reservation, slotPool.BytesEach, reservation.LastingBytes);
            if (shortage != Shortage.None && (shortage, slotPool.Kind) != (Shortage.Memory, SlotKind.Essential))
                return shortage;

            Count(reservation, +1);
            slotPool.Count++;
            reservation.Caller?.Count(slotPool, +1);
            reservation.Caller?.Calls += slotPool.Refusal == Refusal.Calls ? 1 : 0;
            if (slotPool.Kind != SlotKind.Short)
                Link(reservation);

            return Shortage.None;
        }
    }

    private void Link(Reservation reservation)
    {
        _newest?.Newer = reservation;
        (reservation.Older, reservation.IsListed, _newest) = (_newest, true, reservation);
    }

    private Shortage EvictAndAdd(Reservation reservation, MemoryUse memoryUse, long bytes)
    {
        Shortage shortage;
        do
            shortage = AddIfFits(reservation, memoryUse, bytes, mayBorrow: true);
        while (shortage is Shortage.Memory or Shortage.Lasting && EvictFor(reservation, shortage));

        return shortage;
    }

    private Shortage AddIfFits(Reservation reservation, MemoryUse memoryUse, long bytes, bool mayBorrow)
    {
        LargeArrayAllocator.Expect(reservation[memoryUse] + bytes);
        lock (_gate)
        {
            if (reservation.HasEnded)
                return Shortage.Ended;

            (long part, long total, long lasting) = (reservation[memoryUse], reservation.Bytes, reservation.LastingBytes);
            reservation[memoryUse] = part + bytes;
            (long more, long moreLasting) = (reservation.Bytes - total, reservation.LastingBytes - lasting);
            Shortage shortage = reservation.SlotPool.Count <= SlotsMin && reservation.Bytes <= BytesMin ? Shortage.None
                : mayBorrow ? CheckOrBorrow(reservation, more, moreLasting)
                : Check(reservation, more, moreLasting);
            reservation[memoryUse] = part;
            if (shortage == Shortage.None)
                Resize(reservation, memoryUse, part + bytes);

            return shortage;
        }
    }

    /// <summary>Checks whether a reservation may grow.</summary>
    /// <param name="grown">The reservation at its new size, which the totals do not include yet.</param>
    /// <param name="more">Its growth in bytes.</param>
    /// <param name="moreLasting">The long-lived part of that growth.</param>
    private Shortage Check(Reservation grown, long more, long moreLasting)
    {
        long limit = LimitBytes;
        if (moreLasting > 0 && _lastingBytes + moreLasting > limit / 8 * (grown.SlotPool.Kind == SlotKind.Essential ? 7 : 6))
            return Shortage.Lasting;

        long passing = grown.Bytes - grown.LastingBytes;
        if (passing > LargestBytes)
            return Shortage.Size;

        // Small calls have their own allowance: unsent bytes cannot be refused, so large calls can use up what they should leave free.
        if (IsSmall(grown) && _smallBytes + more <= limit / 32)
            return Shortage.None;

        // A large call that is nearly alone may exceed the limit. Otherwise a small heap could never serve a request of the maximum size.
        bool isAlone = passing > limit / 8 && UsedBytes + more - (_lastingBytes + moreLasting) - passing <= limit / 4;
        return more == 0 || isAlone || UsedBytes + more + Math.Min(grown.Bytes, limit / 8) <= limit ? Shortage.None : Shortage.Memory;
    }

    private void Resize(Reservation reservation, MemoryUse memoryUse, long bytes)
    {
        Count(reservation, -1);
        reservation[memoryUse] = bytes;
        Count(reservation, +1);
    }

    private void Count(Reservation reservation, int sign)
    {
        (long bytes, long lasting) = (sign * reservation.Bytes, sign * reservation.LastingBytes);
        _reservedBytes += bytes;
        _lastingBytes += lasting;
        _smallBytes += IsSmall(reservation) ? bytes : 0;
        reservation.Caller?.Bytes += bytes;
        reservation.Caller?.LastingBytes += lasting;
    }

    private enum Shortage
    {
        None,
        Slots,
        Lasting,
        Memory,
        Size,
        Ended,
    }
}
