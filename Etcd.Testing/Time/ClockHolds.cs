using System.Collections.Immutable;
using System.Diagnostics;

namespace Etcd.Testing.Time;

/// <summary>The work that a clock waits for before each step. Any thread may add some; one at a time asks.</summary>
internal sealed class ClockHolds
{
    // Work that is busy for this long probably waits for the test, or for time in a way that the clock cannot see. It is ignored until it rests.
    private static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(10);

    private readonly AsyncLocal<List<TimerQueue.Entry>> _callersTimers = new();
    private ImmutableArray<Hold> _holds = [];

    public bool IsBusy
    {
        get
        {
            ImmutableArray<Hold> holds = _holds;
            bool isBusy = false;
            foreach (Hold hold in holds)
                isBusy |= hold.Applies();
            // Work that began or ended meanwhile may have woken some that was already asked.
            return isBusy || holds != _holds;
        }
    }

    public IDisposable Add(Func<bool> isBusy)
    {
        var hold = new Hold(this, isBusy);
        ImmutableInterlocked.Update(ref _holds, holds => holds.Add(hold));
        return hold;
    }

    /// <summary>The calling async method is busy unless it has a timer running.</summary>
    public IDisposable AddCaller()
    {
        List<TimerQueue.Entry> timers = _callersTimers.Value = [];
        return Add(() =>
        {
            lock (timers)
                return !timers.Exists(static timer => timer.IsSet);
        });
    }

    public void NoteWait(TimerQueue.Entry timer)
    {
        if (_callersTimers.Value is not { } timers)
            return;
        lock (timers)
        {
            timers.RemoveAll(static old => old.IsDisposed);
            timers.Add(timer);
        }
    }

    private sealed class Hold(ClockHolds owner, Func<bool> isBusy) : IDisposable
    {
        private long? _busySince;

        public bool Applies()
        {
            _busySince = isBusy() ? _busySince ?? Stopwatch.GetTimestamp() : null;
            return _busySince is { } since && Stopwatch.GetElapsedTime(since) < LongestHold;
        }

        public void Dispose() => ImmutableInterlocked.Update(ref owner._holds, holds => holds.Remove(this));
    }
}
