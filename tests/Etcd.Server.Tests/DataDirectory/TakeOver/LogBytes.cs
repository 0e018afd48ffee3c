using System.Buffers.Binary;

namespace Etcd.Server.Tests.DataDirectory.TakeOver;

/// <summary>Finds places in a segment of the write-ahead log (docs/internals/wal-format.md).</summary>
internal static class LogBytes
{
    private const byte EntryType = 2;

    /// <summary>Where a segment's first entries end, without the state behind them.</summary>
    public static int EndOfEntry(ReadOnlySpan<byte> segment, int entries)
    {
        int at = 0;
        while (entries > 0)
        {
            ulong frame = BinaryPrimitives.ReadUInt64LittleEndian(segment[at..]);
            Assert.NotEqual(0UL, frame);
            // A record begins with its type: tag 0x08, then the number.
            entries -= segment[at + 9] == EntryType ? 1 : 0;
            int length = (int)(frame & 0x00ff_ffff_ffff_ffff);
            at += 8 + ((length + 7) & ~7);
        }

        return at;
    }
}
