namespace Etcd.Server.Admission;

/// <content>
/// Shares slots, watchers and memory fairly. Any caller may use up a limit. After that, a caller below its fair share borrows from a
/// headroom beyond the limit, and the others are refused. Short calls return the headroom when they end. For connections and streams,
/// it is reclaimed by evicting the heaviest caller's newest ones.
/// </content>
internal sealed partial class AdmissionControl
{
    /// <summary>The headroom of a limit is the limit divided by this number.</summary>
    public const int HeadroomDivisor = 16;

    // Each reclaim scans all holders, on the thread that ticks Raft.
    private const int ReclaimsPerTickMax = 32;

    private readonly HashSet<SlotPool> _borrowedSlots = [];
    private int _slotKinds;
    private int _watchers;
    private bool _isMemoryBorrowed;

    /// <summary>Whether another caller holds more than twice as much memory as this call's caller.</summary>
    public bool IsBelowShare(Reservation? call)
    {
        lock (_gate)
            return call?.Caller is { } caller && _callerTable.IsBelowShare(caller.Bytes, static other => other.Bytes);
    }

    private bool IsBelowShare(SlotPool slotPool, int held) => _callerTable.IsBelowShare(held, other => other.CountIn(slotPool));

    private bool TryBorrowSlot(Reservation reservation)
    {
        SlotPool slotPool = reservation.SlotPool;
        if (reservation.Caller is not { } caller || slotPool.Count >= slotPool.Max + slotPool.Headroom || !IsBelowShare(slotPool, caller.CountIn(slotPool) + 1))
            return false;

        if (slotPool.Kind != SlotKind.Short)
            _borrowedSlots.Add(slotPool);

        return reservation.IsBorrowed = true;
    }

    private bool MayBorrowWatcher(Caller? caller) => caller is not null
        && _watchers < Budget.Watchers + (Budget.Watchers / HeadroomDivisor)
        && _callerTable.IsBelowShare(caller.Watchers + 1, static other => other.Watchers);

    /// <summary>Like <see cref="Check"/>, but a caller below its fair share may use the headroom.</summary>
    private Shortage CheckOrBorrow(Reservation grown, long more, long moreLasting)
    {
        Shortage shortage = Check(grown, more, moreLasting);
        if (shortage is not (Shortage.Memory or Shortage.Lasting) || grown.Caller is not { } caller)
            return shortage;

        long headroom = LimitBytes / HeadroomDivisor;
        long passing = grown.Bytes - grown.LastingBytes;
        bool fits = UsedBytes + more + Math.Min(passing, LimitBytes / 8) <= LimitBytes + headroom
            && (moreLasting == 0 || _lastingBytes + moreLasting <= LimitBytes - headroom);
        if (!fits || !_callerTable.IsBelowShare(caller.Bytes + more, static other => other.Bytes))
            return shortage;

        _isMemoryBorrowed |= moreLasting > 0;
        return Shortage.None;
    }

    private void Reclaim()
    {
        for (int i = 0; i < ReclaimsPerTickMax && NextToReclaim() is { } holder; i++)
            Evict(holder, Refusal.FairShare);
    }

    /// <summary>Picks the next holder to evict so that half of each headroom stays free; null if no eviction is needed.</summary>
    private Reservation? NextToReclaim()
    {
        lock (_gate)
        {
            _borrowedSlots.RemoveWhere(static slotPool => slotPool.Count <= slotPool.Max + (slotPool.Headroom / 2));
            if (_borrowedSlots.FirstOrDefault() is { } full)
                return NewestUnnamed(full) ?? NewestOfHeaviest(caller => caller.CountIn(full), holder => holder.SlotPool == full);

            if (_watchers > Budget.Watchers + (Budget.Watchers / HeadroomDivisor / 2))
                return NewestOfHeaviest(static caller => caller.Watchers, static holder => holder.Watchers > 0);

            _isMemoryBorrowed &= _lastingBytes > LimitBytes - (LimitBytes / HeadroomDivisor * 3 / 2);
            return _isMemoryBorrowed ? NewestOfHeaviest(static caller => caller.LastingBytes, static holder => holder.LastingBytes > 0) : null;
        }
    }

    // A connection counts for its address until a token identifies its user. That user may be the heaviest caller, whose working
    // connections must not be evicted in favor of its own new ones.
    private Reservation? NewestUnnamed(SlotPool slotPool)
    {
        if (slotPool.Refusal != Refusal.Connections || _callerTable.All.MaxBy(caller => caller.CountIn(slotPool)) is not { IsUser: true })
            return null;

        (Reservation? newest, int count) = (null, 0);
        for (Reservation? holder = _newest; holder is not null; holder = holder.Older)
        {
            if (holder.SlotPool == slotPool && holder is { IsBorrowed: true, Caller.IsUser: false })
                (newest, count) = (newest ?? holder, count + 1);
        }

        // A small number of unidentified connections is normal: other users are signing in.
        return count > slotPool.Headroom / 4 ? newest : null;
    }

    private Reservation? NewestOfHeaviest(Func<Caller, long> amount, Predicate<Reservation> helps)
    {
        Caller? heaviest = _callerTable.All.MaxBy(amount);
        Reservation? holder = _newest;
        while (holder is not null && !(holder.Caller == heaviest && helps(holder)))
            holder = holder.Older;

        return holder;
    }
}
