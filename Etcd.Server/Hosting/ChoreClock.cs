using System.Diagnostics.CodeAnalysis;
using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting;

/// <summary>
/// The system's time, with timers for the few chores that recur as long as a member runs. A timer of .NET wakes its own thread and two of the pool, which
/// then spin; for an idle member that costs more than its heartbeats. Here one thread runs the callbacks itself, one after the other, so they must not block.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Its thread lives as long as the process.")]
internal sealed class ChoreClock : TimeProvider
{
    private static readonly Lazy<ChoreClock> OfProcess = new(static () => new ChoreClock());

    private readonly Lock _gate = new();
    private readonly List<Chore> _waiting = [];
    private readonly long _began = System.GetTimestamp();
    private readonly WorkerThread _thread;

    private ChoreClock()
    {
        _thread = new WorkerThread("etcd-chores", Step);
        // The thread outlives the caller, whose context it must not keep.
        using (ExecutionContext.SuppressFlow())
            _thread.Start();
    }

    private TimeSpan Now => GetElapsedTime(_began);

    /// <summary>The clock for chores. A thread cannot sleep by another clock than the system's: such a clock keeps its own timers.</summary>
    public static TimeProvider For(TimeProvider clock) => clock == System ? OfProcess.Value : clock;

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var chore = new Chore(this, callback, state);
        chore.Change(dueTime, period);
        return chore;
    }

    private TimeSpan Step()
    {
        Chore? next;
        lock (_gate)
        {
            next = _waiting.MinBy(static chore => chore.Due);
            if (next is null)
                return Timeout.InfiniteTimeSpan;

            TimeSpan now = Now;
            if (next.Due > now)
                return next.Due - now;

            next.Begin(now);
        }

        next.Run();
        return TimeSpan.Zero;
    }

    /// <summary>The clock's lock guards its fields.</summary>
    private sealed class Chore(ChoreClock clock, TimerCallback callback, object? state) : ITimer
    {
        private TimeSpan _period;
        private TaskCompletionSource? _running;
        private bool _isDisposed;

        public TimeSpan Due { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (clock._gate)
            {
                if (_isDisposed)
                    return false;

                (Due, _period) = (clock.Now + dueTime, period);
                clock._waiting.Remove(this);
                if (dueTime != Timeout.InfiniteTimeSpan)
                    clock._waiting.Add(this);
            }

            clock._thread.Wake();
            return true;
        }

        /// <summary>Under the lock. Periods that were missed are not made up for.</summary>
        public void Begin(TimeSpan now)
        {
            _running = TaskSource.New();
            if (_period > TimeSpan.Zero)
                Due = now + _period;
            else
                clock._waiting.Remove(this);
        }

        public void Run()
        {
            callback(state);
            _running!.SetResult();
        }

        public void Dispose()
        {
            lock (clock._gate)
            {
                _isDisposed = true;
                clock._waiting.Remove(this);
            }
        }

        /// <summary>Also waits for a callback that is running.</summary>
        public ValueTask DisposeAsync()
        {
            Dispose();
            return new ValueTask(_running?.Task ?? Task.CompletedTask);
        }
    }
}
