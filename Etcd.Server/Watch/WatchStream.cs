using System.Diagnostics.CodeAnalysis;
using Etcd.Server.Admission;

namespace Etcd.Server.Watch;

/// <summary>
/// One gRPC Watch call: requests go in as the client sent them; responses come out in the order in which they must be sent.
/// Requests are queued, and executed under the hub's lock (<see cref="Submit"/>), so the public members are callable from any thread
/// and never block. Only one thread at a time may post requests, and only one may call <see cref="TryTake"/>.
/// </summary>
/// <remarks>
/// Guarantees: a watch's "created" precedes its events; its events come in revision order, without duplicates or gaps,
/// all events of a revision in one response (or in consecutive fragments); a progress response never names a revision whose
/// events are still to come; nothing follows a watch's "canceled", except that the hub responds to a cancel request for a watch that it has
/// ended itself with a second one, as etcd does.
/// </remarks>
internal sealed partial class WatchStream
{
    /// <summary>
    /// The limit of requests whose responses the client has not taken. At the limit, the reader of client requests pauses until
    /// <see cref="PendingResponses"/> falls; otherwise a client that never reads could fill the memory (etcd also stops reading).
    /// </summary>
    public const int PendingResponsesMax = 128;

    private const int WatcherBytes = 1024;

    private readonly WatchHub _hub;
    private readonly IWatchOutput _output;
    private readonly Reservation? _memory;
    private readonly WatchBacklog _backlog;
    private readonly WatchHubOptions _options;
    private readonly Lock _gate = new();
    private readonly Queue<WatchQueueEntry> _queue = new();

    // The head of the queue, kept outside it: usually there is only one entry, and the queue stays untouched.
    private WatchQueueEntry _next;
    private int _queued;
    private long _pendingBytes;

    // Bytes of history queued since the client last emptied the queue.
    private long _windowBytes;

    // Bytes the client must still take before the next catch-up window opens; zero if no watcher waits for that.
    private long _bytesUntilWindowDrained;
    private int _pendingResponses;
    private bool _isWindowDrained;
    private bool _full;
    private bool _closed;
    private bool _notifyPending;
    private EventRun? _sending;

    internal WatchStream(WatchHub hub, IWatchOutput output, WatchHubOptions options, Reservation? memory)
    {
        _hub = hub;
        _output = output;
        _memory = memory;
        _backlog = hub.Backlog;
        _backlog.CountStreams(+1);
        _options = options;
    }

    /// <summary>The number of requests that have no response yet, or whose response the client has not taken.</summary>
    public int PendingResponses => Volatile.Read(ref _pendingResponses);

    /// <summary>Events waiting to be sent, counted per watch. Walks the queue: for metrics only.</summary>
    public long PendingEvents
    {
        get
        {
            lock (_gate)
                return EventsOf(_next) + _queue.Sum(EventsOf);

            static long EventsOf(WatchQueueEntry share) => share.Count == 0 ? 0 : (long)share.Count * share.EventsEach;
        }
    }

    /// <summary>
    /// Executes the posted requests: on this thread if the hub's lock is free, otherwise on the hub's thread. Call it after one or more of
    /// the requests below; otherwise they wait until something else wakes the hub.
    /// </summary>
    public void Submit() => _hub.Submit();

    /// <summary>Starts a watch. The response is "created", which also reports a refusal, as in etcd.</summary>
    /// <param name="request">The client's request; its memory may be reused when this returns.</param>
    public void Create(in WatchCreate request)
    {
        if (WatcherReservation?.Add(MemoryUse.Kept, BytesOf(request.KeyBytes)) is { } refusal)
        {
            Refuse(refusal.Text);
            return;
        }

        Interlocked.Increment(ref _pendingResponses);
        _hub.Requests.PostCreate(this, request);
    }

    /// <summary>
    /// Responds to a create request that the caller rejects for lack of permission: created and canceled at once, with watch id -1.
    /// etcd checks for a negative start revision first, so pass such a request to <see cref="Create"/>.
    /// </summary>
    /// <param name="reason">The response's cancel_reason.</param>
    public void Refuse(string reason)
    {
        Interlocked.Increment(ref _pendingResponses);
        _hub.Requests.PostRefuse(this, reason);
    }

    /// <summary>Ends a watch. The response is "canceled" if the watch exists; otherwise there is none.</summary>
    public void Cancel(long watchId)
    {
        Interlocked.Increment(ref _pendingResponses);
        _hub.Requests.PostCancel(this, watchId);
    }

    /// <summary>
    /// Requests a progress report. The response has watch ID -1. As in etcd, there is none if the stream has no watches or one of
    /// them lags.
    /// </summary>
    public void RequestProgress()
    {
        Interlocked.Increment(ref _pendingResponses);
        _hub.Requests.PostProgress(this);
    }

