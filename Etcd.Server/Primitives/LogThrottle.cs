namespace Etcd.Server.Primitives;

/// <summary>Limits a log line that could otherwise repeat a hundred times per second. Thread-safe; two simultaneous callers may both log.</summary>
internal sealed class LogThrottle(TimeProvider time, TimeSpan interval)
{
    private long _next = long.MinValue;

    /// <summary>Whether to log now. If so, it returns false for the next interval.</summary>
    public bool IsDue()
    {
        long now = time.GetTimestamp();
        if (now < Volatile.Read(ref _next))
            return false;

        Volatile.Write(ref _next, now + (long)(interval.TotalSeconds * time.TimestampFrequency));
        return true;
    }
}
