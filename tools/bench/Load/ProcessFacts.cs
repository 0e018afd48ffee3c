using System.Globalization;

namespace Etcd.Bench.Load;

/// <summary>Reads a process's data from /proc.</summary>
internal static class ProcessFacts
{
    // USER_HZ: the unit of the times in /proc, 100 per second on every architecture that .NET runs on.
    private const long TicksPerSecond = 100;

    public static TimeSpan CpuTime(int processId) => CpuClock.Of(processId);

    /// <summary>The CPU time of a process's threads with a name; zero if there are none.</summary>
    public static TimeSpan CpuTime(int processId, string thread) => Directory.GetDirectories($"/proc/{processId}/task")
        .Where(task => File.ReadAllText(Path.Combine(task, "comm")).TrimEnd() == thread)
        .Aggregate(TimeSpan.Zero, static (sum, task) => sum + CpuTimeIn(Path.Combine(task, "stat")));

    /// <summary>The CPU time of all processes that this one has started and that have ended.</summary>
    public static TimeSpan CpuTimeOfEnded()
    {
        // 16 and 17 are cutime and cstime.
        string[] fields = Stat("/proc/self/stat");
        return Ticks(fields[13]) + Ticks(fields[14]);
    }

    /// <summary>Converts a time from the kernel's unit for /proc.</summary>
    public static TimeSpan Ticks(string text) => TimeSpan.FromTicks(Number(text) * (TimeSpan.TicksPerSecond / TicksPerSecond));

    public static long ResidentBytes(int processId) => StatusBytes(processId, "VmRSS:");

    /// <summary>The part of the resident set that is mapped from files, and shared with other processes that map them.</summary>
    public static long ResidentFileBytes(int processId) => StatusBytes(processId, "RssFile:");

    /// <summary>The part of the resident set that no file backs, so the kernel cannot reclaim it.</summary>
    public static long PrivateBytes(int processId) => StatusBytes(processId, "RssAnon:");

    /// <summary>The resident set, with each shared page divided among its processes, so that a sum counts it once.</summary>
    public static long ProportionalBytes(int processId) => StatusBytes(processId, "Pss:", "smaps_rollup");

    /// <summary>The most that it has had at once so far.</summary>
    public static long MostResidentBytes(int processId) => StatusBytes(processId, "VmHWM:");

    private static TimeSpan CpuTimeIn(string stat)
    {
        // 14 and 15 are utime and stime.
        string[] fields = Stat(stat);
        return Ticks(fields[11]) + Ticks(fields[12]);
    }

    /// <summary>The fields of a stat file, from state (field 3) on.</summary>
    private static string[] Stat(string path)
    {
        string stat = File.ReadAllText(path);
        // The name in parentheses may contain spaces.
        return stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
    }

    private static long StatusBytes(int processId, string field, string file = "status")
    {
        string line = File.ReadLines($"/proc/{processId}/{file}").First(text => text.StartsWith(field, StringComparison.Ordinal));
        return Number(line[field.Length..^"kB".Length].Trim()) * 1024;
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
