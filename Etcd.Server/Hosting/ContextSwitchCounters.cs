using System.Runtime.InteropServices;

namespace Etcd.Server.Hosting;

/// <summary>Reads the context switch counters of the calling thread. Only differences between readings are meaningful.</summary>
internal static partial class ContextSwitchCounters
{
    // getrusage(2): RUSAGE_THREAD, and the indexes of ru_nvcsw and ru_nivcsw in struct rusage, the last of its eighteen longs.
    private const int CallingThread = 1;
    private const int Longs = 18;
    private const int VoluntarySwitches = 16;
    private const int InvoluntarySwitches = 17;

    /// <summary>
    /// How often the thread was preempted; zero if the system does not report it. If two readings are equal, the time measured between
    /// them belongs to that code (and to the work it waited for), not to another thread.
    /// </summary>
    public static long Preemptions() => Read(InvoluntarySwitches) ?? 0;

    /// <summary>How often the thread has blocked; null if the system does not report it.</summary>
    public static long? Sleeps() => Read(VoluntarySwitches);

    private static long? Read(int field)
    {
        if (!OperatingSystem.IsLinux())
            return null;

        Span<long> usage = stackalloc long[Longs];
        return GetUsage(CallingThread, ref MemoryMarshal.GetReference(usage)) == 0 ? usage[field] : null;
    }

    [LibraryImport("libc", EntryPoint = "getrusage")]
    private static partial int GetUsage(int who, ref long usage);
}
