using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;

namespace Etcd.Server.Admission;

/// <content>Tracks usage per caller, and enforces fair shares (<see cref="FairShareLimiter"/>) and <see cref="UserLimits"/>.</content>
internal sealed partial class AdmissionControl
{
    /// <summary>The minimum number of requests that a stream may serve per fair-share slot.</summary>
    public const int BurstRequests = 32;

    /// <summary>
    /// The requests that a stream may serve for each second that it waited. The watches of its locks and its cancel requests queue
    /// behind a burst, so the backlog must drain.
    /// </summary>
    public const int PacedRequestsPerSecond = 1000;

    private const int LeaseChecksMax = 4096;

    private static readonly TimeSpan IdleTimeMax = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan RateInterval = TimeSpan.FromSeconds(1);

    private readonly CallerTable _callerTable;
    private readonly FairShareLimiter _fairShareLimiter;
    private long _ratesAt;
    private long _writingBytes;
    private long _indexingBytes;

    /// <summary>Whether a lease still exists. Any thread.</summary>
    public Predicate<LeaseId> LeaseExists { get; init; } = static _ => false;

    /// <inheritdoc cref="FairShareLimiter.IsSaturated"/>
    public bool IsSaturated => _fairShareLimiter.IsSaturated;

    /// <summary>The bytes that writes in progress will add to the store and the index, as reported to <see cref="CountWriting"/>.</summary>
    public (long Store, long Index) Writing => (Volatile.Read(ref _writingBytes), Volatile.Read(ref _indexingBytes));

    public ClusterWriters Writers { get; } = new();

    public ExposedClients Exposed { get; }

    public Caller CallerOf(string name, bool isUser)
    {
        lock (_gate)
            return _callerTable.Find(name, isUser, Now);
    }

    public List<CallerUsage> Usage()
    {
        lock (_gate)
            return _callerTable.All.ConvertAll(static caller => caller.Usage());
    }

    /// <summary>Acquires a fair-share slot for a call whose request has arrived. Does nothing if the call already has one.</summary>
    /// <param name="call">The call.</param>
    /// <param name="kind">The kind of work that the call does.</param>
    /// <param name="requestBytes">The length of its request.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>Null if the call may begin now. Otherwise a task to await, which may fail with "too many requests".</returns>
    public Task? AcquireFairShareSlot(Reservation call, WorkKind kind, int requestBytes, CancellationToken cancellation)
    {
        if (call.Caller is not { } caller || call.FairShareSlot.Kind != WorkKind.None)
            return null;

        TimeSpan? excess;
        Task<bool>? started = null;
        lock (_gate)
        {
            if (call.HasEnded || (kind == WorkKind.Relief && FairShareLimiter.TryStartRelief(call, caller.Queue)))
                return null;

            excess = caller.RequestBucket?.Take(1, _clock);
            long cost = FairShareLimiter.CallCost + requestBytes + (kind == WorkKind.List ? caller.ListBytes : 0);
            if (excess is null || caller.Limits!.ReportsOnly)
                started = _fairShareLimiter.Acquire(call, caller.Queue, kind == WorkKind.Relief ? WorkKind.Write : kind, cost);
        }

        if (excess is not null && Exceed(Refusal.UserRequests, call, excess) is { } refusal)
            return Task.FromException(refusal.ToException());

        return started is null ? null : AwaitFairShareSlotAsync(call, started, cancellation);
    }

    /// <summary>Lets other calls go first before a stream serves a burst of requests. Unlike a call, the stream is never refused.</summary>
    /// <returns>How many requests the stream may serve before it must call this again.</returns>
    public async Task<int> PaceAsync(Reservation stream, CancellationToken cancellation)
    {
        long began = Now;
        Task? started;
        lock (_gate)
            started = stream is { HasEnded: false, Caller: { } caller } ? _fairShareLimiter.Acquire(stream, caller.Queue, WorkKind.Read, FairShareLimiter.ShareMin) : null;

        try
        {
            await (started ?? Task.CompletedTask).WaitAsync(cancellation);

            // The slot is held while waiting for a thread, so the share limits how many bursts are queued ahead of other calls.
            await Task.Yield();
            double waited = Math.Min(_clock.GetElapsedTime(began).TotalSeconds, FairShareLimiter.WaitMax.TotalSeconds);
            return Math.Max(BurstRequests, (int)(waited * PacedRequestsPerSecond));
        }
        finally
        {
            ReleaseFairShareSlot(stream);
        }
    }

    /// <summary>Charges a write that is about to be proposed to its user's limit.</summary>
    /// <returns>The error for the client if its user has written too much.</returns>
    public EtcdError? ChargeWrite(Reservation call, long bytes)
    {
        if (call.Caller is { WriteBucket: { } tokenBucket })
        {
            TimeSpan? excess;
            lock (_gate)
                excess = tokenBucket.Take(bytes, _clock);

            if (excess is not null && Exceed(Refusal.UserWriteBytes, call, excess) is { } refusal)
                return refusal;
        }

        return null;
    }

    /// <summary>Undoes <see cref="ChargeWrite"/> for a write that was refused after all.</summary>
    public void RefundWrite(Reservation call, long bytes)
    {
        lock (_gate)
            call.Caller?.WriteBucket?.Refund(bytes);
    }

