using System.IO.Compression;
using Etcd.Server.Io;
using Etcd.Server.Raft;
using Etcd.Server.RaftWire;
using Etcd.Server.Wal;

namespace Etcd.Server.Archive;

/// <summary>A piece of the log: a segment of the write-ahead log (docs/internals/wal-format.md) with nothing but committed entries, compressed with gzip.</summary>
internal static class LogPiece
{
    // What the compression reads is then still in the processor's cache.
    private const int BufferBytes = 64 * 1024;

    // How much larger the log is than its compressed form.
    private const int UsualRatio = 4;

    /// <summary>Encodes entries.</summary>
    /// <param name="entries">Consecutive entries, as <see cref="EntryCodec"/> writes them.</param>
    /// <param name="owner">The member.</param>
    /// <param name="target">Receives the piece.</param>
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

    /// <summary>Reads the entries of a piece, and checks that they are those of its name.</summary>
    /// <param name="name">The piece.</param>
    /// <param name="content">Its content.</param>
    /// <returns>The entries, up to the damage if there is any: each has its own checksum.</returns>
    public static (List<Entry> Entries, string? Damage) Decode(PieceName name, byte[] content)
    {
        try
        {
            using var segment = new PooledContent(content.Length * UsualRatio);
            Gzip.Decompress(name.ToString(), content, segment);
            return Parse(name, segment);
        }
        catch (InvalidDataException e)
        {
            using var start = new PooledContent(content.Length * UsualRatio);
            Gzip.Salvage(content, start);
            return (Parse(name, start).Entries, e.Message);
        }
    }

    private static (List<Entry> Entries, string? Damage) Parse(PieceName name, PooledContent segment)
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
