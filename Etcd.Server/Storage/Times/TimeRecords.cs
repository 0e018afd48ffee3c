using System.Buffers.Binary;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Storage.Times;

/// <summary>The times as records of a bucket: a block under its first revision (8 bytes, big-endian), and the mark <c>end</c>.</summary>
internal sealed class TimeRecords
{
    /// <summary>The bucket. etcd carries it along without reading it.</summary>
    public const string Bucket = "revision_times";

    private static ReadOnlySpan<byte> EndKey => "end"u8;

    public List<TimeBlock> Blocks { get; } = [];

    /// <summary>
    /// The store's revision when the records were written. If the store has advanced since, a program that does not know these
    /// records has written to it, and the times of those revisions are missing.
    /// </summary>
    public long Revision { get; set; }

    /// <summary>See <see cref="RevisionTimes"/>.</summary>
    public long BehindSince { get; set; }

    /// <summary>Passes each record to a function: bucket, key, value.</summary>
    public void Write(Action<string, byte[], byte[]> set)
    {
        if (Blocks.Count == 0)
            return;

        foreach (TimeBlock block in Blocks)
        {
            byte[] key = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64BigEndian(key, block.First.First);
            set(Bucket, key, block.Bytes);
        }

        var end = new ByteWriter(2 * sizeof(long));
        end.WriteVarint((ulong)Revision);
        end.WriteVarint((ulong)BehindSince);
        set(Bucket, EndKey.ToArray(), end.Written.ToArray());
    }

    /// <summary>Takes a record, in the order of the keys.</summary>
    /// <exception cref="InvalidDataException">The record is malformed.</exception>
    public void Take(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (!key.SequenceEqual(EndKey))
        {
            Blocks.Add(TimeBlock.Read(value));
            return;
        }

        var reader = new ByteReader(value);
        Revision = (long)reader.ReadVarint();
        BehindSince = (long)reader.ReadVarint();
    }
}
