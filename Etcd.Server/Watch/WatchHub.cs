using System.Runtime.ExceptionServices;
using Etcd.Server.Admission;
using Etcd.Server.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Watch;

/// <summary>
/// Distributes the store's changes to all watchers. The apply thread puts committed events into an inbox and streams put requests
/// into a queue. Watchers, ring and indexes are touched only under the hub's lock: by the hub's thread, which calls
/// <see cref="RunOnce"/>, or by a client's thread, which executes requests if the lock is free.
/// </summary>
/// <remarks>
/// <para>An event reaches synced watchers through an index, so it costs only what matches it, and its bytes are shared. A watcher
/// lags if it starts in the past, if its stream is full, or if the inbox overflowed. It then reads the missing revisions from the
/// ring of newest events or from the store, in slices shared with others that need the same revisions, until it is synced again.
/// So apply never waits for a watcher, and memory is bounded whatever clients do.</para>
/// <para>A request is executed only once the hub has reached the revision that readers could see when the request was made.
/// So a client that saw revision N gets an answer of N or later, and a watch that it then creates starts after N.</para>
/// </remarks>
internal sealed partial class WatchHub : IEventSink
{
    /// <summary>The watch id of responses that concern no single watch.</summary>
    public const long NoWatchId = -1;

    private readonly IEventHistory _history;
    private readonly TimeProvider _time;
    private readonly Action _wake;
    private readonly WatchHubOptions _options;
    private readonly AdmissionControl _admission;
    private readonly CommitInbox _inbox;
    private readonly EventRing _ring;
    private readonly WatcherIndex _synced;
    private readonly WatcherIndex _behind;
    private readonly LinkedList<Watcher> _turns = [];
    private readonly Random _random;
    private readonly List<Interest> _hits = [];
    private readonly List<Interest> _touched = [];
    private readonly List<WatchStream> _toNotify = [];
    private readonly Lock _turn = new();
    private ExceptionDispatchInfo? _failure;
    private long _revision;
    private long _ordinal;
    private int _woken;
    private bool _requestWaits;

    // Whether commits must wake the hub at once. Lagging watchers do not need that: they look for themselves in their turn.
    private bool _commitsAwaited;

    /// <summary>Creates a hub without streams.</summary>
    /// <param name="history">The store's history.</param>
    /// <param name="time">The clock for progress notifications.</param>
    /// <param name="wake">
    /// Called on any thread when there is work and <see cref="RunOnce"/> may not be running; must return at once.
    /// </param>
    /// <param name="options">Bounds; null for the server's defaults.</param>
    /// <param name="admission">Limits the watchers and their unsent events; null for no limit.</param>
    public WatchHub(IEventHistory history, TimeProvider time, Action wake, WatchHubOptions? options = null, AdmissionControl? admission = null)
    {
        _history = history;
        _time = time;
        _wake = wake;
        _options = options ?? new WatchHubOptions();
        _admission = admission ?? new AdmissionControl(MemoryBudget.Unlimited, time, NullLogger.Instance);
        Backlog = new WatchBacklog(_admission);
        _random = new Random(_options.Seed);
        _revision = history.CurrentRevision;
        _inbox = new CommitInbox(_options.RingEventsMax, _options.RingBytesMax);
        _ring = new EventRing(_options.RingEventsMax, _options.RingBytesMax, _revision + 1);
        _synced = new WatcherIndex(_options.Seed);
        _behind = new WatcherIndex(_options.Seed + 1);
    }

    /// <summary>Readable at any time.</summary>
    public WatchMetrics Metrics { get; } = new();

    /// <summary>Opens a stream for one Watch call. Thread-safe.</summary>
    /// <param name="output">Notified when there is something to send.</param>
    /// <param name="memory">The reservation of the call, which counts its watchers. Evicting it closes the stream.</param>
    /// <param name="isInternal">Whether it serves a lock or an election. Its one watcher is then part of the call, and is never refused.</param>
    /// <param name="access">Whose permissions apply; null for no checks.</param>
    /// <returns>The stream; close it when the call ends.</returns>
    public WatchStream OpenStream(IWatchOutput output, Reservation? memory = null, bool isInternal = false, IWatchAccess? access = null)
    {
        var stream = new WatchStream(this, output, _options, memory)
        {
            IsInternal = isInternal,
            Access = access,
            Ordinal = Interlocked.Increment(ref _ordinal),
            OpenedAt = _time.GetTimestamp(),
            ProgressPeriod = NextProgressPeriod(),
        };
        memory?.ReleaseShared = stream.Close;
        Metrics.Opened(stream);
        _inbox.Listen(+1);
        Signal();
        return stream;
    }

