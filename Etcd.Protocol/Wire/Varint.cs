using System.Runtime.CompilerServices;

namespace Etcd.Protocol.Wire;

/// <summary>Reads base-128 numbers: 7 bits per byte, lowest first. <see cref="ProtoWriter"/> writes them.</summary>
internal static class Varint
{
    /// <summary>Reads a number from bytes that are known to be valid.</summary>
    /// <param name="from">The bytes.</param>
    /// <param name="at">The offset of the number; on return, the offset after it.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Read(ReadOnlySpan<byte> from, ref int at)
    {
        ulong value = from[at++];
        return value < 0x80 ? value : ReadRest(from, ref at, value & 0x7F);
    }

    /// <summary>Reads a number from untrusted bytes.</summary>
    /// <param name="from">The bytes.</param>
    /// <param name="at">The offset of the number; on return, the offset after it.</param>
    /// <param name="value">The number.</param>
    /// <returns>Whether there is a number that fits into 64 bits.</returns>
    public static bool TryRead(ReadOnlySpan<byte> from, ref int at, out ulong value)
    {
        value = 0;
        for (int shift = 0; shift < 64; shift += 7)
        {
            if (at >= from.Length)
                return false;

            byte next = from[at++];
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
                return shift < 63 || next < 2;
        }

        return false;
    }

    private static ulong ReadRest(ReadOnlySpan<byte> from, ref int at, ulong value)
    {
        for (int shift = 7; ; shift += 7)
        {
            byte next = from[at++];
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
                return value;
        }
    }
}
