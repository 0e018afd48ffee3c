using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// Finds requests that hang, which never get a status. It counts them by the second in which they began: those that have not ended within the
/// limit are slow. Thread-safe.
/// </summary>
/// <param name="record">Gets the requests of each second, once their limit has passed. The slow ones count as failed.</param>
/// <param name="clock">The clock.</param>
internal sealed class SlowRequests(Action<CallCounts> record, TimeProvider clock)
{
    public const int LimitSeconds = 5;

    private readonly long _origin = clock.GetTimestamp();
    private readonly Lock _gate = new();
    private readonly CallCounts[] _seconds = new CallCounts[LimitSeconds + 1];
    private long _oldest;
    private int _epoch;

    public Request Start()
    {
        lock (_gate)
        {
            long second = Advance();
            _seconds[second % _seconds.Length] += new CallCounts(1, 1);
            return new Request(second, _epoch, clock.GetTimestamp());
        }
    }

    /// <summary>The request no longer counts as slow. Repeated calls have no further effect.</summary>
    /// <param name="request">The request.</param>
    /// <param name="isTraffic">False to forget that it began.</param>
    public void End(Request request, bool isTraffic)
    {
        lock (_gate)
        {
            Advance();
            CallCounts share = new(isTraffic ? request.Share.Total : 0, 0);
            if (IsCurrent(request) && request.Second >= _oldest)
                _seconds[request.Second % _seconds.Length] += share - request.Share;
            request.Share = share;
        }
    }

    /// <summary>Whether a request began after the last <see cref="Restart"/>.</summary>
    public bool IsCurrent(Request request) => request.Epoch == Volatile.Read(ref _epoch);

    /// <summary>Forgets the requests that are still undecided: they say nothing about the settings that come now.</summary>
    public void Restart()
    {
        lock (_gate)
        {
            Advance();
            Array.Clear(_seconds);
            _epoch++;
        }
    }

    /// <summary>Records the seconds that are due.</summary>
    public void Flush()
    {
        lock (_gate)
            Advance();
    }

    /// <returns>The current second.</returns>
    private long Advance()
    {
        long now = (long)clock.GetElapsedTime(_origin).TotalSeconds;
        for (long last = Math.Min(now - LimitSeconds, _oldest + _seconds.Length); _oldest < last; _oldest++)
        {
            ref CallCounts second = ref _seconds[_oldest % _seconds.Length];
            if (second.Total > 0)
                record(second);
            second = default;
        }

        _oldest = Math.Max(_oldest, now - LimitSeconds);
        return now;
    }

    internal sealed record Request(long Second, int Epoch, long Started)
    {
        public bool IsProbe { get; set; }

        /// <summary>The request's current contribution to the count of the second in which it began.</summary>
        public CallCounts Share { get; set; } = new(1, 1);
    }
}
