using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Etcd.Server.Primitives;

/// <summary>
/// Tells the processor to load data that is needed soon. When code touches thousands of objects in turn, most of the cost is waiting for
/// memory. This is only a hint, and does nothing on processors for which .NET does not support it.
/// </summary>
internal static unsafe class Prefetch
{
    private const int LineBytes = 64;
    private const int BeginningBytes = 8 * LineBytes;

    /// <summary>Prefetches the beginning of an object.</summary>
    /// <typeparam name="T">Its type.</typeparam>
    /// <param name="soon">The object; may be null.</param>
    /// <param name="lines">Number of cache lines. It may exceed the object's size.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Object<T>(T? soon, int lines)
        where T : class
    {
        if (Sse.IsSupported && soon is not null)
        {
            // If the garbage collector moves the object now, the hint is just useless.
            byte* start = *(byte**)Unsafe.AsPointer(ref soon);
            for (int i = 0; i < lines; i++)
                Sse.Prefetch0(start + (i * LineBytes));
        }
    }

    /// <summary>Prefetches the first of some bytes. Once they are read in order, the processor fetches the others ahead by itself.</summary>
    public static void Beginning(ReadOnlySpan<byte> soon)
    {
        if (!Sse.IsSupported)
            return;

        fixed (byte* start = soon)
        {
            // They need not begin with a line, so their end may be in one more.
            for (int at = 0; at < Math.Min(BeginningBytes, soon.Length + LineBytes - 1); at += LineBytes)
                Sse.Prefetch0(start + at);
        }
    }

    /// <summary>Prefetches a word and a later one.</summary>
    /// <param name="first">The first.</param>
    /// <param name="later">The distance of the other, in words. It may be beyond the end of their array.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Words(ref long first, int later)
    {
        if (Sse.IsSupported)
        {
            long* start = (long*)Unsafe.AsPointer(ref first);
            Sse.Prefetch0(start);
            Sse.Prefetch0(start + later);
        }
    }
}
