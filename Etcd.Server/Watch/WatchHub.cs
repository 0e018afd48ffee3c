using System.Runtime.ExceptionServices;
using Etcd.Server.Admission;
using Etcd.Server.Auth;
using Etcd.Server.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Watch;

/// <summary>
/// Distributes the store's changes to all watchers. The hub owns the lock that guards its components, and runs them in order.
/// The apply thread only adds events to the <see cref="EventFeed"/>, and streams only queue requests. Everything else runs under the
/// lock: on the hub's thread, which calls <see cref="RunOnce"/>, or on a client's thread, which executes requests if the lock is free.
/// </summary>
/// <remarks>
/// <para><see cref="LiveDispatcher"/> delivers new events to synced watchers through an index, so an event costs only as much as the
/// watchers that match it. A watcher lags if it starts in the past, if its stream is full, or if the inbox overflowed.
/// <see cref="CatchUpReader"/> then reads the missing revisions until it is synced again. Apply therefore never waits for a watcher,
/// and memory is bounded whatever clients do.</para>
/// <para><see cref="WatchRequestProcessor"/> creates and cancels watches, <see cref="ProgressNotifier"/> reports progress, and
/// <see cref="WatchAuthorizer"/> ends the watches of users who lose access.</para>
/// </remarks>
internal sealed class WatchHub : IEventSink
{
    /// <summary>The watch ID of responses that concern no single watch.</summary>
    public const long NoWatchId = -1;

    private readonly TimeProvider _time;
    private readonly WatchHubOptions _options;
    private readonly HubSignal _wake;
    private readonly EventFeed _feed;
    private readonly WatcherRegistry _watchers;
    private readonly StreamRegistry _streams;
    private readonly WatchAuthorizer _authorizer;
    private readonly ProgressNotifier _progress;
    private readonly BurstCoalescer _bursts;
    private readonly BacklogThrottle _throttle;
    private readonly CatchUpPacer _pacer;
    private readonly LiveDispatcher _dispatcher;
    private readonly CatchUpReader _catchUp;
    private readonly Lock _gate = new();
    private ExceptionDispatchInfo? _failure;

    /// <summary>Creates a hub without streams.</summary>
    /// <param name="history">The store's history.</param>
    /// <param name="time">The clock for progress notifications.</param>
    /// <param name="wake">
    /// Called on any thread when there is work and <see cref="RunOnce"/> may not be running. It must return immediately.
    /// </param>
    /// <param name="options">The limits; null for the server's defaults.</param>
    /// <param name="admission">Limits the watchers and their unsent events; null for no limit.</param>
    public WatchHub(IEventHistory history, TimeProvider time, Action wake, WatchHubOptions? options = null, AdmissionControl? admission = null)
    {
        options ??= new WatchHubOptions();
        admission ??= new AdmissionControl(MemoryBudget.Unlimited, time, NullLogger.Instance);
        _time = time;
        _options = options;
        _wake = new HubSignal(wake);
        Backlog = new WatchBacklog(admission);
        Notifier = new StreamNotifier(options);
        _feed = new EventFeed(history, Backlog, _wake, options);
        _watchers = new WatcherRegistry(options.Seed);
        _progress = new ProgressNotifier(_feed, time, options);
        _streams = new StreamRegistry(_watchers, _progress, _feed, admission, Metrics);
        _authorizer = new WatchAuthorizer(_streams);
        _bursts = new BurstCoalescer(Notifier, _wake, time, options);
        _throttle = new BacklogThrottle(Backlog, _watchers, admission, options);
        _pacer = new CatchUpPacer(_feed, Backlog, _watchers, time, options);

        var matcher = new EventMatcher(history, Backlog, admission, options);
        var delivery = new EventDelivery(matcher, _throttle, _pacer, Metrics, options);
        _dispatcher = new LiveDispatcher(_feed, _watchers, _streams, _authorizer, matcher, delivery, _throttle, _bursts, Metrics);
        _catchUp = new CatchUpReader(_feed, _watchers, matcher, delivery, Backlog, admission.RefusalRecorder, options);
        Requests = new WatchRequestProcessor(_feed, _dispatcher, _watchers, _streams, _authorizer, _progress, _pacer, admission, _wake);
    }

    /// <summary>The hub's metrics. Any thread may read them.</summary>
    public WatchMetrics Metrics { get; } = new();

    /// <summary>The unsent events of all streams.</summary>
    public WatchBacklog Backlog { get; }

