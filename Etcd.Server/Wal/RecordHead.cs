using Etcd.Protocol.Wire;

namespace Etcd.Server.Wal;

/// <summary>The fields of a walpb.Record. The data is given by its position in the record.</summary>
internal readonly record struct RecordHead(ulong Type, uint Crc, int DataStart, int DataLength)
{
    /// <summary>Parses a whole record. Skips unknown fields.</summary>
    public static bool TryRead(ReadOnlySpan<byte> record, out RecordHead head)
    {
        head = default;
        ulong type = 0, crc = 0;
        int dataStart = 0, dataLength = 0;
        int at = 0;
        while (at < record.Length)
        {
            if (!WalProtoReader.TryReadTag(record, ref at, out int field, out ProtoWireType wire))
                return false;

            bool read;
            switch (field, wire)
            {
                case (1, ProtoWireType.Varint):
                    read = Varint.TryRead(record, ref at, out type);
                    break;
                case (2, ProtoWireType.Varint):
                    read = Varint.TryRead(record, ref at, out crc) && crc <= uint.MaxValue;
                    break;
                case (3, ProtoWireType.LengthDelimited):
                    read = WalProtoReader.TryReadLength(record, ref at, out dataLength);
                    dataStart = at;
                    at += dataLength;
                    break;
                default:
                    read = WalProtoReader.TrySkip(record, ref at, wire);
                    break;
            }

            if (!read)
                return false;
        }

        head = new RecordHead(type, (uint)crc, dataStart, dataLength);
        return true;
    }

    /// <summary>
    /// Derives the total length from the start of a record (type, crc, and tag and length of the data, in that order). Null if
    /// <paramref name="record"/> ends or deviates before that; <paramref name="at"/> is then the position.
    /// </summary>
    public static long? StatedLength(ReadOnlySpan<byte> record, long frameLength, out int at)
    {
        at = 0;
        if (!TryExpect(record, ref at, 0x08, out _) || !TryExpect(record, ref at, 0x10, out _))
            return null;

        if (at == frameLength)
            return at;

        return TryExpect(record, ref at, 0x1a, out ulong dataLength)
            ? at + (long)Math.Min(dataLength, long.MaxValue / 2)
            : null;
    }

    private static bool TryExpect(ReadOnlySpan<byte> record, ref int at, byte tag, out ulong value)
    {
        value = 0;
        if (at >= record.Length || record[at] != tag)
            return false;

        at++;
        return Varint.TryRead(record, ref at, out value);
    }
}
