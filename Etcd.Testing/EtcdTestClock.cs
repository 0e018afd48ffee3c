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
    // For background work that the clock does not know of, such as a hosted service that is about to set its first timer.
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(10);

    private readonly DateTimeOffset _start;
    private readonly TimerQueue _timers;
    private readonly ClockHolds _holds = new();
    private readonly CallCounter _calls = new();
    private bool _isAdvancing;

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
        _holds.Add(() => _calls.HasOpenCalls);
        _holds.Add(() => Servers.AreElecting || Servers.NextExpiry <= _timers.Now);
        _holds.Add(Servers.HasJustChanged);
    }

    /// <inheritdoc/>
    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>UTC, so that a test does not depend on its machine.</summary>
    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    TimeProvider IControlledClock.Network => System;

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
        // Code that sets a timeout keeps running.
        if (state is not CancellationTokenSource)
            _holds.NoteWait(timer);
        return timer;
    }

    /// <summary>
    /// Lets time pass, from one timer or lease expiry to the next. At each, it waits for the calls of this clock's clients, for schedules and
    /// partitions, and for running jobs that are not waiting for this clock. It gives up on any of them after 10 real seconds.
    /// </summary>
    /// <param name="duration">How much time passes. Zero only waits.</param>
    /// <param name="cancellationToken">Stops the clock where it is.</param>
    /// <exception cref="InvalidOperationException">The clock is already advancing.</exception>
    public Task AdvanceAsync(TimeSpan duration, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(duration, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(duration, DateTimeOffset.MaxValue - GetUtcNow());
        if (Interlocked.Exchange(ref _isAdvancing, true))
            throw new InvalidOperationException("The clock is already advancing. Await each call of AdvanceAsync.");
        // Without a synchronization context, code that awaits a timer continues inside of its callback, and so before the next step.
        return Task.Factory.StartNew(
            () => Advance(_timers.Now + duration.Ticks, cancellationToken),
            CancellationToken.None,
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
            TaskScheduler.Default);
    }

    CallInvoker IControlledClock.Connect(EndpointLink link, CallInvoker sockets) => sockets.Intercept(_calls);

    // A schedule renews its lease every second. As calls, a day's renewals would take most of a minute.
    TimeSpan? IControlledClock.TryRenew(Uri endpoint, long lease) => Volatile.Read(ref _isAdvancing) ? Servers.TryRenew(endpoint, lease) : null;

    IDisposable IControlledClock.HoldWhile(Func<bool> isBusy) => _holds.Add(isBusy);

    IDisposable IControlledClock.HoldForCaller() => _holds.AddCaller();

    private void Advance(long end, CancellationToken cancellation)
    {
        try
        {
            Thread.Sleep(HeadStart);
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
            Volatile.Write(ref _isAdvancing, false);
            FireDueTimers();
        }
    }

    private void WaitForWork(CancellationToken cancellation)
    {
        var spin = default(SpinWait);
        while (!cancellation.IsCancellationRequested && !Servers.AreDown && _holds.IsBusy)
            spin.SpinOnce();
        cancellation.ThrowIfCancellationRequested();
    }

    // A timer without a delay fires even while the clock stands still.
    private void FireDueTimers() => ThreadPool.UnsafeQueueUserWorkItem(
        static clock =>
        {
            while (!Volatile.Read(ref clock._isAdvancing) && clock._timers.FireNext(clock._timers.Now))
            {
            }
        },
        this,
        preferLocal: false);
}
