using System.Buffers.Binary;
using Etcd.Protocol.Wire;
using Etcd.Server.Io;
using Etcd.Server.Raft;
using Etcd.Server.RaftWire;

namespace Etcd.Server.Wal;

/// <summary>
/// Encodes records into a buffer and continues the CRC chain. <see cref="Flush"/> writes the buffer to the file at once. Allocates nothing
/// after construction.
/// <para>If the buffer is too small, there are several writes, each ending at a page. A record that a crash cuts off therefore ends at a
/// sector, and is recognized as torn (<see cref="TornWrite"/>). If a write ended within a sector, it would look like corruption.</para>
/// <para>walpb.Record: 1 type, 2 crc, 3 data. The CRC covers the data of all records so far, so a lost, repeated or moved record breaks the
/// chain.</para>
/// </summary>
internal sealed class RecordWriter
{
    private const int RecordHeadBytesMax = (1 + 1) + (1 + 5) + (1 + ProtoWriter.VarintSizeMax);
    private readonly byte[] _buffer;
    private int _buffered;
    private IDataFile _file;
    private long _flushedTo;

    public RecordWriter(IDataFile file, long offset, uint crc, int bufferBytes)
    {
        _buffer = new byte[Math.Max(bufferBytes, WalFormat.PageBytes)];
        _file = file;
        _flushedTo = offset;
        Crc = crc;
    }

    /// <summary>The CRC chain's value after the last record.</summary>
    public uint Crc { get; private set; }

    /// <summary>The end of the last record, including buffered ones.</summary>
    public long Offset => _flushedTo + _buffered;

    /// <summary>Total number of bytes written to files.</summary>
    public long BytesWritten { get; private set; }

    /// <summary>Continues at the start of another file. The buffer must be empty; the CRC chain continues.</summary>
    public void Continue(IDataFile file)
    {
        Primitives.Invariant.Check(_buffered == 0, "a segment is finished before the next is begun");
        _file = file;
        _flushedTo = 0;
    }

    /// <summary>Writes the first record of a segment: no data, only the chain's value so far.</summary>
    public void WriteCrc() => WriteRecord(RecordType.Crc, default, default);

    public void WriteState(in HardState state)
    {
        Span<byte> bytes = stackalloc byte[HardStateCodec.BytesMax];
        WriteRecord(RecordType.State, bytes[..HardStateCodec.Write(bytes, state)], default);
    }

    public void WriteEntry(in Entry entry)
    {
        Span<byte> head = stackalloc byte[EntryCodec.HeadBytesMax];
        WriteRecord(RecordType.Entry, head[..EntryCodec.WriteHead(head, entry)], entry.Data.Span);
    }

    public void WriteBytes(RecordType type, ReadOnlySpan<byte> data) => WriteRecord(type, data, default);

    /// <summary>Writes out the buffer.</summary>
    public void Flush() => WriteOut(_buffered);

    private void FlushPages() => WriteOut(_buffered - (int)(Offset % WalFormat.PageBytes));

    private void WriteOut(int count)
    {
        if (count == 0)
            return;

        _file.WriteAt(_buffer.AsSpan(0, count), _flushedTo);
        _flushedTo += count;
        BytesWritten += count;
        _buffered -= count;
        _buffer.AsSpan(count, _buffered).CopyTo(_buffer);
    }

    /// <summary>Takes the data in two parts, so that an entry's payload is copied only once, into the buffer.</summary>
    private void WriteRecord(RecordType type, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        Crc = Crc32C.Append(Crc32C.Append(Crc, first), second);
        int dataBytes = first.Length + second.Length;

        Span<byte> head = stackalloc byte[WalFormat.FrameBytes + RecordHeadBytesMax];
        Span<byte> record = head[WalFormat.FrameBytes..];
        int at = ProtoWriter.WriteVarintField(record, 1, (ulong)type);
        at += ProtoWriter.WriteVarintField(record[at..], 2, Crc);
        if (dataBytes > 0)
            at += ProtoWriter.WriteLengthPrefix(record[at..], 3, dataBytes);

        BinaryPrimitives.WriteUInt64LittleEndian(head, WalFormat.Frame(at + dataBytes));
        Put(head[..(WalFormat.FrameBytes + at)]);
        Put(first);
        Put(second);
        Span<byte> padding = stackalloc byte[WalFormat.FrameBytes];
        padding.Clear();
        Put(padding[..WalFormat.PaddingOf(at + dataBytes)]);
    }

    private void Put(ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length > _buffer.Length - _buffered)
        {
            int fits = _buffer.Length - _buffered;
            bytes[..fits].CopyTo(_buffer.AsSpan(_buffered));
            _buffered += fits;
            bytes = bytes[fits..];
            FlushPages();
        }

        bytes.CopyTo(_buffer.AsSpan(_buffered));
        _buffered += bytes.Length;
    }
}
