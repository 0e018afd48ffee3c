namespace Etcd.Testing.Time;

/// <summary>
/// A virtual time in ticks, with timers that fire one by one: by due time, then in the order in which they were set.
/// Thread-safe.
/// </summary>
/// <param name="onDueNow">Called when a timer is set to fire immediately.</param>
internal sealed class TimerQueue(Action? onDueNow = null)
{
    private readonly Lock _gate = new();
    private readonly SortedSet<Entry> _set = new(Comparer<Entry>.Create(static (a, b) => a.Place.CompareTo(b.Place)));
    private long _now;
    private long _order;

    public long Now => Volatile.Read(ref _now);

    public Entry Add(Action elapsed, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Entry(this, elapsed);
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Binds a callback to the caller's execution context, as .NET's timers do.</summary>
    public static Action InContext(TimerCallback callback, object? state) =>
        ExecutionContext.Capture() is { } context ? () => ExecutionContext.Run(context, callback.Invoke, state) : () => callback(state);

    /// <summary>Moves to the next timer and fires it. If none is due by <paramref name="limit"/>, moves there and returns false.</summary>
    public bool FireNext(long limit)
    {
        Entry? next;
        lock (_gate)
        {
            next = _set.Min;
            Volatile.Write(ref _now, Math.Max(_now, Math.Min(limit, next?.Place.Due ?? limit)));
            if (next is null || next.Place.Due > limit)
                return false;
            Set(next, next.Period > TimeSpan.Zero ? next.Period : Timeout.InfiniteTimeSpan, next.Period);
        }

        next.Elapsed();
        return true;
    }

    private bool Set(Entry timer, TimeSpan dueTime, TimeSpan period, bool disposes = false)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(dueTime, Timeout.InfiniteTimeSpan);
        ArgumentOutOfRangeException.ThrowIfLessThan(period, Timeout.InfiniteTimeSpan);
        lock (_gate)
        {
            if (timer.IsDisposed)
                return false;
            if (timer.IsSet)
                _set.Remove(timer);
            timer.Place = (checked(_now + dueTime.Ticks), ++_order);
            (timer.Period, timer.IsDisposed, timer.IsSet) = (period, disposes, dueTime != Timeout.InfiniteTimeSpan);
            if (timer.IsSet)
                _set.Add(timer);
        }

        if (dueTime == TimeSpan.Zero)
            onDueNow?.Invoke();
        return true;
    }

    internal sealed class Entry(TimerQueue queue, Action elapsed) : ITimer
    {
        public Action Elapsed => elapsed;

        public (long Due, long Order) Place { get; set; }

        public TimeSpan Period { get; set; }

        public bool IsSet { get; set; }

        public bool IsDisposed { get; set; }

        public bool Change(TimeSpan dueTime, TimeSpan period) => queue.Set(this, dueTime, period);

        public void Dispose() => queue.Set(this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan, disposes: true);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
