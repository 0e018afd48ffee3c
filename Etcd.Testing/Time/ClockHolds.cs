using System.Collections.Immutable;
using System.Diagnostics;

namespace Etcd.Testing.Time;

/// <summary>
/// The work that a test clock waits for before each step. Any thread may add work, but only one thread at a time may query it.
/// </summary>
internal sealed class ClockHolds(ClockedServers servers)
{
    // Work that stays busy may be waiting for the test, or for time in a way that the clock cannot see. That is expected of a job,
    // and of a client whose member is down, so they get the short limit. Other work is more likely slowed down by a busy machine.
    // After its limit, work is ignored until it becomes idle, or until the next advance.
    private static readonly TimeSpan ShortLimit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LongLimit = TimeSpan.FromMinutes(1);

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
            // Work that began or ended in the meantime may have woken other work that was already checked.
            return isBusy || holds != _holds;
        }
    }

    public IDisposable Add(string what, Func<bool> isBusy, bool isJob = false)
    {
        var hold = new Hold(this, what, isBusy, () => isJob || servers.IsAnyDown ? ShortLimit : LongLimit);
        ImmutableInterlocked.Update(ref _holds, holds => holds.Add(hold));
        return hold;
    }

    /// <summary>The calling async method is busy unless it has a delay pending.</summary>
    public IDisposable AddCaller()
    {
        List<TimerQueue.Entry> timers = _callersTimers.Value = [];
        return Add("a scheduled job", () =>
        {
            lock (timers)
                return !servers.AreDown && !timers.Exists(static timer => timer.IsSet);
        }, isJob: true);
    }

    /// <summary>Each advance waits again: the test may have released what was stuck.</summary>
    public void RestartLimits()
    {
        foreach (Hold hold in _holds)
            hold.RestartLimit();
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

    private sealed class Hold(ClockHolds owner, string what, Func<bool> isBusy, Func<TimeSpan> limit) : IDisposable
    {
        private long? _busySince;
        private bool _isIgnored;

        public bool Applies()
        {
            if (!isBusy())
            {
                (_busySince, _isIgnored) = (null, false);
                return false;
            }

            if (!_isIgnored && Stopwatch.GetElapsedTime(_busySince ??= Stopwatch.GetTimestamp()) is var waited && waited > limit())
            {
                _isIgnored = true;
                Console.Error.WriteLine($"{nameof(EtcdTestClock)} has waited {waited.TotalSeconds:0} s for {what}, and continues without it.");
            }

            return !_isIgnored;
        }

        public void RestartLimit() => (_busySince, _isIgnored) = (null, false);

        public void Dispose() => ImmutableInterlocked.Update(ref owner._holds, holds => holds.Remove(this));
    }
}
