using Etcd.Protocol.Errors;

namespace Etcd.Server.Admission;

/// <summary>What a part of a <see cref="Reservation"/> is for.</summary>
internal enum MemoryUse
{
    /// <summary>Memory that is kept between requests: metadata and watchers.</summary>
    Kept,

    /// <summary>The request, and its copies.</summary>
    Request,

    /// <summary>Working memory for serving the request: the keys found, and their records.</summary>
    Work,

    /// <summary>The response, reserved before it is built.</summary>
    Response,

    /// <summary>Bytes that the client has not read yet. They count only as far as they exceed <see cref="Response"/>.</summary>
    Unsent,
}

/// <summary>
/// The call or connection that holds a <see cref="Reservation"/>. Any thread may call it, even after the reservation has ended.
/// </summary>
internal interface IReservationHolder
{
    string Address { get; }

    /// <summary>The caller that the reservation is charged to; null if fair shares do not apply.</summary>
    Caller? Caller => null;

    /// <summary>Records why the call was refused, for the metadata of its error.</summary>
    void Explain(Refusal reason, TimeSpan? retryAfter)
    {
    }

    /// <summary>Ends the call or the connection. Must not block.</summary>
    void Evict();
}

/// <summary>
/// The memory of one call or connection, from its first byte until its client has read the last. Reserve before allocating. Disposing releases
/// everything, and nothing can be reserved afterwards. Thread-safe; one thread at a time may raise a part with <see cref="Hold"/>.
/// </summary>
internal sealed class Reservation : IDisposable
{
    /// <summary>A part up to this size is not counted: the slot covers it.</summary>
    public const int SmallBytes = 2 * 1024;

    /// <summary>A small key-value grows by much more than its length once it is parsed. Add this for each in a response.</summary>
    public const int BytesPerKey = 48;

    /// <summary>A client that reads this fast is not stalled.</summary>
    public const int ReadBytesPerSecondMin = 64 * 1024;

    private const long NotWaiting = long.MaxValue;

    // A client that sends a byte now and then makes no progress.
    private const int ProgressBytes = 16 * 1024;

    private readonly AdmissionControl? _control;
    private readonly long _bytesMax;
    private Parts _parts;
    private long _requestAwaitedSince = NotWaiting;
    private long _readAwaitedSince = NotWaiting;
    private long _arrivedBytes;
    private long _uncreditedBytes;
    private long _readDue;

    internal Reservation(AdmissionControl control, SlotPool slotPool, IReservationHolder? reservationHolder) => (_control, SlotPool, ReservationHolder) = (control, slotPool, reservationHolder);

    private Reservation(long bytesMax) => (_bytesMax, SlotPool) = (bytesMax, null!);

    /// <summary>
    /// How many copies of a response exist at the same time: one in its buffer and one in the connection's, or more as JSON.
    /// </summary>
    public int ResponseCopies { get; set; } = 2;

    /// <summary>
    /// Whether the call keeps store files from being deleted. Such a call may not stall for long, even if memory is plentiful.
    /// </summary>
    public bool PinsFiles { get; set; }

    /// <summary>Releases what the holder shares with others, at the moment of its eviction; null if it shares nothing.</summary>
    public Action? ReleaseShared { get; set; }

    /// <summary>Whether the service is ready for the next request. If not, the client's requests pile up in the connection.</summary>
    public bool IsReading { get; set; }

    /// <summary>Whether it was disposed of or evicted.</summary>
    public bool HasEnded { get; internal set; }

    /// <summary>Whether a response waits for the client to read.</summary>
    public bool AwaitsRead => Volatile.Read(ref _readAwaitedSince) != NotWaiting;

    /// <summary>Whether a request has begun or is due, and waits for the client to send.</summary>
    public bool AwaitsRequest => Volatile.Read(ref _requestAwaitedSince) != NotWaiting;

    /// <inheritdoc cref="IReservationHolder.Caller"/>
    public Caller? Caller { get; internal set; }

    internal SlotPool SlotPool { get; }

    internal IReservationHolder? ReservationHolder { get; }

