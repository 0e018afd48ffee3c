namespace Etcd.Protocol.Threading;

/// <summary>
/// Starts work that outlives its caller, without the caller's execution context. Otherwise its log lines and spans would carry the logging scope
/// and the trace of whichever request came first, and it would keep that request's state alive.
/// </summary>
internal static class Background
{
    public static Task Run(Func<Task> work)
    {
        using (ExecutionContext.SuppressFlow())
            return Task.Run(work);
    }

    public static Task<T> Run<T>(Func<Task<T>> work)
    {
        using (ExecutionContext.SuppressFlow())
            return Task.Run(work);
    }

    /// <summary>Creates a timer that does not repeat.</summary>
    public static ITimer CreateTimer(TimeProvider time, TimerCallback callback, object state, TimeSpan dueTime)
    {
        using (ExecutionContext.SuppressFlow())
            return time.CreateTimer(callback, state, dueTime, Timeout.InfiniteTimeSpan);
    }
}
