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

    public IDisposable Add(string what, Func<bool> isBusy)
    {
        var hold = new Hold(this, what, isBusy);
        ImmutableInterlocked.Update(ref _holds, holds => holds.Add(hold));
        return hold;
    }

    /// <summary>The calling async method is busy while the condition holds, unless it has a timer running.</summary>
    public IDisposable AddCaller(Func<bool> mayBeBusy)
    {
        List<TimerQueue.Entry> timers = _callersTimers.Value = [];
        return Add("a scheduled job", () =>
        {
            lock (timers)
                return mayBeBusy() && !timers.Exists(static timer => timer.IsSet);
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

    private sealed class Hold(ClockHolds owner, string what, Func<bool> isBusy) : IDisposable
    {
        private long? _busySince;
        private bool _hasWarned;

        public bool Applies()
        {
            _busySince = isBusy() ? _busySince ?? Stopwatch.GetTimestamp() : null;
            if (_busySince is not { } since || Stopwatch.GetElapsedTime(since) < LongestHold)
                return _busySince is not null;
            if (!_hasWarned)
                Console.Error.WriteLine($"{nameof(EtcdTestClock)} has waited {LongestHold.TotalSeconds} s for {what}, and goes on without it.");
            _hasWarned = true;
            return false;
        }

        public void Dispose() => ImmutableInterlocked.Update(ref owner._holds, holds => holds.Remove(this));
    }
}
