namespace Etcd.Server.Hosting.SocketThread;

/// <summary>
/// Decides whether the thread that polls the sockets also serves calls. Under heavy load the thread pool is faster: it uses all CPUs,
/// and its threads are awake anyway. The pool's load is not measured here, so the socket thread tries again after a backoff, which
/// doubles while the load lasts. Thread-safe.
/// </summary>
/// <param name="clock">The clock.</param>
/// <param name="sleeps">Returns how often the calling thread has slept; null if that is unknown.</param>
internal sealed class SocketThreadLoad(TimeProvider clock, Func<long?> sleeps)
{
    /// <summary>The load is measured in intervals of this length. It is also the shortest backoff.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(5);

    /// <summary>The longest backoff.</summary>
    public static readonly TimeSpan BackoffMax = TimeSpan.FromMilliseconds(320);

    /// <summary>
    /// A thread that is busy for more than this fraction of an interval keeps calls waiting. So does a thread that never sleeps, because
    /// the time that it spends receiving is not counted.
    /// </summary>
    public const double ShareMax = 0.9;

    /// <summary>
    /// The most calls per interval. From 40,000 calls a second on, many calls share each wake-up of the pool. Writes reach that rate
    /// before this thread is saturated.
    /// </summary>
    public const int CallsMax = 200;

    /// <summary>
    /// A call counts this many times on a member with peers. There the pool wins at a lower rate, because more calls share each message
    /// to the peers.
    /// </summary>
    public const int WeightWithPeers = 3;

    private readonly Lock _gate = new();
    private long? _began;
    private long _worked;
    private long? _slept;
    private int _calls;
    private volatile bool _hasReturns;
    private TimeSpan _backoff;
    private long _backoffUntil;

    /// <summary>
    /// The shared instance: .NET polls the sockets of all servers in a process with one thread. From 45 CPUs on, or 12 on Arm, it uses
    /// several threads. Their work and calls then add up, and their sleep counts are meaningless.
    /// </summary>
    public static SocketThreadLoad OfProcess { get; } = new(TimeProvider.System, ContextSwitchCounters.Sleeps);

    /// <summary>The clock's timestamp.</summary>
    public long Now => clock.GetTimestamp();

    /// <summary>Whether the socket thread is to serve calls at a timestamp.</summary>
    public bool IsLightAt(long now) => now >= Volatile.Read(ref _backoffUntil);

    /// <summary>Counts a call that begins on the socket thread.</summary>
    public void CountCall(bool hasPeers) => Interlocked.Add(ref _calls, hasPeers ? WeightWithPeers : 1);

    /// <summary>
    /// Records that a connection returned to the socket thread after a backoff, with its next call. Until all have returned, the measured
    /// load is incomplete.
    /// </summary>
    public void CountReturn() => _hasReturns = true;

    /// <summary>Counts the socket thread's work between a timestamp and now.</summary>
    public void CountWork(long since)
    {
        long now = Now;
        lock (_gate)
        {
            if (_began is not { } began)
                (_began, began, _worked, _slept) = (since, since, 0, sleeps());

            _worked += now - since;
            TimeSpan length = clock.GetElapsedTime(began, now);
            if (length < Interval)
                return;

            double share = (double)_worked / (now - began);
            int calls = Interlocked.Exchange(ref _calls, 0);
            if (calls > CallsMax * (length / Interval) || share > ShareMax || (share > 0.5 && _slept is not null && _slept == sleeps()))
            {
                _backoff = TimeSpan.FromTicks(Math.Clamp(2 * _backoff.Ticks, Interval.Ticks, BackoffMax.Ticks));
                Volatile.Write(ref _backoffUntil, now + (long)(_backoff.TotalSeconds * clock.TimestampFrequency));
            }
            else if (!_hasReturns)
            {
                // Halve the backoff instead of resetting it: one light interval may only be a pause of the clients.
                _backoff /= 2;
            }

            (_began, _hasReturns) = (null, false);
        }
    }
}
