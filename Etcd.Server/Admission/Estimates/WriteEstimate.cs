using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Admission.Estimates;

/// <summary>
/// Estimates the memory and time needed to apply a write, based on the current state. Every member must apply a committed write, so
/// this is the last chance to refuse it. Apply stays within the reserved memory even if the state changes meanwhile, but may then drop
/// the response. Not thread-safe.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="control">The admission control.</param>
/// <param name="call">The reservation of the call.</param>
internal struct WriteEstimate(MvccStore store, AdmissionControl control, Reservation call)
{
    /// <summary>How often any transaction may read the whole store.</summary>
    public const int PassesMax = 4;

    // A step is one byte read. Visiting a key takes about as long as reading this many bytes.
    private const int StepsPerKey = 256;

    // A few seconds. Nothing else is applied meanwhile.
    private const long StepsMax = 4L << 30;
    private const long StepsUncounted = 1 << 20;

    // The fields around one result.
    private const int ResultBytes = 16;

    private Cost _cost;
    private long _spentSteps;
    private long _visited;
    private bool _isRough;

    /// <summary>The size of the stored values that the write stores again (ignore_value).</summary>
    public readonly long CopiedBytes => _cost.Copied;

    private readonly long AllowedSteps => Math.Max(StepsMax, PassesMax * (store.SizeInUseBytes + (store.Records * StepsPerKey)));

    /// <summary>Whether estimating or answering a transaction reads stored keys, which may take long.</summary>
    public static bool ReadsStore(TxnRequestTree txn)
    {
        foreach (CompareCondition compare in txn.Compares)
        {
            if (!compare.RangeEnd.IsEmpty)
                return true;
        }

        return ReadsStore(txn.Success) || ReadsStore(txn.Failure);
    }

    public void Add(in PutRequestView put) => _cost = Of(put);

    public void Add(in DeleteRangeRequestView delete) => _cost = Of(delete, TxnPutSizes.None, isInTxn: false);

    /// <summary>Adds a transaction to the estimate, and reserves its apply time.</summary>
    /// <param name="txn">The transaction.</param>
    /// <param name="readsStore">See <see cref="ReadsStore(TxnRequestTree)"/>.</param>
    /// <exception cref="EtcdErrorException">The transaction is too expensive, either by itself or with those in progress.</exception>
    public void Add(TxnRequestTree txn, bool readsStore)
    {
        // Measuring visits the keys too, so a rough count comes first.
        if (readsStore)
        {
            _isRough = true;
            Spend(Of(txn, TxnPutSizes.None).Steps);
            _isRough = false;
        }

        _cost = Of(txn, own: readsStore ? null : TxnPutSizes.None);
        Spend(_cost.Steps);
    }

    /// <summary>Reserves the memory for the response until the call ends, and passes it to the command.</summary>
    /// <exception cref="EtcdErrorException">The write needs more memory than is free now, or than any call may use.</exception>
    public readonly void Reserve(RaftCommand command)
    {
        MemoryBudget budget = control.Budget;

        // Records go to the disk while a large write is applied, unless the disk is full.
        if (_cost.State > budget.QueueBytes || (store.IsDiskFull && _cost.Copied + _cost.Tombstones > control.LargestBytes))
            throw control.Refuse(Refusal.TxnSize, call).ToException();
        if (_cost.Response > Limits.WholeResponseBytesMax)
            throw control.Refuse(Refusal.CallSize, call).ToException();

        call.Hold(MemoryUse.Work, _cost.Work);
        call.HoldResponse(_cost.Response);
        (command.Memory, command.StateBytes, command.CopiedBytes) = (call, _cost.State, _cost.Copied);
    }

    private static bool ReadsStore(TxnOps ops)
    {
        foreach (TxnOp op in ops)
        {
            bool reads = op.Kind switch
            {
                TxnOpKind.Put => new PutRequestView(op.Payload.Span).NeedsPrevious,
                TxnOpKind.DeleteRange => new DeleteRangeRequestView(op.Payload.Span) is { PrevKv: true } or { RangeEnd.IsEmpty: false },
                TxnOpKind.Txn => ReadsStore(op.Nested!.Value),
                _ => true,
            };
            if (reads)
                return true;
        }

        return false;
    }

