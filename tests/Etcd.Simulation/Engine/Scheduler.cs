using Etcd.TestKit.Disk;

namespace Etcd.Simulation.Engine;

/// <summary>
/// The single event queue and the only source of time. Events with the same time run in the order in which they were scheduled. Times are ticks of
/// 100 ns since the start of the run.
/// </summary>
internal sealed class Scheduler
{
    public const long Microsecond = TimeSpan.TicksPerMicrosecond;
    public const long Millisecond = TimeSpan.TicksPerMillisecond;
    public const long Second = TimeSpan.TicksPerSecond;

    private Event[] _heap = new Event[1024];
    private int _count;
    private long _sequence;

    /// <summary>The current time.</summary>
    public long Now { get; private set; }

    /// <summary>How many events have run.</summary>
    public long Happened { get; private set; }

    /// <summary>Schedules an event; one in the past runs next.</summary>
    public void At(long time, Action action)
    {
        if (_count == _heap.Length)
            Array.Resize(ref _heap, _heap.Length * 2);

        var added = new Event(Math.Max(time, Now), _sequence++, action);
        int at = _count++;
        while (at > 0)
        {
            int parent = (at - 1) / 2;
            if (!added.Before(_heap[parent]))
                break;

            _heap[at] = _heap[parent];
            at = parent;
        }

        _heap[at] = added;
    }

    /// <summary>Schedules an event after a delay.</summary>
    public void After(long delay, Action action) => At(Now + delay, action);

    /// <summary>Ends the run if a task that nobody awaits fails, unless its machine has lost power.</summary>
    public void Observe(Task task) => task.ContinueWith(
        ended =>
        {
            if (ended.Exception?.GetBaseException() is not (null or SimulatedCrashException))
                At(Now, ended.GetAwaiter().GetResult);
        },
        CancellationToken.None,
        TaskContinuationOptions.ExecuteSynchronously,
        TaskScheduler.Default);

    /// <summary>Runs the next event if it is due before the given time; otherwise advances the clock to that time.</summary>
    /// <returns>Whether an event ran.</returns>
    public bool RunNext(long until)
    {
        if (_count == 0 || _heap[0].Time >= until)
        {
            Now = Math.Max(Now, until);
            return false;
        }

        Event next = TakeFirst();
        Now = next.Time;
        Happened++;
        next.Action();
        return true;
    }

    /// <summary>Runs all events that are due before the given time.</summary>
    public void RunUntil(long time)
    {
        while (RunNext(time))
        {
        }
    }

    private Event TakeFirst()
    {
        Event first = _heap[0];
        Event last = _heap[--_count];
        _heap[_count] = default;
        int at = 0;
        while (true)
        {
            int child = (2 * at) + 1;
            if (child >= _count)
                break;

            if (child + 1 < _count && _heap[child + 1].Before(_heap[child]))
                child++;

            if (!_heap[child].Before(last))
                break;

            _heap[at] = _heap[child];
            at = child;
        }

        if (_count > 0)
            _heap[at] = last;

        return first;
    }

    private readonly record struct Event(long Time, long Sequence, Action Action)
    {
        public bool Before(in Event other) => Time < other.Time || (Time == other.Time && Sequence < other.Sequence);
    }
}