    /// <inheritdoc/>
    public void OnCommitted(ReadOnlySpan<StoreEvent> events, long revision)
    {
        // Without listeners, reading the clock twice would cost more than the hand-over.
        if (!_inbox.HasListeners)
        {
            HandOver(events, revision);
            return;
        }

        long preemptions = _options.ThreadPreemptions();
        long began = _time.GetTimestamp();
        HandOver(events, revision);
        TimeSpan held = _time.GetElapsedTime(began);
        if (_options.ThreadPreemptions() == preemptions)
        {
            Metrics.ApplyHeld.Observe(held);
        }
        else
        {
            Metrics.ApplyPreempted.Add();
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// A snapshot was installed: watchers continue in its history from where they are, or end as compacted if their revision
    /// is gone.
    /// </remarks>
    public void OnStoreReplaced()
    {
        _inbox.Replaced(_history.CurrentRevision);
        Signal();
    }

    /// <summary>
    /// Does the next piece of work: new events, requests, due progress notifications, one slice of catch-up. One thread at
    /// a time; it may wait for a client's thread that is executing requests.
    /// </summary>
    /// <returns>
    /// When to call again unless woken before: zero if work is left, else the time to the next progress notification, end of a
    /// stream's rest or burst, or check of the backlog; <see cref="Timeout.InfiniteTimeSpan"/> if none is due.
    /// </returns>
    public TimeSpan RunOnce()
    {
        Interlocked.Exchange(ref _woken, 0);
        lock (_turn)
        {
            _failure?.Throw();
            TakeCommitted();
            NotifyStreams();
            bool more = RunRequests();
            TimeSpan untilProgress = RunProgressTimers();
            TimeSpan untilBursts = EndBursts();
            NotifyStreams();
            TimeSpan untilRested = EndRests();
            MakeRoom();
            more |= CatchUpSlice();
            NotifyStreams();
            more |= EndTurn();
            return more ? TimeSpan.Zero : Sooner(Sooner(untilProgress, untilRested), Sooner(untilBursts, UntilRoomCheck));
        }
    }

    /// <summary>
    /// Executes requests on the caller's thread if the hub's lock is free, which saves waking another thread. Otherwise wakes the hub.
    /// </summary>
    internal void Submit()
    {
        // The lock is reentrant: a nested call would run in the middle of the outer one.
        if (_turn.IsHeldByCurrentThread || !_turn.TryEnter())
        {
            Signal();
            return;
        }

        bool more;
        try
        {
            WatchStream? nextBeat = _progressTimers.Min;
            more = _failure is null && (RunRequests() | FirstToServe() is not null | _progressTimers.Min != nextBeat);
            NotifyStreams();
            more |= EndTurn();
        }
        catch (Exception e)
        {
            // This failure ends the member, not the client's call: the hub's thread rethrows it.
            _failure = ExceptionDispatchInfo.Capture(e);
            more = true;
        }
        finally
        {
            _turn.Exit();
        }

        if (more)
            Signal();
    }

    /// <summary>
    /// Notes that a stream has something to send. Streams are notified at the end of a step; notifying at once would send one piece
    /// per event.
    /// </summary>
    internal void NotifyLater(WatchStream stream)
    {
        if (!stream.TryBeginNotify())
            return;

        _toNotify.Add(stream);
        if (_toNotify.Count == _options.NotifyBatchMax)
            NotifyStreams();
    }

    private static TimeSpan Sooner(TimeSpan a, TimeSpan b) =>
        a == Timeout.InfiniteTimeSpan || (b != Timeout.InfiniteTimeSpan && b < a) ? b : a;

    private void NotifyStreams()
    {
        if (_toNotify.Count > _options.NotifyInlineMax && _options.RunNotifications is { } run)
        {
            run(new StreamNotifications([.. _toNotify]));
        }
        else
        {
            foreach (WatchStream stream in _toNotify)
                stream.Notify();
        }

        _toNotify.Clear();
    }

    /// <summary>Updates the watcher counts and whether commits must wake the hub.</summary>
    /// <returns>Whether events were committed before the new watchers could be woken for them.</returns>
    private bool EndTurn()
    {
        Metrics.SetWatchers(_synced.Count, _behind.Count + _blockedCount);
        bool awaited = _synced.Count > 0 || _requestWaits;
        bool before = Interlocked.Exchange(ref _commitsAwaited, awaited);
        return awaited && !before && _inbox.HasPending;
    }

    private void HandOver(ReadOnlySpan<StoreEvent> events, long revision)
    {
        bool shouldWake = _inbox.Add(events, revision);
        if (_inbox.HasListeners && (shouldWake || Volatile.Read(ref _commitsAwaited)))
            Signal();
    }

    private void Signal()
    {
        if (Interlocked.Exchange(ref _woken, 1) == 0)
            _wake();
    }

    private void TakeCommitted()
    {
        CommittedBatch? taken = _inbox.Take();
        // In this order, so that the changes include all that precede these events.
        TakeAuthChanges();
        if (taken is null)
            return;

        if (taken.HasGap)
        {
            LoseTrack(taken.Revision);
        }
        else if (taken.Count > 0)
        {
            Dispatch(taken);
        }

        _revision = taken.Revision;
        _inbox.Return(taken);
    }

    /// <summary>The hub missed events up to <paramref name="revision"/>: watchers that were synced must catch up.</summary>
    private void LoseTrack(long revision)
    {
        if (revision > _revision)
        {
            foreach (Watcher watcher in _streams.SelectMany(s => s.Watchers.Values))
            {
                if (watcher.State == WatcherState.Synced && watcher.MinRevision <= revision)
                {
                    watcher.MinRevision = Math.Max(watcher.MinRevision, _revision + 1);
                    _synced.Remove(watcher);
                    Wait(watcher);
                }
            }
        }

        _ring.Reset(revision + 1);
    }

    /// <summary>Notifies streams on another thread, without the hub's lock.</summary>
    private sealed class StreamNotifications(WatchStream[] streams) : IThreadPoolWorkItem
    {
        public void Execute()
        {
            foreach (WatchStream stream in streams)
                stream.Notify();
        }
    }
}
