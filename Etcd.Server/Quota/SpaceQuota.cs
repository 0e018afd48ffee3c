using Etcd.Server.Admission;
using Etcd.Server.Admission.Estimates;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Quota;

/// <summary>
/// The size limit of the store (--quota-backend-bytes), and whether a request still fits. The store is measured periodically
/// (<see cref="Measure"/>), not for every request; as in etcd, writes in between can exceed the quota.
/// Nothing fits either while the index has used up its share of the memory. Thread-safe.
/// </summary>
internal sealed class SpaceQuota
{
    /// <summary>Share of the quota from which the operator is warned.</summary>
    public const double NearlyFullShare = 0.8;

    private readonly IStoreSize _store;
    private readonly MemoryBudget _budget;
    private readonly Func<StateSize>? _measureState;
    private long _used;
    private long _index;
    private long _held;
    private long _peak;
    private long _peakFreeMin;

    /// <summary>Creates a quota.</summary>
    /// <param name="store">The store to measure.</param>
    /// <param name="bytes">The limit; zero for etcd's default, negative for none.</param>
    /// <param name="budget">Limits the index and the leases; null for no limit.</param>
    /// <param name="measureState">Measures them.</param>
    public SpaceQuota(IStoreSize store, long bytes, MemoryBudget? budget = null, Func<StateSize>? measureState = null)
    {
        _budget = budget ?? MemoryBudget.Unlimited;
        _measureState = measureState;
        _store = store;
        Bytes = bytes == 0 ? Limits.QuotaBytesDefault : bytes;
        Measure();
    }

    /// <summary>The limit; negative if there is none.</summary>
    public long Bytes { get; }

    public bool IsLimited => Bytes >= 0;

    /// <summary>The store's size when it was last measured.</summary>
    public long UsedBytes => Volatile.Read(ref _used);

    /// <summary>The store's size now.</summary>
    public long CurrentBytes => _store.SizeBytes;

    /// <summary>The used share of the quota; zero if there is no quota.</summary>
    public double UsedShare => IsLimited ? UsedBytes / (double)Math.Max(1, Bytes) : 0;

    public bool IsNearlyFull => UsedShare >= NearlyFullShare;

    /// <summary>The memory of the index and the leases when it was last measured.</summary>
    public long IndexBytes => Volatile.Read(ref _index);

    /// <summary>The heap memory that the state took when it was last measured.</summary>
    public long HeldBytes => Volatile.Read(ref _held);

    public long IndexBytesMax => _budget.StateBytes;

    public double IndexShare => IndexBytes / (double)IndexBytesMax;

    /// <summary>Whether a <see cref="SpaceReserve"/> keeps ordinary writes below the limits.</summary>
    public bool HasReserve { get; init; }

    /// <summary>The memory that is left even if all keys are deleted, when it was last measured.</summary>
    public long PeakFreeBytes => _budget.StatePeakBytes - Volatile.Read(ref _peak);

    /// <summary>
    /// The value of <see cref="PeakFreeBytes"/> at which writes have used up the index's reserve. Set by <see cref="SpaceReserve"/>.
    /// </summary>
    public long PeakFreeMinBytes { get => Volatile.Read(ref _peakFreeMin); set => Volatile.Write(ref _peakFreeMin, value); }

    /// <summary>
    /// Whether the index is full. With a reserve, tombstones alone do not fill it: their memory was set aside, and locks must keep
    /// working.
    /// </summary>
    public bool IsIndexFull => IndexBytes >= IndexBytesMax && (!HasReserve || PeakFreeBytes <= PeakFreeMinBytes);

    public void Measure()
    {
        Volatile.Write(ref _used, _store.SizeBytes);
        StateSize state = _measureState?.Invoke() ?? default;
        Volatile.Write(ref _index, state.CountedBytes(_budget));
        Volatile.Write(ref _held, state.HeldBytes);
        Volatile.Write(ref _peak, state.PeakBytes);
    }

    /// <summary>
    /// Stops a member whose state has outgrown its heap, while it can still report that. This happens when members with more memory
    /// admitted the writes.
    /// </summary>
    /// <exception cref="InsufficientMemoryException">The state no longer fits.</exception>
    public void RequireFit()
    {
        if (HeldBytes > _budget.UsableBytes)
            throw _budget.StateTooLarge(HeldBytes);
    }

    /// <summary>Whether a request fits. One that needs no space always does.</summary>
    /// <param name="cost">The cost according to <see cref="WriteCost"/>.</param>
    public bool HasSpaceFor(long cost) => cost == 0 || (!IsIndexFull && (!IsLimited || UsedBytes + cost < Bytes));

    public bool HasSpaceFor(in PutRequestView put) => HasSpaceFor(WriteCost.Put(put));

    public bool HasSpaceFor(TxnRequestTree txn, int requestBytes) =>
        HasSpaceFor(WriteCost.AtMost(requestBytes)) || HasSpaceFor(WriteCost.Txn(txn));

    internal bool HasSpaceFor(in CommandReader command) => command.Field switch
    {
        _ when HasSpaceFor(WriteCost.AtMost(command.Payload.Length)) => true,
        CommandFields.Put => HasSpaceFor(new PutRequestView(command.Payload.Span)),
        CommandFields.Txn => HasSpaceFor(WriteCost.Txn(TxnRequestTree.Read(command.Payload))),
        CommandFields.LeaseGrant => HasSpaceFor(WriteCost.LeaseGrant),
        _ => true,
    };
}
