using System.Diagnostics;

namespace Etcd.Testing.Time;

/// <summary>
/// Estimates whether hosted services, and the application's code in them, are still reacting to an event. It detects code that
/// runs on the thread pool, but not pending I/O. Any thread may track work, but only one thread at a time may query it.
/// </summary>
internal sealed class BackgroundWorkTracker
{
    // After a write, watchers get between these two times to react: the shorter one if the pool becomes idle. Other tests may keep
    // it busy.
    private static readonly (TimeSpan Least, TimeSpan Most) Reaction = (TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(50));

    private readonly AsyncLocal<bool> _isTracked;
    private int _threads;
    private (long Changes, long? At) _last;

    public BackgroundWorkTracker() => _isTracked = new(change =>
    {
        if (Thread.CurrentThread.IsThreadPoolThread && change.CurrentValue != change.PreviousValue)
            Interlocked.Add(ref _threads, change.CurrentValue ? 1 : -1);
    });

    private bool IsRunning => Volatile.Read(ref _threads) > 0;

    /// <summary>
    /// Tracks the work that a delegate starts. The method is async so that the AsyncLocal marker flows into the work and not back
    /// to the caller.
    /// </summary>
    public async Task TrackAsync(Func<Task> start)
    {
        _isTracked.Value = true;
        await start().ConfigureAwait(false);
    }

    /// <param name="changes">Differs from the last value if there is something new to react to.</param>
    public bool IsReacting(long changes)
    {
        if (changes != _last.Changes || (IsRunning && _last.At is not null))
            _last = (changes, Stopwatch.GetTimestamp());
        if (_last.At is { } at && Stopwatch.GetElapsedTime(at) > (IsPoolIdle() ? Reaction.Least : Reaction.Most))
            _last.At = null;
        return _last.At is not null || IsRunning;
    }

    private static bool IsPoolIdle()
    {
        ThreadPool.GetMaxThreads(out int all, out _);
        ThreadPool.GetAvailableThreads(out int idle, out _);
        return idle == all && ThreadPool.PendingWorkItemCount == 0;
    }
}