    private void Spend(long steps)
    {
        if (steps - _spentSteps <= StepsUncounted)
            return;

        control.ReserveSteps(call, steps - _spentSteps, AllowedSteps);
        _spentSteps = steps;
    }

    // The branch is only known when the transaction is applied.
    private Cost Of(TxnRequestTree txn, TxnPutSizes? own)
    {
        Cost cost = default;
        foreach (CompareCondition compare in txn.Compares)
            cost.Steps += Measure(new RangeQuery { Key = compare.Key.Span, RangeEnd = compare.RangeEnd.Span }, TxnPutSizes.None).Steps;

        return cost.Then(Of(txn.Success, own).Or(Of(txn.Failure, own)));
    }

    private Cost Of(TxnOps ops, TxnPutSizes? own)
    {
        Cost cost = default;
        foreach (TxnOp op in ops)
        {
            cost.Response += ResultBytes;
            cost = cost.Then(op.Kind switch
            {
                TxnOpKind.Range => Measure(RangeRequestReader.Read(op.Payload.Span), own ??= new TxnPutSizes(ops)),
                TxnOpKind.Put => Of(new PutRequestView(op.Payload.Span)),
                TxnOpKind.DeleteRange => Of(new DeleteRangeRequestView(op.Payload.Span), own ??= new TxnPutSizes(ops)),
                TxnOpKind.Txn => Of(op.Nested!.Value, own ??= new TxnPutSizes(ops)),
                _ => default,
            });
        }

        return cost;
    }

    private readonly Cost Of(in PutRequestView put)
    {
        int stored = put.NeedsPrevious && !_isRough ? store.SizeOf(put.Key) : 0;
        return new Cost
        {
            State = IndexMemory.OfKey(put.Key.Length) + (put.Lease.IsNone ? 0 : IndexMemory.OfLeasedKey(put.Key.Length)),
            Copied = put.IgnoreValue ? stored : 0,
            Response = put.PrevKv ? stored : 0,
            Steps = put.IgnoreValue ? 2L * stored : stored,
        };
    }

    private Cost Of(in DeleteRangeRequestView delete, TxnPutSizes own, bool isInTxn = true)
    {
        // Without a response, only a transaction's steps and a full disk need the size.
        if (!delete.PrevKv && (delete.RangeEnd.IsEmpty || !(isInTxn || store.IsDiskFull)))
            return default;

        Cost cost = Measure(new RangeQuery { Key = delete.Key, RangeEnd = delete.RangeEnd, KeysOnly = !delete.PrevKv }, own, deletes: true);
        return delete.PrevKv ? cost : cost with { Work = 0, Response = 0 };
    }

    private Cost Measure(in RangeQuery query, TxnPutSizes own, bool deletes = false)
    {
        if (_isRough)
            return default(Cost) with { Steps = query.RangeEnd.IsEmpty ? 0 : store.VisitsAtLeast(query) * StepsPerKey };

        // The rough count misses deleted keys. Both branches are measured, and only one runs.
        RangeSize size = store.Measure(query);
        Spend((_visited += size.Visited) * StepsPerKey / 2);
        size += own.In(query.Key, query.RangeEnd);
        return new Cost
        {
            Steps = (size.Visited * StepsPerKey) + size.ReadBytes(query),
            Work = size.WorkBytes(query),
            Response = size.ResponseBytes(query) + (size.ReturnedKeys(query) * Reservation.BytesPerKey),
            Tombstones = deletes ? size.KeyBytes + (size.Keys * IndexMemory.UnwrittenTombstoneBytes) : 0,
        };
    }

    private record struct Cost(long Response, long Work, long State, long Copied, long Tombstones, long Steps)
    {
        // One read runs at a time.
        public readonly Cost Then(in Cost next) => new(
            Response + next.Response, Math.Max(Work, next.Work), State + next.State, Copied + next.Copied, Tombstones + next.Tombstones, Steps + next.Steps);

        public readonly Cost Or(in Cost other) => new(
            Math.Max(Response, other.Response),
            Math.Max(Work, other.Work),
            Math.Max(State, other.State),
            Math.Max(Copied, other.Copied),
            Math.Max(Tombstones, other.Tombstones),
            Math.Max(Steps, other.Steps));
    }
}
