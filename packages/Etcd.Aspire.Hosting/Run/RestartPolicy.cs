namespace Aspire.Hosting.Run;

/// <summary>
/// The delay before a dead process is restarted: short at first, then doubled each time up to a limit, and reset once the process has run for a
/// while. It keeps a member with a broken configuration from flooding the log. Pure: the caller passes the time.
/// </summary>
internal sealed class RestartPolicy
{
    public static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(100);
    public static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(10);
    public static readonly TimeSpan LongRun = TimeSpan.FromSeconds(30);

    private DateTimeOffset _startedAt;
    private int _shortRuns;

    public void Started(DateTimeOffset now) => _startedAt = now;

    /// <summary>Records that the process ended and returns the delay before its restart.</summary>
    public TimeSpan Died(DateTimeOffset now)
    {
        _shortRuns = now - _startedAt >= LongRun ? 0 : _shortRuns;
        TimeSpan delay = FirstDelay * Math.Pow(2, Math.Min(_shortRuns++, 16));
        return delay < DelayMax ? delay : DelayMax;
    }
}
