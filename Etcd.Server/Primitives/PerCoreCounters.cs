using System.Numerics;

namespace Etcd.Server.Primitives;

/// <summary>
/// Lays out an array in which each core has its own counters, so that cores do not contend for cache lines. For counters that many threads
/// add to and few read, as the sum over all cores.
/// </summary>
internal static class PerCoreCounters
{
    // Cache lines are 64 bytes and are fetched in pairs.
    private const int CellsPerLine = 16;
    private static readonly int Cores = (int)BitOperations.RoundUpToPowerOf2((uint)Math.Clamp(Environment.ProcessorCount, 1, 16));

    /// <summary>The distance between the counters of adjacent cores, which leaves at least a cache line between them.</summary>
    /// <param name="count">Number of counters per core.</param>
    public static int Stride(int count) => count + CellsPerLine - 1;

    /// <summary>Creates the array. Its first line stays unused, because it also holds the array's length, which all cores read.</summary>
    public static long[] Create(int stride) => new long[CellsPerLine + (Cores * stride)];

    /// <summary>The index of the current core's first counter. The thread may move to another core at any time.</summary>
    public static int StartOfThisCore(int stride) => CellsPerLine + ((Thread.GetCurrentProcessorId() & (Cores - 1)) * stride);

    /// <summary>The index of each core's first counter.</summary>
    public static IEnumerable<int> Starts(int stride) => Enumerable.Range(0, Cores).Select(core => CellsPerLine + (core * stride));
}
