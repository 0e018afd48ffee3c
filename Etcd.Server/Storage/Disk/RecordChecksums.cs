using System.Buffers.Binary;
using Etcd.Server.Io;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Disk;

/// <summary>
/// The optional trailer of a run: the CRC-32C of each record's stored bytes, from which the history can be hashed without reading values.
/// The manifest does not mention it. If it is missing or corrupt, callers read the records instead.
/// An instance buffers the last trailer that it read. One thread at a time.
/// </summary>
internal sealed class RecordChecksums
{
    // Below these sizes, reading the records costs little more. They also keep trailers, which count as dead space, under 1 % of a file.
    private const int RunBytesMin = 64 * 1024;
    private const int MeanRecordBytesMin = 512;

    private LogSegment? _segment;
    private byte[]? _trailer;

    // No run begins with these bytes, so a stored value cannot pass for a trailer.
    private static ReadOnlySpan<byte> Magic => "etcdnCRC"u8;

    /// <summary>The length of the trailer that this version writes for a sealed segment.</summary>
    public static int LengthFor(LogSegment segment) => Qualifies(segment) ? OffsetOf(segment.Count + 1) : 0;

    /// <summary>Returns the trailer for a sealed segment in memory; empty if it gets none.</summary>
    public static byte[] Encode(LogSegment segment, uint indexCrc)
    {
        if (!Qualifies(segment))
            return [];

        byte[] trailer = new byte[LengthFor(segment)];
        Magic.CopyTo(trailer);
        for (int at = 0; at < segment.Count; at++)
        {
            ReadOnlySpan<byte> stored = LogSegment.Stored(segment.BytesOf(at).Span, segment.Read(at).IsTombstone);
            BinaryPrimitives.WriteUInt32LittleEndian(trailer.AsSpan(OffsetOf(at)), Crc32C.Append(0, stored));
        }

        BinaryPrimitives.WriteUInt32LittleEndian(trailer.AsSpan(^sizeof(uint)), CrcOf(trailer, indexCrc));
        return trailer;
    }

    /// <summary>The CRC of a record; null if the record is in memory or its run has no intact trailer.</summary>
    public uint? Of(LogSegment segment, int at)
    {
        if (_segment != segment)
            (_segment, _trailer) = (segment, Read(segment));

        return _trailer is null ? null : BinaryPrimitives.ReadUInt32LittleEndian(_trailer.AsSpan(OffsetOf(at)));
    }

    private static byte[]? Read(LogSegment segment)
    {
        if (segment is not { BlockLength: 0, Extent: { Place: var place } extent } || !Qualifies(segment))
            return null;

        byte[] trailer = new byte[LengthFor(segment)];
        try
        {
            extent.File.ReadExactly(trailer, place.Offset + place.DataBytes + place.IndexBytes);
        }
        catch (StoreException)
        {
            return null;
        }

        uint expected = BinaryPrimitives.ReadUInt32LittleEndian(trailer.AsSpan(^sizeof(uint)));
        return trailer.AsSpan().StartsWith(Magic) && CrcOf(trailer, place.IndexCrc) == expected ? trailer : null;
    }

    private static bool Qualifies(LogSegment segment) =>
        segment.UsedBytes >= RunBytesMin && segment.UsedBytes / segment.Count >= MeanRecordBytesMin;

    private static int OffsetOf(int record) => Magic.Length + (record * sizeof(uint));

    // Continuing the index's CRC ties the trailer to its run.
    private static uint CrcOf(ReadOnlySpan<byte> trailer, uint indexCrc) => Crc32C.Append(indexCrc, trailer[..^sizeof(uint)]);
}
