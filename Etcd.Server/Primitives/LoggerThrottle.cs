namespace Etcd.Server.Primitives;

/// <summary>Limits a log line that could otherwise repeat a hundred times per second. Thread-safe; two simultaneous callers may both log.</summary>
internal sealed class LoggerThrottle(TimeProvider time, TimeSpan interval)
{
    private const long Never = long.MinValue;

    private long _last = Never;

    /// <summary>Whether to log now. If so, it returns false for the next interval.</summary>
    public bool IsDue()
    {
        long last = Volatile.Read(ref _last);
        if (last != Never && time.GetElapsedTime(last) < interval)
            return false;

        Volatile.Write(ref _last, time.GetTimestamp());
        return true;
    }
}
