using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Storage.Times;

/// <summary>
/// Consecutive rows in a compact encoding, two or three bytes for most rows. Each row is a sequence of varints: the seconds
/// since the previous row; twice the number of revisions since the previous row, plus 1 if the row has untimed revisions; and,
/// if it has, the offset of the first untimed revision from the row's first.
/// </summary>
/// <param name="First">The first row.</param>
/// <param name="Bytes">All rows.</param>
internal sealed record TimeBlock(TimeRow First, byte[] Bytes)
{
    /// <summary>Encodes rows.</summary>
    /// <param name="rows">At least one row, in order.</param>
    public static TimeBlock Of(List<TimeRow> rows)
    {
        var writer = new ByteWriter(rows.Count * 4);
        TimeRow before = default;
        foreach (TimeRow row in rows)
        {
            writer.WriteVarint((ulong)(row.Second - before.Second));
            writer.WriteVarint(((ulong)(row.First - before.First) << 1) | (row.Untimed == 0 ? 0UL : 1));
            if (row.Untimed != 0)
                writer.WriteVarint((ulong)(row.Untimed - row.First));

            before = row;
        }

        return new TimeBlock(rows[0], writer.Written.ToArray());
    }

    /// <summary>Reads a block that <see cref="Of"/> wrote.</summary>
    /// <exception cref="InvalidDataException">The bytes are something else.</exception>
    public static TimeBlock Read(ReadOnlySpan<byte> bytes)
    {
        try
        {
            List<TimeRow> rows = Decode(bytes);
            return rows.Count > 0 ? new TimeBlock(rows[0], bytes.ToArray()) : throw new InvalidDataException("a block of times is empty");
        }
        catch (OverflowException e)
        {
            throw new InvalidDataException("a time is too large", e);
        }
    }

    public List<TimeRow> Rows() => Decode(Bytes);

    private static List<TimeRow> Decode(ReadOnlySpan<byte> bytes)
    {
        var rows = new List<TimeRow>();
        var reader = new ByteReader(bytes);
        TimeRow before = default;
        while (reader.Left > 0)
        {
            long second = checked(before.Second + (long)reader.ReadVarint());
            ulong revision = reader.ReadVarint();
            long first = checked(before.First + (long)(revision >> 1));
            before = new TimeRow(first, second, (revision & 1) == 0 ? 0 : checked(first + (long)reader.ReadVarint()));
            rows.Add(before);
        }

        return rows;
    }
}
