using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Etcd.Bench.Load;

/// <summary>
/// The due times of an open loop's calls, evenly spaced and independent of the server. After a stall, all calls of that time are waiting, and their
/// latency counts from when they were due.
/// </summary>
internal sealed partial class ArrivalSchedule(double perSecond)
{
    private readonly double _interval = Stopwatch.Frequency / perSecond;
    private long _start;
    private long _taken;

    public long Next { get; private set; }

    public void Start(long now) => Next = _start = now;

    /// <summary>Returns the next due time and advances the schedule.</summary>
    public long Take()
    {
        long time = Next;
        // Compute from the start each time: summing rounded intervals would drift.
        Next = _start + (long)(++_taken * _interval);
        return time;
    }

    /// <summary>Blocks until the next call is due, but at most for a timeout of under a second. Returns whether it is due.</summary>
    public bool WaitUntilDue(TimeSpan timeout)
    {
        TimeSpan left = Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), Next);
        if (left > TimeSpan.Zero)
            _ = SleepMicroseconds((uint)Math.Min(left.TotalMicroseconds, timeout.TotalMicroseconds));
        return Stopwatch.GetTimestamp() >= Next;
    }

    // .NET sleeps for whole milliseconds, which is longer than most calls take.
    [LibraryImport("libc", EntryPoint = "usleep")]
    private static partial int SleepMicroseconds(uint microseconds);
}
