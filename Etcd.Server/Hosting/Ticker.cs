using System.Diagnostics;

namespace Etcd.Server.Hosting;

/// <summary>
/// Calls an action at an interval, on a thread of its own. A timer of .NET wakes its own thread twice and two of the pool for each call, and waits in the
/// pool's queue behind requests. Ticks that were missed are not made up for.
/// <para>Ticks carry heartbeats, so the action must not wait for the disk or do work that grows with the data.</para>
/// </summary>
internal sealed class Ticker : IAsyncDisposable
{
    private readonly Action _tick;
    private readonly TimeSpan _interval;
    private readonly WorkerThread _thread;
    private readonly Stopwatch _time = Stopwatch.StartNew();
    private TimeSpan _due;

    private Ticker(string name, Action tick, TimeSpan interval)
    {
        _tick = tick;
        _interval = _due = interval;
        _thread = new WorkerThread(name, Step);
        _thread.Start();
    }

    /// <summary>Starts to tick, on a thread of this name. A thread cannot sleep by another clock than the system's: there, the clock's own timer ticks.</summary>
    public static IAsyncDisposable Start(string name, Action tick, TimeSpan interval, TimeProvider clock) =>
        clock == TimeProvider.System ? new Ticker(name, tick, interval) : clock.CreateTimer(_ => tick(), null, interval, interval);

    /// <summary>Waits for a tick that is running.</summary>
    public ValueTask DisposeAsync()
    {
        _thread.Dispose();
        return ValueTask.CompletedTask;
    }

    private TimeSpan Step()
    {
        TimeSpan now = _time.Elapsed;
        if (now < _due)
            return _due - now;

        _due = (now - _due < _interval ? _due : now) + _interval;
        _tick();
        return TimeSpan.Zero;
    }
}