    /// <summary>
    /// Since when the holder has waited for its client without progress; <see cref="long.MaxValue"/> if it is not waiting.
    /// </summary>
    internal long WaitingSince => Math.Min(Volatile.Read(ref _requestAwaitedSince), Volatile.Read(ref _readAwaitedSince));

    /// <summary>
    /// Like <see cref="WaitingSince"/>, but a wait for a read starts only when the credit from <see cref="Sent"/> has run out.
    /// </summary>
    internal long OverdueSince =>
        Math.Min(Volatile.Read(ref _requestAwaitedSince), Math.Max(Volatile.Read(ref _readAwaitedSince), Volatile.Read(ref _readDue)));

    // The rest is guarded by the control's lock.
    internal long Bytes => KeptBytes + Math.Max(this[MemoryUse.Response], this[MemoryUse.Unsent]);

    internal long LastingBytes => SlotPool.Kind == SlotKind.Short ? 0 : KeptBytes;

    internal long Steps { get; set; }

    internal FairShareSlot FairShareSlot;

    internal long WritingBytes { get; set; }

    internal long IndexingBytes { get; set; }

    /// <summary>The bytes that the call's write was charged against the quota reserve.</summary>
    internal long ReserveBytes { get; set; }

    internal int Watchers { get; set; }

    /// <summary>Whether the slot was borrowed from the headroom.</summary>
    internal bool IsBorrowed { get; set; }

    internal bool IsListed { get; set; }

    internal Reservation? Older { get; set; }

    internal Reservation? Newer { get; set; }

    private long KeptBytes => SlotPool.BytesEach + this[MemoryUse.Kept] + this[MemoryUse.Request] + this[MemoryUse.Work];

    public long this[MemoryUse memoryUse]
    {
        get => _parts[(int)memoryUse];
        internal set => _parts[(int)memoryUse] = value;
    }

    /// <summary>A reservation outside of any member's budget, which limits each part by itself. For one thread.</summary>
    public static Reservation Within(long bytesMax) => new(bytesMax);

    /// <summary>Raises a part to this size, unless it is already larger.</summary>
    /// <exception cref="EtcdErrorException">There is not enough memory.</exception>
    public void Hold(MemoryUse memoryUse, long bytes)
    {
        if (bytes > SmallBytes && bytes > this[memoryUse] && Add(memoryUse, bytes - this[memoryUse]) is { } refusal)
            throw refusal.ToException();
    }

    /// <summary>Reserves a response of this length, with its copies.</summary>
    /// <inheritdoc cref="Hold"/>
    public void HoldResponse(long bytes) => Hold(MemoryUse.Response, ResponseCopies * bytes);

    /// <summary>Like <see cref="Hold"/>, for a caller that can make do with less. It never evicts, and counts no refusal.</summary>
    public bool TryHold(MemoryUse memoryUse, long bytes) =>
        bytes <= SmallBytes || bytes <= this[memoryUse] || (_control?.TryAdd(this, memoryUse, bytes - this[memoryUse]) ?? Add(memoryUse, bytes - this[memoryUse]) is null);

    /// <summary>Like <see cref="Hold"/>, but waits for free memory, because one event wakes all its streams at the same time.</summary>
    public ValueTask HoldAsync(MemoryUse memoryUse, long bytes, CancellationToken cancellation) =>
        TryHold(memoryUse, bytes) ? default : _control!.WaitAsync(this, memoryUse, bytes, cancellation);

    /// <summary>Adds to a part.</summary>
    /// <returns>The error for the client if there is not enough memory; otherwise null.</returns>
    public EtcdError? Add(MemoryUse memoryUse, long bytes)
    {
        if (_control is not null)
            return _control.Add(this, memoryUse, bytes);

        if (this[memoryUse] + bytes > _bytesMax)
            return EtcdErrors.RequestTooLarge;

        this[memoryUse] += bytes;
        return null;
    }

    /// <summary>Takes back what <see cref="Add"/> has added.</summary>
    public void Subtract(MemoryUse memoryUse, long bytes) => _control?.Change(this, memoryUse, -bytes, isRelative: true);

