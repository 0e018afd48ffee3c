using System.Runtime.InteropServices;

namespace Etcd.Bench.Load;

/// <summary>Exact processor times. /proc counts in hundredths of a second, of which an idle member needs one every few seconds.</summary>
internal static partial class CpuClock
{
    private const int ThreadClock = 3; // CLOCK_THREAD_CPUTIME_ID

    public static TimeSpan OfThisThread => Read(ThreadClock);

    /// <exception cref="IOException">The process has ended.</exception>
    public static TimeSpan Of(int processId) => GetClock(processId, out int clock) == 0 ? Read(clock) : throw Ended();

    private static TimeSpan Read(int clock) => GetTime(clock, out Time time) == 0
        ? TimeSpan.FromSeconds(time.Seconds) + TimeSpan.FromTicks(time.Nanoseconds / TimeSpan.NanosecondsPerTick)
        : throw Ended();

    private static IOException Ended() => new("the process that is measured has ended");

    [LibraryImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static partial int GetClock(int processId, out int clock);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int GetTime(int clock, out Time time);

    /// <summary>struct timespec.</summary>
    private readonly record struct Time(nint Seconds, nint Nanoseconds);
}
