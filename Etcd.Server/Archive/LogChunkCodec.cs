using System.IO.Compression;
using Etcd.Server.Io;
using Etcd.Server.Raft;
using Etcd.Server.RaftWire;
using Etcd.Server.Wal;

namespace Etcd.Server.Archive;

/// <summary>
/// Encodes and decodes a log chunk: a gzip-compressed WAL segment (docs/internals/wal-format.md) that contains only committed
/// entries.
/// </summary>
internal static class LogChunkCodec
{
    // Small enough that the data is still in the CPU cache when it is compressed.
    private const int BufferBytes = 64 * 1024;

    // The typical compression ratio of the log.
    private const int TypicalCompressionRatio = 4;

    /// <summary>Encodes entries.</summary>
    /// <param name="entries">Consecutive entries, as <see cref="EntryCodec"/> writes them.</param>
    /// <param name="owner">The member.</param>
    /// <param name="target">Receives the chunk.</param>
    public static void Write(IEnumerable<ReadOnlyMemory<byte>> entries, MemberMetadata owner, Stream target)
    {
        using var gzip = new GZipStream(target, CompressionLevel.Fastest, leaveOpen: true);
        using var segment = new StreamFile(gzip);
        var writer = new RecordWriter(segment, 0, 0, BufferBytes);
        writer.WriteCrc();
        writer.WriteBytes(RecordType.Metadata, owner.Encode());
        foreach (ReadOnlyMemory<byte> entry in entries)
            writer.WriteBytes(RecordType.Entry, entry.Span);

        writer.Flush();
    }

    /// <summary>Decodes the entries of a chunk, and checks that their indexes match the chunk's name.</summary>
    /// <param name="name">The chunk.</param>
    /// <param name="content">Its content.</param>
    /// <returns>The entries up to the first corruption, if there is any. Each entry has its own checksum.</returns>
    public static (List<Entry> Entries, string? Damage) Decode(LogChunkName name, byte[] content)
    {
        try
        {
            using var segment = new PooledMemoryStream(content.Length * TypicalCompressionRatio);
            Gzip.Decompress(name.ToString(), content, segment);
            return Parse(name, segment);
        }
        catch (InvalidDataException e)
        {
            using var start = new PooledMemoryStream(content.Length * TypicalCompressionRatio);
            Gzip.Salvage(content, start);
            return (Parse(name, start).Entries, e.Message);
        }
    }

    private static (List<Entry> Entries, string? Damage) Parse(LogChunkName name, PooledMemoryStream segment)
    {
        var entries = new List<Entry>((int)Math.Min(name.Last.Value - name.First.Value + 1, 1 << 20));
        try
        {
            // The reader copies what it returns.
            using var file = new MemoryFile(name.ToString(), segment.Written);
            var reader = new RecordReader([new Segment(file, default, file.Path)]);
            ReadOutcome outcome;
            while ((outcome = reader.Next(out WalRecord record)) == ReadOutcome.Record)
            {
                if (record.Type != RecordType.Entry)
                    continue;

                if (!EntryCodec.TryRead(record.Data, out Entry entry) || entry.Index != name.First + (ulong)entries.Count)
                    throw record.Refuse(WalError.Malformed, "wal: the record is not the next entry");

                entries.Add(entry);
            }

            if (outcome == ReadOutcome.Torn || entries.Count == 0 || entries[^1].Index != name.Last)
                return (entries, $"{name} is corrupt: it ends too early");
        }
        catch (WalException e)
        {
            return (entries, $"{name} is corrupt: {e.Message}");
        }

        return (entries, null);
    }
}