    /// <summary>Sets a part regardless of the limit, for memory that is already in use.</summary>
    public void Set(MemoryUse memoryUse, long bytes)
    {
        bytes = bytes <= SmallBytes ? 0 : bytes;
        if (bytes != this[memoryUse])
            _control?.Change(this, memoryUse, bytes, isRelative: false);
    }

    public void Release(MemoryUse memoryUse) => Set(memoryUse, 0);

    public void ReleaseFairShareSlot()
    {
        if (FairShareSlot.Kind != WorkKind.None)
            _control!.ReleaseFairShareSlot(this);
    }

    /// <summary>Releases what one step of a long call has reserved: its fair-share slot, working memory, response and apply time.</summary>
    public void ReleaseStep()
    {
        ReleaseFairShareSlot();
        Release(MemoryUse.Work);
        Release(MemoryUse.Response);
        if (Steps > 0)
            _control!.ReleaseSteps(this);
    }

    /// <summary>Records the size of a read's result. The caller's next range read is expected to cost as much.</summary>
    /// <param name="bytes">The length of the response.</param>
    /// <param name="keys">The keys that the read visited, which cost time even if they are not returned; null if unknown.</param>
    public void RecordReadSize(long bytes, long? keys = null)
    {
        if (FairShareSlot.Kind != WorkKind.List)
            return;

        Caller!.NoteList(Math.Max(bytes, (keys ?? 0) * FairShareLimiter.KeyCost));

        // A scan is slow even on an idle member, so its latency is not sampled.
        if (keys is null || keys * FairShareLimiter.KeyCost > FairShareLimiter.CallCost)
            FairShareSlot.Since = null;
    }

    /// <summary>Counts a request that gRPC or the gateway refuses for its length, with their own error.</summary>
    public void CountTooLong() => _control?.Refuse(Refusal.RequestSize, this);

    /// <summary>Notes that the request is incomplete.</summary>
    /// <param name="arrivedBytes">How much of it is here.</param>
    public void AwaitRequest(long arrivedBytes)
    {
        if (AwaitsRequest && arrivedBytes < _arrivedBytes + ProgressBytes)
            return;

        _arrivedBytes = arrivedBytes;
        Await(ref _requestAwaitedSince, _control!.Now);
    }

    public void RequestArrived() => Volatile.Write(ref _requestAwaitedSince, NotWaiting);

    /// <summary>
    /// Gives the client time to read these bytes at the minimum rate. Socket buffers and flow control windows take megabytes at once and free them in
    /// large steps, so a long wait alone does not prove a stall. One thread at a time.
    /// </summary>
    public void Sent(long bytes)
    {
        if ((_uncreditedBytes += bytes) < ProgressBytes)
            return;

        long now = _control!.Now;
        long earned = _control.Timestamps(TimeSpan.FromSeconds((double)_uncreditedBytes / ReadBytesPerSecondMin));
        long saved = Math.Clamp(_readDue - now, 0, _control.Timestamps(AdmissionControl.ReadCreditMax));
        Volatile.Write(ref _readDue, now + saved + earned);
        _uncreditedBytes = 0;
    }

    /// <summary>Records that the next chunk of the response waits for the client.</summary>
    /// <param name="wholeBytes">The chunk's length, if it is long and progress within it is invisible. The client gets a second per
    /// MiB.</param>
    public void AwaitRead(int wholeBytes = 0) => Await(ref _readAwaitedSince, _control!.After(TimeSpan.FromSeconds(wholeBytes >> 20)));

    public void ClientRead() => Volatile.Write(ref _readAwaitedSince, NotWaiting);

    /// <inheritdoc/>
    public void Dispose() => _control?.Close(this);

    private void Await(ref long since, long now)
    {
        Volatile.Write(ref since, now);
        if (!IsListed)
            _control!.MarkEvictable(this);
    }

    [System.Runtime.CompilerServices.InlineArray(5)]
    private struct Parts
    {
        private long _first;
    }
}
