using System.Diagnostics;

namespace Etcd.Bench.Load;

/// <summary>Measures servers that nobody calls.</summary>
internal static class IdleLoad
{
    /// <summary>Waits, and returns how many cores the processes have kept busy meanwhile.</summary>
    public static double Cores(IReadOnlyList<int> processIds, TimeSpan duration, CancellationToken cancellationToken)
    {
        var before = CpuSample.Take(processIds);
        cancellationToken.WaitHandle.WaitOne(duration);
        cancellationToken.ThrowIfCancellationRequested();
        var after = CpuSample.Take(processIds);
        return (after.Server - before.Server).GetValueOrDefault() / Stopwatch.GetElapsedTime(before.Timestamp, after.Timestamp);
    }
}
