namespace Etcd.Client;

/// <summary>
/// A one-shot timer with its own thread, which exists only while the timer is set. .NET's timers fire on the thread pool, so they are late when
/// it is starved. Safe for concurrent use.
/// </summary>
internal sealed class LeaseTimer(Action elapsed) : ITimer
{
    private readonly object _gate = new();
    private long? _dueAtMilliseconds;
    private bool _hasThread;
    private bool _isDisposed;

    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(dueTime, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfNotEqual(period, Timeout.InfiniteTimeSpan);
        lock (_gate)
        {
            if (_isDisposed)
                return false;
            _dueAtMilliseconds = Environment.TickCount64 + (long)dueTime.TotalMilliseconds;
            if (!_hasThread)
                new Thread(Run) { IsBackground = true, Name = "etcd-leases" }.UnsafeStart();
            _hasThread = true;
            Monitor.Pulse(_gate);
            return true;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            (_isDisposed, _dueAtMilliseconds) = (true, null);
            Monitor.Pulse(_gate);
        }
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    private void Run()
    {
        while (WaitUntilDue())
            elapsed();
    }

    /// <returns>False if the timer is not set.</returns>
    private bool WaitUntilDue()
    {
        lock (_gate)
        {
            while (_dueAtMilliseconds - Environment.TickCount64 is > 0 and long left)
                Monitor.Wait(_gate, TimeSpan.FromMilliseconds(left));
            _hasThread = _dueAtMilliseconds is not null;
            _dueAtMilliseconds = null;
            return _hasThread;
        }
    }
}