    internal WatchRequestProcessor Requests { get; }

    internal StreamNotifier Notifier { get; }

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
            Ordinal = _streams.NextOrdinal(),
            OpenedAt = _time.GetTimestamp(),
            ProgressPeriod = _progress.NextPeriod(),
        };
        memory?.ReleaseShared = stream.Close;
        _streams.Open(stream);
        _wake.Set();
        return stream;
    }

    /// <inheritdoc/>
    public void OnCommitted(ReadOnlySpan<StoreEvent> events, long revision)
    {
        // Without listeners, reading the clock twice would cost more than publishing the events.
        if (!_feed.HasListeners)
        {
            _feed.Publish(events, revision);
            return;
        }

        long preemptions = _options.ThreadPreemptions();
        long began = _time.GetTimestamp();
        _feed.Publish(events, revision);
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
    /// A snapshot was installed. Watchers continue in its history from where they are, or end as compacted if their revision is gone.
    /// </remarks>
    public void OnStoreReplaced() => _feed.PublishGap();

    /// <summary>Called on the apply thread just before users or permissions change.</summary>
    public void OnAuthChanging(AuthSnapshot next)
    {
        _authorizer.Enqueue(next);
        // The hub's thread does not run yet during the replay at startup, and the snapshots must not pile up.
        if (!_feed.HasListeners && _gate.TryEnter())
        {
            if (_streams.WithWatchers.Count == 0)
                _authorizer.ApplyChanges();

            _gate.Exit();
        }

        if (_authorizer.HasChanges)
            _wake.Set();
    }

    /// <summary>
    /// Does the next step of work: new events, requests, due progress notifications and one slice of catch-up. Only one thread at a
    /// time may call it. It may wait for a client's thread that is executing requests.
    /// </summary>
    /// <returns>
    /// When to call again unless woken before: zero if work is left, otherwise the time until a component's next timer is due, or
    /// <see cref="Timeout.InfiniteTimeSpan"/> if there is none.
    /// </returns>
    public TimeSpan RunOnce()
    {
        _wake.Reset();
        lock (_gate)
        {
            _failure?.Throw();
            _dispatcher.DispatchCommitted();
            Notifier.Flush();
            bool more = Requests.RunQueued();
            TimeSpan untilProgress = _progress.NotifyDue();
            TimeSpan untilBursts = _bursts.ReleaseDue();
            Notifier.Flush();
            TimeSpan untilResume = _pacer.ResumeDue();
            _throttle.AdmitNext();
            more |= _catchUp.ServeSlice();
            Notifier.Flush();
            more |= PublishState();
            return more ? TimeSpan.Zero : Sooner(Sooner(untilProgress, untilResume), Sooner(untilBursts, _throttle.UntilNextCheck));
        }
    }

    /// <summary>
    /// Executes requests on the caller's thread if the hub's lock is free, which saves waking another thread. Otherwise wakes the hub.
    /// </summary>
    internal void Submit()
    {
        // The lock is reentrant: a nested call would run in the middle of the outer one.
        if (_gate.IsHeldByCurrentThread || !_gate.TryEnter())
        {
            _wake.Set();
            return;
        }

        bool more;
        try
        {
            WatchStream? firstDue = _progress.FirstDue;
            more = _failure is null && (Requests.RunQueued() | _watchers.NextToCatchUp() is not null | _progress.FirstDue != firstDue);
            Notifier.Flush();
            more |= PublishState();
        }
        catch (Exception e)
        {
            // This failure ends the member, not the client's call: the hub's thread rethrows it.
            _failure = ExceptionDispatchInfo.Capture(e);
            more = true;
        }
        finally
        {
            _gate.Exit();
        }

        if (more)
            _wake.Set();
    }

    private static TimeSpan Sooner(TimeSpan a, TimeSpan b) =>
        a == Timeout.InfiniteTimeSpan || (b != Timeout.InfiniteTimeSpan && b < a) ? b : a;

    /// <summary>Publishes what other threads read without the lock: the watcher counts, and whether commits must wake the hub.</summary>
    /// <returns>Whether events are pending for which the hub was not woken.</returns>
    private bool PublishState()
    {
        Metrics.SetWatchers(_watchers.Synced.Count, _watchers.SlowCount);
        return _feed.SetWakeOnCommit(_watchers.Synced.Count > 0 || Requests.IsWaitingForCommit);
    }
}