    /// <summary>Takes the next response to send.</summary>
    /// <returns>False if there is none now; <see cref="IWatchOutput.OnAvailable"/> is called when there is.</returns>
    public bool TryTake([NotNullWhen(true)] out WatchBatch? batch)
    {
        WatchQueueEntry share;
        bool canResume;
        lock (_gate)
        {
            if (!TryTakeEntry(1, out share))
            {
                batch = null;
                return false;
            }

            canResume = CheckCanResume();
        }

        batch = share.ToBatch();
        Taken(batch.RespondsToRequest ? 1 : 0, canResume);
        return true;
    }

    /// <summary>Takes the next entries to send.</summary>
    /// <param name="bytesMax">Stop after the response that exceeds this size.</param>
    /// <param name="into">Receives the entries.</param>
    /// <returns>Whether there is more; if not, <see cref="IWatchOutput.OnAvailable"/> is called when there is.</returns>
    internal bool TakeMany(int bytesMax, List<WatchQueueEntry> into)
    {
        int responses = 0;
        bool more;
        bool canResume;
        lock (_gate)
        {
            for (long left = bytesMax; left > 0 && TryTakeEntry(left, out WatchQueueEntry share);)
            {
                into.Add(share);
                left -= share.PendingBytes;
                responses += share.Single is { RespondsToRequest: true } ? 1 : 0;
            }

            more = _next.Count > 0;
            canResume = CheckCanResume();
        }

        Taken(responses, canResume);
        return more;
    }

    /// <summary>Keeps the events of a long response in the backlog while it is being sent, after it has left the queue.</summary>
    /// <param name="run">Its events; null once they are sent.</param>
    internal void Sending(EventRun? run)
    {
        lock (_gate)
        {
            if (_closed || run == _sending)
                return;

            _backlog.Count(run, +1);
            _backlog.Count(_sending, -1);
            _sending = run;
        }
    }

    /// <summary>Ends the call: cancels all its watches and drops queued responses. Idempotent.</summary>
    public void Close()
    {
        lock (_gate)
        {
            if (_closed)
                return;

            Sending(null);
            foreach (WatchQueueEntry share in _queue.Append(_next))
                _backlog.Count(share.Held, -1);

            _backlog.CountStreams(-1);
            _closed = true;
            _queue.Clear();
            _queued = 0;
            _next = default;
            _pendingBytes = 0;
        }

        _hub.Requests.PostClose(this);
    }

    // Everything below is used under the hub's lock.

    internal Dictionary<long, Watcher> Watchers { get; } = [];

    /// <summary>Watches waiting for capacity in the queue, longest wait first.</summary>
    internal List<Watcher> Blocked { get; } = [];

    /// <summary>The next id for a watch whose client chooses none.</summary>
    internal long NextId { get; set; }

    internal long OpenedAt { get; init; }

    internal bool IsInternal { get; init; }

    internal IWatchAccess? Access { get; init; }

    internal IReservationHolder? ReservationHolder => _memory?.ReservationHolder;

    /// <summary>The reservation against which watchers count; null for an internal stream, whose watcher is part of its call.</summary>
    internal Reservation? WatcherReservation => IsInternal ? null : _memory;

    /// <summary>Time between progress notifications, in ticks of the clock, jitter included.</summary>
    internal long ProgressPeriod { get; init; }

    /// <summary>Whether the hub has processed the close; later requests are ignored.</summary>
    internal bool HasEnded { get; set; }

    /// <summary>Breaks ties between streams whose progress is due at the same time.</summary>
    internal long Ordinal { get; init; }

    /// <summary>When the next progress notification is due, in clock ticks; null if no watch wants one.</summary>
    internal long? ProgressDueAt { get; set; }

    internal int ProgressWatchers { get; set; }

    /// <summary>Whether the stream gets no more history until its client has drained the window, and any pause is over.</summary>
    internal bool IsCatchUpPaused { get; set; }

    /// <summary>When the current catch-up window began, in clock ticks; null if there is none.</summary>
    internal long? WindowStartedAt { get; set; }

    /// <summary>The hub's revision when the window began.</summary>
    internal long WindowStartRevision { get; set; }

    /// <summary>Releases the memory of a watcher that has ended or was not created.</summary>
    internal void Release(int keyBytes) => WatcherReservation?.Subtract(MemoryUse.Kept, BytesOf(keyBytes));

    private static long BytesOf(int keyBytes) => WatcherBytes + (2L * keyBytes);

    /// <summary>Queues the response to a request, even if the queue is full.</summary>
    internal void Respond(WatchBatch batch)
    {
        lock (_gate)
            Append(new WatchQueueEntry(batch));

        _hub.Notifier.NotifyLater(this);
    }

    /// <summary>Queues a response unless the queue is full; a full stream stays full until half of it is taken.</summary>
    internal bool TryOffer(WatchBatch batch)
    {
        lock (_gate)
        {
            if (!_closed && !HasCapacity(batch.PendingBytes))
                return false;

            Append(new WatchQueueEntry(batch));
        }

        _hub.Notifier.NotifyLater(this);
        return true;
    }

