namespace Etcd.Server.Wal;

/// <summary>
/// Distinguishes a torn write from corruption by etcd's rule: disks write whole sectors of 512 bytes, and the space was zero before, so either
/// the part of a torn record in some sector is all zero, or the file ends inside the record. In addition, if the record's head is present, it
/// must state the same length as the frame. Otherwise the frame was corrupted, and the records after it may have been acknowledged.
/// </summary>
internal static class TornWrite
{
    /// <summary>Whether a torn write can have left this record.</summary>
    /// <param name="available">The record without padding, as far as it is in the file.</param>
    /// <param name="length">Its length according to its frame.</param>
    /// <param name="fileOffset">Its offset in the file.</param>
    /// <param name="fileEnds">Whether the file ends inside the record or its padding.</param>
    public static bool Explains(ReadOnlySpan<byte> available, long length, long fileOffset, bool fileEnds) =>
        (fileEnds || HasZeroSector(available, fileOffset)) && HeadAgrees(available, length, fileOffset);

    private static bool HasZeroSector(ReadOnlySpan<byte> record, long fileOffset)
    {
        while (!record.IsEmpty)
        {
            ReadOnlySpan<byte> share = record[..ShareOfSector(record.Length, fileOffset)];
            if (!share.ContainsAnyExcept((byte)0))
                return true;

            record = record[share.Length..];
            fileOffset += share.Length;
        }

        return false;
    }

    private static bool HeadAgrees(ReadOnlySpan<byte> record, long length, long fileOffset)
    {
        long? stated = RecordHead.StatedLength(record, length, out int at);
        return stated == length
            || at >= record.Length
            || IsInZeroSector(record, at, fileOffset)
            || IsInZeroSector(record, at - 1, fileOffset);
    }

    /// <summary>Whether the last byte read from the head, or the first invalid one, was never written.</summary>
    private static bool IsInZeroSector(ReadOnlySpan<byte> record, int at, long fileOffset)
    {
        if (at < 0)
            return false;

        int start = (int)Math.Max(0, at - ((fileOffset + at) % WalFormat.SectorBytes));
        ReadOnlySpan<byte> rest = record[start..];
        return !rest[..ShareOfSector(rest.Length, fileOffset + start)].ContainsAnyExcept((byte)0);
    }

    private static int ShareOfSector(int length, long fileOffset) =>
        (int)Math.Min(length, WalFormat.SectorBytes - (fileOffset % WalFormat.SectorBytes));
}
