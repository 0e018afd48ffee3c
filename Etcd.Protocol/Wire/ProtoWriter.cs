using System.Numerics;
using System.Runtime.CompilerServices;

namespace Etcd.Protocol.Wire;

/// <summary>
/// Encodes fields directly into the caller's buffer, for hot paths. Each Write method starts at the buffer's first byte and returns the number of
/// bytes written; the matching Size method returns that number in advance. It throws if the buffer is too short. The caller decides whether to write
/// default values, as that differs between proto2, proto3 and oneof members.
/// </summary>
internal static class ProtoWriter
{
    /// <summary>The maximum size of a varint, in bytes.</summary>
    public const int VarintSizeMax = 10;

    /// <summary>Returns a field's tag. It is a constant if both arguments are.</summary>
    public static uint Tag(int field, ProtoWireType type) => ((uint)field << 3) | (uint)type;

    /// <summary>The size of a varint in bytes, 1 to 10.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int VarintSize(ulong value)
    {
        // One byte per started group of seven bits: (log2 * 9 + 73) / 64 equals log2 / 7 + 1 for all 64 values of log2.
        return ((BitOperations.Log2(value | 1) * 9) + 73) >> 6;
    }

    /// <summary>The size of a field's tag, in bytes.</summary>
    public static int TagSize(int field) => VarintSize((uint)field << 3);

    /// <summary>The size of a varint field including its tag, in bytes. Pass signed numbers as their 64-bit two's complement.</summary>
    public static int VarintFieldSize(int field, ulong value) => TagSize(field) + VarintSize(value);

    /// <summary>The size of a length-delimited field including tag and length, in bytes.</summary>
    public static int BytesFieldSize(int field, int length) => TagSize(field) + VarintSize((uint)length) + length;

    /// <summary>Writes a varint.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int WriteVarint(Span<byte> destination, ulong value)
    {
        if (value < 0x80)
        {
            destination[0] = (byte)value;
            return 1;
        }

        return WriteLongVarint(destination, value);
    }

    /// <summary>Writes a tag.</summary>
    public static int WriteTag(Span<byte> destination, int field, ProtoWireType type) =>
        WriteVarint(destination, Tag(field, type));

    /// <summary>Writes a varint field. Pass signed numbers as their 64-bit two's complement.</summary>
    public static int WriteVarintField(Span<byte> destination, int field, ulong value)
    {
        int at = WriteTag(destination, field, ProtoWireType.Varint);
        return at + WriteVarint(destination[at..], value);
    }

    /// <summary>Writes a bool field.</summary>
    public static int WriteBoolField(Span<byte> destination, int field, bool value) =>
        WriteVarintField(destination, field, value ? 1UL : 0UL);

    /// <summary>Writes the tag and length of a length-delimited field. The caller must then write that many bytes.</summary>
    public static int WriteLengthPrefix(Span<byte> destination, int field, int length)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        int at = WriteTag(destination, field, ProtoWireType.LengthDelimited);
        return at + WriteVarint(destination[at..], (uint)length);
    }

    /// <summary>Writes a length-delimited field: bytes, the UTF-8 of a string, or an encoded message.</summary>
    public static int WriteBytesField(Span<byte> destination, int field, ReadOnlySpan<byte> value)
    {
        int at = WriteLengthPrefix(destination, field, value.Length);
        value.CopyTo(destination[at..]);
        return at + value.Length;
    }

    private static int WriteLongVarint(Span<byte> destination, ulong value)
    {
        int at = 0;
        for (; value >= 0x80; value >>= 7)
            destination[at++] = (byte)(value | 0x80);
        destination[at++] = (byte)value;
        return at;
    }
}
