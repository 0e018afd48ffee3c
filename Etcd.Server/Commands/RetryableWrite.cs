using System.Buffers.Binary;
using System.IO.Hashing;
using Etcd.Server.Primitives;

namespace Etcd.Server.Commands;

/// <summary>Identifies a write across all of its attempts, so that it is applied at most once (oncepb.KV).</summary>
/// <param name="Id">Chosen by the client.</param>
/// <param name="Since">An entry that was applied before the first attempt, so the write can only be after it.</param>
internal readonly record struct RetryableWrite(UInt128 Id, LogIndex Since)
{
    /// <summary>Its field in an entry's header, which etcd skips: the id, then the index, both little-endian.</summary>
    public const int HeaderField = 1001;

    public const int IdBytes = 16;

    public const int EncodedBytes = IdBytes + sizeof(ulong);

    /// <summary>With the field's tag and length.</summary>
    public const int FieldBytes = 3 + EncodedBytes;

    /// <summary>A revision from before the first attempt. Not stored in the log.</summary>
    public long SinceRevision { get; init; }

    /// <summary>
    /// Distinguishes a retry from a different request with the same ID. Fingerprints are compared only within one process, so the
    /// seed can be random, and a client cannot construct a collision.
    /// </summary>
    public static ulong Fingerprint(int field, ReadOnlySpan<byte> payload) =>
        XxHash3.HashToUInt64(payload, ((long)HashCode.Combine(field) << 32) | (uint)HashCode.Combine(~field));

    public static RetryableWrite? Read(ReadOnlySpan<byte> bytes) => bytes.Length == EncodedBytes
        ? new(BinaryPrimitives.ReadUInt128LittleEndian(bytes), new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(bytes[IdBytes..])))
        : null;

    public int Write(Span<byte> to)
    {
        BinaryPrimitives.WriteUInt128LittleEndian(to, Id);
        BinaryPrimitives.WriteUInt64LittleEndian(to[IdBytes..], Since.Value);
        return EncodedBytes;
    }
}
