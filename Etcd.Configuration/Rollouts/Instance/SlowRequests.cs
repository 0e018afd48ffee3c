namespace Etcd.Configuration.Rollouts.Instance;

/// <summary>
/// Finds requests that hang, which never get a status. The metrics do not identify requests, so it counts by the second in which they began:
/// those that have not ended within the limit are slow. Thread-safe.
/// </summary>
/// <param name="record">Gets the requests of each second, once their limit has passed. The slow ones count as failed.</param>
/// <param name="clock">The clock.</param>
internal sealed class SlowRequests(Action<Calls> record, TimeProvider clock)
{
    public const int LimitSeconds = 5;

    private readonly long _origin = clock.GetTimestamp();
    private readonly Lock _gate = new();
    private readonly Calls[] _seconds = new Calls[LimitSeconds + 2];
    private long _oldest;

    // A request that began at the turn of a second may seem to end in the next one's count.
    private long _surplus;

    public void OnStarted() => Count(ago: 0, new Calls(1, 1));

    /// <param name="seconds">Its duration, within the limit.</param>
    /// <param name="isTraffic">False to forget that it began.</param>
    public void OnEnded(double seconds, bool isTraffic) => Count(seconds, new Calls(isTraffic ? 0 : -1, -1));

    /// <summary>Records the seconds that are due.</summary>
    public void Flush() => Count(ago: 0, default);

    private void Count(double ago, Calls change)
    {
        lock (_gate)
        {
            double now = clock.GetElapsedTime(_origin).TotalSeconds;
            long due = (long)now - LimitSeconds;
            for (long last = Math.Min(due, _oldest + _seconds.Length); _oldest < last; _oldest++)
            {
                ref Calls second = ref _seconds[_oldest % _seconds.Length];
                (long slow, _surplus) = (Math.Clamp(second.Failed + _surplus, 0, Math.Max(0, second.Total)), Math.Min(0, second.Failed + _surplus));
                if (second.Total > 0)
                    record(second with { Failed = slow });
                second = default;
            }

            _oldest = Math.Max(_oldest, due);
            _seconds[Math.Max(_oldest, (long)(now - ago)) % _seconds.Length] += change;
        }
    }
}
