using System.Runtime.CompilerServices;
using Etcd.Protocol.Testing;
using Etcd.Testing.Time;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Etcd.Testing;

/// <summary>
/// One clock for a test server, its clients and the application under test. It stands still until <see cref="AdvanceAsync"/> lets time pass: sessions
/// stay alive, other leases expire, and scheduled jobs run. Calls, their retries and Raft's elections take real time. Thread-safe.
/// </summary>
/// <example>
/// <code>
/// var clock = new EtcdTestClock();
/// await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new() { TimeProvider = clock });
/// await clock.AdvanceAsync(TimeSpan.FromDays(1));
/// </code>
/// </example>
public sealed class EtcdTestClock : TimeProvider, IControlledClock
{
    private readonly DateTimeOffset _start;
    private readonly TimerQueue _timers;
    private readonly ClockHolds _holds;
    private readonly CallCounter _calls = new();
    private readonly BackgroundWorkTracker _background = new();
    private readonly StrongBox<bool> _isAdvancing = new();
    private long _advances;
    private bool _isOfClient;

    /// <summary>Creates a clock that shows midnight UTC on January 1, 2030.</summary>
    public EtcdTestClock()
        : this(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero))
    {
    }

    /// <summary>Creates a clock that shows this time.</summary>
    public EtcdTestClock(DateTimeOffset start)
    {
        _start = start.ToUniversalTime();
        _timers = new TimerQueue(FireDueTimers);
        _holds = new ClockHolds(Servers);
        _holds.Add("a call to etcd", () => _calls.HasOpenCalls && !Servers.AreDown);
        _holds.Add("the server", () => Servers.AreElecting || Servers.NextExpiry <= _timers.Now);
        _holds.Add("a hosted service or a writer to rest", () => _background.IsReacting(Servers.SumOfRevisions + _advances));
    }

    /// <inheritdoc/>
    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>UTC, so that a test does not depend on its machine.</summary>
    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    TimeProvider IControlledClock.Network => System;

    TimeProvider IControlledClock.ForClient
    {
        get
        {
            var view = (EtcdTestClock)MemberwiseClone();
            view._isOfClient = true;
            return view;
        }
    }

    internal ClockedServers Servers { get; } = new();

    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() => _start.AddTicks(_timers.Now);

    /// <inheritdoc/>
    public override long GetTimestamp() => _timers.Now;

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        ArgumentNullException.ThrowIfNull(callback);
        TimerQueue.Entry timer = _timers.Add(TimerQueue.InContext(callback, state), dueTime, period);
        if (!_isOfClient && IsDelay(state?.GetType()))
            _holds.NoteWait(timer);
        return timer;
    }

    /// <summary>
    /// Advances the clock, from one timer or lease expiry to the next. At each step it waits for the calls of this clock's clients,
    /// for schedules and partitions, and for running jobs that are not waiting on a delay of this clock. If any of them stays busy,
    /// it writes a warning to standard error and continues.
    /// </summary>
    /// <param name="duration">How much time passes. Zero only waits.</param>
    /// <param name="cancellationToken">Stops the clock where it is.</param>
    /// <exception cref="InvalidOperationException">The clock is already advancing.</exception>
    public Task AdvanceAsync(TimeSpan duration, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(duration, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(duration, DateTimeOffset.MaxValue - GetUtcNow());
        if (Interlocked.Exchange(ref _isAdvancing.Value, true))
            throw new InvalidOperationException("The clock is already advancing. Await each call of AdvanceAsync.");
        // Without a synchronization context, code that awaits a timer continues inside of its callback, and so before the next step.
        return Task.Factory.StartNew(
            () => Advance(_timers.Now + duration.Ticks, cancellationToken),
            CancellationToken.None,
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
            TaskScheduler.Default);
    }

    CallInvoker IControlledClock.Connect(EndpointLink link, CallInvoker sockets) => sockets.Intercept(_calls);

    // Renew leases directly while the clock advances. A schedule renews its lease every second, and a day's worth of real calls
    // would take most of a minute.
    TimeSpan? IControlledClock.TryRenew(Uri endpoint, long lease) => Volatile.Read(ref _isAdvancing.Value) ? Servers.TryRenew(endpoint, lease) : null;

    IDisposable IControlledClock.HoldWhile(Func<bool> isBusy) => _holds.Add("a client to reach etcd", () => isBusy() && !Servers.AreDown);

    IDisposable IControlledClock.HoldForCaller() => _holds.AddCaller();

    Task IControlledClock.Track(Func<Task> start) => _background.TrackAsync(start);

    // A timer whose state is a Task belongs to Task.Delay. The owner of any other timer, including those of WaitAsync and
    // PeriodicTimer, may still be running.
    private static bool IsDelay(Type? state) => state is { IsGenericType: false } && state.IsAssignableTo(typeof(Task));

    private void Advance(long end, CancellationToken cancellation)
    {
        try
        {
            if (_advances++ == 0 && Servers.IsEmpty)
                Console.Error.WriteLine($"No server has this {nameof(EtcdTestClock)} as its TimeProvider, so advancing it expires no lease.");
            _holds.RestartLimits();
            for (bool isDone = false; !isDone;)
            {
                WaitForWork(cancellation);
                long before = _timers.Now;
                long expiry = Servers.NextExpiry;
                isDone = !_timers.FireNext(expiry > before ? Math.Min(expiry, end) : end) && before == end;
            }
        }
        finally
        {
            Volatile.Write(ref _isAdvancing.Value, false);
            FireDueTimers();
        }
    }

    private void WaitForWork(CancellationToken cancellation)
    {
        var spin = default(SpinWait);
        while (!cancellation.IsCancellationRequested && _holds.IsBusy)
            spin.SpinOnce();
        cancellation.ThrowIfCancellationRequested();
    }

    // A timer without a delay fires even while the clock stands still.
    private void FireDueTimers() => ThreadPool.UnsafeQueueUserWorkItem(
        static clock =>
        {
            while (!Volatile.Read(ref clock._isAdvancing.Value) && clock._timers.FireNext(clock._timers.Now))
            {
            }
        },
        this,
        preferLocal: false);
}
