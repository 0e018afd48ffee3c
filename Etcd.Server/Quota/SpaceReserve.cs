using System.Runtime.InteropServices;
using Etcd.Protocol.Errors;
using Etcd.Server.Admission;

namespace Etcd.Server.Quota;

/// <summary>
/// Keeps the last part of the quota, and of the index's memory, for leases and small leased writes (--quota-reserve-percent). It refuses
/// before the proposal and below the quota, so NOSPACE is not raised, which would stop every lock. Thread-safe.
/// <para>A caller may take only as much as it leaves free, so none can exhaust the reserve. Members do not know what the others have admitted,
/// so each assumes that they all do the same.</para>
/// </summary>
/// <param name="quota">The quota.</param>
/// <param name="percent">The reserve's part of it; zero for none.</param>
/// <param name="members">The number of members.</param>
/// <param name="admission">Counts the writes in progress, and the refusals.</param>
internal sealed class SpaceReserve(SpaceQuota quota, int percent, Func<int> members, AdmissionControl admission)
{
    public const int PercentMax = 50;

    /// <summary>The largest <see cref="WriteCost"/> of a small write.</summary>
    public const int SmallBytes = 4 * 1024;

    private readonly Lock _gate = new();

    // Keyed by name, so that a caller cannot get more by pausing until admission control forgets it.
    private readonly Dictionary<(string Name, bool IsUser), long> _taken = [];
    private long _usedBytes;

    // The cost of the last ordinary write that was refused, until it would fit.
    private long _refusedBytes;

    private volatile bool _hasTicked;

    public bool IsOn => percent > 0;

    public double Share => percent / 100.0;

    /// <summary>Whether the reserve is making writes fail. Large writes can be refused before any of it is used.</summary>
    public bool IsInUse => IsOn && (UsedBytes > 0 || (Volatile.Read(ref _refusedBytes) is > 0 and var cost && StoreFreeBytes - cost <= StoreBytes));

    private long StoreBytes => quota.Bytes / 100 * percent;

    private long IndexBytes => quota.IndexBytesMax / 100 * percent;

    private long StoreFreeBytes => quota.IsLimited ? quota.Bytes - quota.CurrentBytes : long.MaxValue / 2;

    private long IndexFreeBytes => quota.IndexBytesMax - quota.IndexBytes;

    // Deletes and expiries add tombstones, which nobody can refuse. They must not take the reserve from the locks.
    private long IndexReserveLeftBytes => _hasTicked ? Math.Max(IndexFreeBytes, quota.PeakFreeBytes - quota.PeakFreeMinBytes) : IndexFreeBytes;

    private long UsedBytes => Math.Max(0, StoreBytes - StoreFreeBytes) + Math.Max(0, IndexBytes - IndexFreeBytes);

    /// <summary>Admits a write that is about to be proposed.</summary>
    /// <param name="call">Its call.</param>
    /// <param name="cost">Its <see cref="WriteCost"/>.</param>
    /// <param name="isLeased">Whether all that it adds ends with a lease.</param>
    /// <param name="indexCost">What it adds to the index, at most.</param>
    /// <returns>The error for the client; null if it is admitted.</returns>
    public EtcdError? Admit(Reservation call, long cost, bool isLeased, long indexCost = 0)
    {
        (long storeFree, long indexFree, int count) = (StoreFreeBytes, IndexFreeBytes, members());
        bool isEntitled = isLeased && cost <= SmallBytes;
        if (storeFree - cost <= StoreBytes || indexFree <= IndexBytes)
        {
            if (!isEntitled)
                Volatile.Write(ref _refusedBytes, cost);
            return isEntitled && TryTake(call, cost, Math.Min(storeFree, IndexReserveLeftBytes) / count) ? null : admission.Refuse(Refusal.Reserve, call);
        }

        // Writes in progress are not in the sizes yet. They must leave half of the reserve, or apply would raise the alarm.
        (long writing, long indexing) = admission.Writing;
        if (!isEntitled && writing > 0
            && ((writing + cost) * count > storeFree - (StoreBytes / 2) || (indexing + indexCost) * count > indexFree - (IndexBytes / 2)))
        {
            return admission.Refuse(Refusal.WriteQueue, call);
        }

        admission.CountWriting(call, cost, indexCost);
        return null;
    }

    /// <summary>Gives back what <see cref="Admit"/> took for a write that was refused after all.</summary>
    public void Refund(Reservation call)
    {
        lock (_gate)
        {
            if (call.ReserveBytes > 0 && NameOf(call) is var name && _taken.TryGetValue(name, out long taken))
                _taken[name] = Math.Max(0, taken - call.ReserveBytes);
        }
    }

    /// <summary>Gives callers back their part of the space that was freed. Call it after <see cref="SpaceQuota.Measure"/>.</summary>
    public void Tick()
    {
        long used = UsedBytes;
        if (StoreFreeBytes - Volatile.Read(ref _refusedBytes) > StoreBytes)
            Volatile.Write(ref _refusedBytes, 0);

        // A member that starts with a full index cannot tell tombstones from writes, and assumes that half of the reserve is left.
        if (IndexFreeBytes > IndexBytes || !_hasTicked)
            quota.PeakFreeMinBytes = Math.Max(0, quota.PeakFreeBytes - Math.Max(IndexFreeBytes, IndexBytes / 2));
        _hasTicked = true;

        lock (_gate)
        {
            // Sizes also fluctuate by themselves, which must not add up to a refund.
            double kept = used < _usedBytes / 8 * 7 ? (double)used / _usedBytes : 1;
            _usedBytes = kept < 1 ? used : Math.Max(used, _usedBytes);

            // Costs are estimates, and a transaction may not write at all. Nobody has taken more than is in use.
            foreach ((string, bool) caller in _taken.Keys)
                CollectionsMarshal.GetValueRefOrNullRef(_taken, caller) = Math.Min((long)(_taken[caller] * kept), 2 * used / members());

            if (used == 0)
                _taken.Clear();
        }
    }

    private (string, bool) NameOf(Reservation call)
    {
        (string, bool) name = (call.Caller?.Name ?? "", call.Caller?.IsUser ?? false);
        return _taken.Count < 2 * CallerTable.CountMax || _taken.ContainsKey(name) ? name : (CallerTable.Others, false);
    }

    private bool TryTake(Reservation call, long cost, long freeBytes)
    {
        lock (_gate)
        {
            (string, bool) name = NameOf(call);

            // The cost counts twice, to cover the tombstones that follow.
            long taken = _taken.GetValueOrDefault(name) + (2 * cost);
            if (taken > freeBytes)
                return false;

            (_taken[name], call.ReserveBytes) = (taken, 2 * cost);
            return true;
        }
    }
}
