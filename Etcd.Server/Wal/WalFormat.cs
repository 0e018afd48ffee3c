namespace Etcd.Server.Wal;

/// <summary>Constants of the on-disk format, which is etcd's (docs/internals/wal-format.md describes it, with examples).</summary>
internal static class WalFormat
{
    /// <summary>Size of the frame before each record: length and padding. Frames are aligned to 8 bytes, so a frame is never torn.</summary>
    public const int FrameBytes = 8;

    /// <summary>The unit that a disk writes atomically. After a torn write, each sector is either old or new.</summary>
    public const int SectorBytes = 512;

    /// <summary>A write that does not end with a record ends at a multiple of this, which the kernel copies and the disk writes as a whole.</summary>
    public const int PageBytes = 8 * SectorBytes;

    /// <summary>
    /// A segment that reaches this size is closed and the next one begun (etcd: 64 * 1000 * 1000, not 2^26). It may get larger, because a
    /// batch is never split.
    /// </summary>
    public const long SegmentBytes = 64_000_000;

    public const string SegmentExtension = ".wal";

    /// <summary>Extension of unfinished files and directories, which are never read.</summary>
    public const string TemporaryExtension = ".tmp";

    /// <summary>Appended to a segment's name for the copy that a repair keeps.</summary>
    public const string BrokenExtension = ".broken";

    internal const int PaddingShift = 56;
    internal const ulong LengthMask = (1UL << PaddingShift) - 1;
    internal const ulong PaddingFlag = 0x80;

    /// <summary>Number of bytes needed to pad a record to a multiple of 8.</summary>
    internal static int PaddingOf(long recordBytes) => (int)(-recordBytes & (FrameBytes - 1));

    /// <summary>The frame: the length in the low 56 bits and, if there is padding, 0x80 plus its size in the top byte.</summary>
    internal static ulong Frame(long recordBytes)
    {
        int padding = PaddingOf(recordBytes);
        ulong top = padding == 0 ? 0 : PaddingFlag | (uint)padding;
        return (ulong)recordBytes | (top << PaddingShift);
    }
}