    /// <summary>Adds to <see cref="Writing"/> until the call ends or releases its fair-share slot.</summary>
    public void CountWriting(Reservation call, long storeBytes, long indexBytes)
    {
        lock (_gate)
        {
            if (call.HasEnded)
                return;

            (_writingBytes, call.WritingBytes) = (_writingBytes + storeBytes, call.WritingBytes + storeBytes);
            (_indexingBytes, call.IndexingBytes) = (_indexingBytes + indexBytes, call.IndexingBytes + indexBytes);
        }
    }

    /// <summary>Counts a grant in progress. Unless it is refused, <see cref="GrantedLeases.End"/> must follow.</summary>
    /// <returns>The error for the client if its user has too many leases.</returns>
    public EtcdError? BeginGrant(Reservation call, Caller caller)
    {
        // Checking two leases for each new one limits how many expired or revoked leases stay in the list.
        caller.Leases.Sweep(caller.Leases.Count >= caller.Limits?.Leases ? LeaseChecksMax / 4 : 2, LeaseExists);
        if (caller.Leases.Begin() <= (caller.Limits?.Leases ?? int.MaxValue) || Exceed(Refusal.UserLeases, call) is not { } refusal)
            return null;

        caller.Leases.End(default);
        return refusal;
    }

    /// <summary>Counts a watcher until <see cref="RemoveWatcher"/>, or until its call ends.</summary>
    /// <returns>The reason for the client if there are too many.</returns>
    public string? AddWatcher(Reservation call)
    {
        Caller? caller = call.Caller;

        // The response that cancels a watch has no metadata, so the reason text names the limit.
        if (caller?.Watchers >= caller?.Limits?.Watches && Exceed(Refusal.UserWatches, call) is { } refusal)
            return LimitTrailer.CancelReason(refusal, RefusalRecorder.LabelOf(Refusal.UserWatches));

        lock (_gate)
        {
            if (_watchers < Budget.Watchers || MayBorrowWatcher(caller))
            {
                CountWatchers(call, call.HasEnded ? 0 : +1);
                return null;
            }
        }

        return Refuse(Refusal.Watchers, call).Text;
    }

    public void RemoveWatcher(Reservation call)
    {
        lock (_gate)
            CountWatchers(call, call.HasEnded ? 0 : -1);
    }

    /// <summary>Counts a connection, or a Watch call without watchers, for the user whom a token has named, instead of its address.</summary>
    public void Assign(Reservation connection, Caller user)
    {
        SlotPool slotPool = connection.SlotPool;
        bool isExcess;
        lock (_gate)
        {
            if (connection.HasEnded || connection.Watchers > 0 || connection.Caller is { IsUser: true })
                return;

            Count(connection, -1);
            connection.Caller?.Count(slotPool, -1);
            connection.Caller = user;
            user.Count(slotPool, +1);
            Count(connection, +1);

            // The connection may have been admitted only because its address was below its fair share.
            isExcess = connection.IsBorrowed && slotPool.Count > slotPool.Max && !IsBelowShare(slotPool, user.CountIn(slotPool));
        }

        if (isExcess)
            Evict(connection, Refusal.Connections);
    }

    /// <summary>Releases the fair-share slot of a call that stays open.</summary>
    internal void ReleaseFairShareSlot(Reservation call)
    {
        lock (_gate)
            EndWork(call);
    }

    private void EndWork(Reservation call)
    {
        (_writingBytes, call.WritingBytes) = (_writingBytes - call.WritingBytes, 0);
        (_indexingBytes, call.IndexingBytes) = (_indexingBytes - call.IndexingBytes, 0);
        if (call.FairShareSlot.Kind != WorkKind.None)
            _fairShareLimiter.Release(call, call.Caller!.Queue);
    }

    private void CountWatchers(Reservation call, int change)
    {
        _watchers += change;
        call.Watchers += change;
        call.Caller?.Watchers += change;
    }

    private async Task AwaitFairShareSlotAsync(Reservation call, Task<bool> started, CancellationToken cancellation)
    {
        if (!await started.WaitAsync(cancellation))
            throw Refuse(Refusal.FairShare, call).ToException();

        cancellation.ThrowIfCancellationRequested();
    }

    /// <summary>Records that a call exceeds one of its user's limits.</summary>
    /// <returns>The error for the client; null if the limit is in report-only mode.</returns>
    private EtcdError? Exceed(Refusal limit, Reservation call, TimeSpan? retryAfter = null)
    {
        if (!call.Caller!.Limits!.ReportsOnly)
            return RefusalRecorder.Refuse(limit, call.SlotPool.Name, call.ReservationHolder, retryAfter);

        RefusalRecorder.Report(limit, call.SlotPool.Name, call.Caller);
        return null;
    }

    private void TickCallers()
    {
        long now = Now;
        List<Caller> withLeases;
        lock (_gate)
        {
            _fairShareLimiter.Tick(_callerTable.All);
            if (_clock.GetElapsedTime(_ratesAt, now) is var elapsed && elapsed >= RateInterval)
            {
                _ratesAt = now;
                foreach (Caller caller in _callerTable.All)
                    caller.UpdateRates(elapsed.TotalSeconds);

                _callerTable.ForgetIdle(now - Timestamps(IdleTimeMax), now, _clock);
            }

            withLeases = _callerTable.All.FindAll(static caller => caller.Leases.Count > 0);
        }

        foreach (Caller caller in withLeases)
            caller.Leases.Sweep(1 + (LeaseChecksMax / withLeases.Count), LeaseExists);
    }
}