    /// <summary>Queues the parts of one response, all or none.</summary>
    internal bool TryOffer(List<WatchBatch> parts)
    {
        lock (_gate)
        {
            if (!_closed && !HasCapacity(parts.Sum(p => (long)p.PendingBytes)))
                return false;

            foreach (WatchBatch part in parts)
                Append(new WatchQueueEntry(part));
        }

        _hub.Notifier.NotifyLater(this);
        return true;
    }

    /// <summary>
    /// Queues all parts of a response from history, or none. Returns false if the stream is full, or if its client has not yet drained the
    /// current window.
    /// </summary>
    internal bool TryOfferHistory(List<WatchBatch> parts, int windowBytes)
    {
        long bytes = parts.Sum(p => (long)p.PendingBytes);
        lock (_gate)
        {
            if (!_closed && !HasCapacity(bytes))
                return false;

            _windowBytes = _pendingBytes == 0 ? bytes : _windowBytes + bytes;
            if (!_closed && _windowBytes > windowBytes && _windowBytes > bytes)
            {
                _bytesUntilWindowDrained = _pendingBytes;
                return false;
            }

            foreach (WatchBatch part in parts)
                Append(new WatchQueueEntry(part));
        }

        _hub.Notifier.NotifyLater(this);
        return true;
    }

    /// <summary>Queues the same events for as many of the watches as fit. The caller must notify the stream.</summary>
    /// <param name="run">The events.</param>
    /// <param name="revision">The revision for the headers.</param>
    /// <param name="ids">The watch ids; must not change any more.</param>
    /// <returns>How many watches, counted from the first, got the events; for the rest the stream is full.</returns>
    internal int TryOffer(EventRun run, long revision, long[] ids)
    {
        int each = WatchQueueEntry.PendingBytesOf(run);
        int fit;
        lock (_gate)
        {
            if (_closed)
                return ids.Length;

            fit = HasCapacity(each) ? (int)Math.Clamp((_options.StreamPendingBytesMax - _pendingBytes) / each, 1, ids.Length) : 0;
            if (fit > 0)
                Append(new WatchQueueEntry(run, revision, ids, 0, fit));

            _full |= fit < ids.Length;
        }

        return fit;
    }

    /// <summary>Completes a request that needs no response.</summary>
    internal void SkipResponse() => Interlocked.Decrement(ref _pendingResponses);

    /// <summary>
    /// Whether the stream must be notified of new responses. False if a notification is already pending; so there is at most one per
    /// stream, however far the notifying threads lag behind the hub.
    /// </summary>
    internal bool TryBeginNotify()
    {
        // Releasing the queue's lock orders the enqueue before this read; the exchange in Notify does the same on the other side.
        if (Volatile.Read(ref _notifyPending))
            return false;

        _notifyPending = true;
        return true;
    }

    /// <summary>Notifies the output that responses are available.</summary>
    internal void Notify()
    {
        // Reset the flag before the output reads the queue: anything queued later triggers a new notification.
        Interlocked.Exchange(ref _notifyPending, false);
        _output.OnAvailable();
    }

    /// <summary>Takes responses that differ only in the watch id: as many as stay below the limit, plus one.</summary>
    private bool TryTakeEntry(long bytesMax, out WatchQueueEntry share)
    {
        if (_next.Count == 0)
        {
            share = default;
            return false;
        }

        MergeHead();
        int count = (int)Math.Min(_next.Count, ((bytesMax - 1) / _next.PendingBytesEach) + 1);
        share = _next.Take(count);
        if (count == _next.Count)
            _backlog.Count(share.Held, -1);

        if (count < _next.Count)
        {
            _next = _next.Skip(count);
        }
        else if (_queued > 0)
        {
            _next = _queue.Dequeue();
            _queued--;
        }
        else
        {
            _next = default;
        }

        CountTaken(share.PendingBytes);
        return true;
    }

    private void CountTaken(long bytes)
    {
        _pendingBytes -= bytes;
        _isWindowDrained |= _bytesUntilWindowDrained > 0 && (_bytesUntilWindowDrained -= bytes) <= 0;
    }

    private bool CheckCanResume()
    {
        bool canResume = _full && _pendingBytes <= _options.StreamPendingBytesMax / 2;
        _full &= !canResume;
        if (_isWindowDrained)
        {
            _isWindowDrained = false;
            _bytesUntilWindowDrained = 0;
            _windowBytes = 0;
            canResume = true;
        }

        return canResume;
    }

    private void Taken(int responses, bool canResume)
    {
        if (responses > 0)
            Interlocked.Add(ref _pendingResponses, -responses);

        if (canResume)
            _hub.Requests.PostResume(this);
    }

    // An empty queue accepts any response, however large; otherwise it could never be sent.
    private bool HasCapacity(long bytes)
    {
        _full |= _pendingBytes > 0 && _pendingBytes + bytes > _options.StreamPendingBytesMax;
        return !_full;
    }

    private void Append(in WatchQueueEntry share)
    {
        if (!_closed)
        {
            if (_next.Count == 0)
            {
                _next = share;
            }
            else
            {
                _queue.Enqueue(share);
                _queued++;
            }

            _pendingBytes += share.PendingBytes;
            _backlog.Count(share.Held, +1);
        }
    }
}
