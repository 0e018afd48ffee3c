using System.Runtime.InteropServices;

namespace Etcd.Server.Hosting;

/// <summary>Counts how often the calling thread has left its processor. Only differences have a meaning.</summary>
internal static partial class ThreadSwitches
{
    // getrusage(2): RUSAGE_THREAD, and the indexes of ru_nvcsw and ru_nivcsw in struct rusage, the last of its eighteen longs.
    private const int CallingThread = 1;
    private const int Longs = 18;
    private const int VoluntarySwitches = 16;
    private const int InvoluntarySwitches = 17;

    /// <summary>
    /// How often the system preempted it; zero if the system does not tell. If two readings are equal, the measured time of the code between them is its
    /// own (and that of the work it waited for), not that of another thread.
    /// </summary>
    public static long Preemptions() => Read(InvoluntarySwitches) ?? 0;

    /// <summary>How often it has waited for something; null if the system does not tell.</summary>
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
