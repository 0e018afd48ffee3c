namespace Etcd.Protocol.Threading;

internal static class Timeouts
{
    // .NET's timers refuse more than 49.7 days.
    private const int TimerDaysMax = 49;

    /// <summary>Makes a timeout infinite if it is too long for a timer, as <see cref="TimeSpan.MaxValue"/> is.</summary>
    public static TimeSpan ForTimer(this TimeSpan timeout) => timeout.TotalDays > TimerDaysMax ? Timeout.InfiniteTimeSpan : timeout;

    /// <summary>The same for an API that counts milliseconds in 32 bits, such as that of the HTTP handler.</summary>
    public static TimeSpan ForInt32(this TimeSpan timeout) => timeout.TotalMilliseconds > int.MaxValue ? Timeout.InfiniteTimeSpan : timeout;
}
