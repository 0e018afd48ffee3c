using System.Diagnostics;

namespace Etcd.Server.Hosting;

/// <summary>
/// Calls an action at a fixed interval, on a dedicated thread. A .NET timer wakes its own thread twice and two pool threads for each
/// call, and waits in the pool's queue behind requests. Missed ticks are skipped.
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

    /// <summary>
    /// Starts ticking on a thread with this name. A thread can sleep only by the system clock, so with any other clock, that clock's
    /// timer is used.
    /// </summary>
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
