using System.Diagnostics;

namespace Etcd.Server.Hosting;

/// <summary>
/// Calls an action at an interval, on a thread of its own. A timer of .NET wakes its own thread twice and two of the pool for each call, and waits in the
/// pool's queue behind requests. Ticks that were missed are not made up for.
/// <para>A tick can be held up: by a lock, by the log's output, or by an entry that it applies. Heartbeats must go on meanwhile. So a second thread looks
/// now and then, and lets the pool tick until the first is back. Ticks then overlap, as those of a timer do.</para>
/// </summary>
internal sealed class Ticker : IAsyncDisposable
{
    // An election timeout has at least five intervals.
    private const int SilentIntervalsMax = 3;

    private readonly Action _tick;
    private readonly TimeSpan _interval;
    private readonly WorkerThread _thread;
    private readonly WorkerThread _guard;
    private readonly Timer _standIn;
    private readonly Stopwatch _time = Stopwatch.StartNew();
    private TimeSpan _due;
    private long _lastBegan = Stopwatch.GetTimestamp();

    private Ticker(string name, Action tick, TimeSpan interval)
    {
        _tick = tick;
        _interval = _due = interval;
        _standIn = new Timer(_ => tick());
        _thread = new WorkerThread(name, Step);
        _guard = new WorkerThread(name + "-guard", Guard);
        _thread.Start();
        _guard.Start();
    }

    /// <summary>Starts to tick, on a thread of this name. A thread cannot sleep by another clock than the system's: there, the clock's own timer ticks.</summary>
    public static IAsyncDisposable Start(string name, Action tick, TimeSpan interval, TimeProvider clock) =>
        clock == TimeProvider.System ? new Ticker(name, tick, interval) : clock.CreateTimer(_ => tick(), null, interval, interval);

    /// <summary>Waits for the ticks that are running.</summary>
    public ValueTask DisposeAsync()
    {
        _guard.Dispose();
        _thread.Dispose();
        return _standIn.DisposeAsync();
    }

    private TimeSpan Step()
    {
        TimeSpan now = _time.Elapsed;
        if (now < _due)
            return _due - now;

        _due = (now - _due < _interval ? _due : now) + _interval;
        Volatile.Write(ref _lastBegan, Stopwatch.GetTimestamp());
        _tick();
        return TimeSpan.Zero;
    }

    private TimeSpan Guard()
    {
        TimeSpan patience = (SilentIntervalsMax * _interval) - Stopwatch.GetElapsedTime(Volatile.Read(ref _lastBegan));
        if (patience > TimeSpan.Zero)
            return patience;

        _standIn.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        return _interval;
    }
}
