using Etcd.Protocol.Wire;

namespace Etcd.Server.Wal;

/// <summary>
/// Reads the protobuf fields of WAL records. Unlike <see cref="ProtoReader"/>, it returns false for malformed input instead of throwing,
/// because a torn write is an expected case.
/// </summary>
internal static class WalProtoReader
{
    private const int WireTypeBits = 3;

    public static bool TryReadTag(ReadOnlySpan<byte> from, ref int at, out int field, out ProtoWireType type)
    {
        bool read = Varint.TryRead(from, ref at, out ulong tag);
        type = (ProtoWireType)(tag & ((1 << WireTypeBits) - 1));
        field = (int)Math.Min(tag >> WireTypeBits, int.MaxValue);
        return read && field != 0;
    }

    /// <summary>Reads a length and checks that as many bytes follow. Leaves <paramref name="at"/> at the first of them.</summary>
    public static bool TryReadLength(ReadOnlySpan<byte> from, ref int at, out int length)
    {
        length = 0;
        if (!Varint.TryRead(from, ref at, out ulong value) || value > (ulong)(from.Length - at))
            return false;

        length = (int)value;
        return true;
    }

    /// <summary>Skips a field that this version does not know.</summary>
    public static bool TrySkip(ReadOnlySpan<byte> from, ref int at, ProtoWireType type)
    {
        switch (type)
        {
            case ProtoWireType.Varint:
                return Varint.TryRead(from, ref at, out _);
            case ProtoWireType.LengthDelimited:
                bool whole = TryReadLength(from, ref at, out int length);
                at += length;
                return whole;
            case ProtoWireType.Fixed64:
                at += sizeof(ulong);
                return at <= from.Length;
            case ProtoWireType.Fixed32:
                at += sizeof(uint);
                return at <= from.Length;
            default:
                return false;
        }
    }
}
