using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Storage.Revisions;

/// <summary>One record of the revision log. Its bytes are read only on demand.</summary>
internal readonly struct LogRecord
{
    private readonly LogSegment _segment;
    private readonly int _at;

    public LogRecord(LogSegment segment, int at, Revision revision, bool isTombstone, bool isDead, uint key, int length)
    {
        _segment = segment;
        _at = at;
        Revision = revision;
        IsTombstone = isTombstone;
        IsDead = isDead;
        Key = key;
        Length = length;
    }

    /// <summary>The record's revision.</summary>
    public Revision Revision { get; }

    /// <summary>Whether the record deletes its key.</summary>
    public bool IsTombstone { get; }

    /// <summary>Whether compaction has dropped the record. Its key's handle must not be used then.</summary>
    public bool IsDead { get; }

    /// <summary>The key's handle in the index.</summary>
    public uint Key { get; }

    /// <summary>Size in bytes; zero for a bumped revision.</summary>
    public int Length { get; }

    /// <summary>The length of <see cref="LogSegment.Stored"/>, without reading the record.</summary>
    public int StoredLength => IsTombstone ? Length - KeyValueCodec.Size(new KeyValueFields { ModRevision = Revision.Main }) : Length;

    /// <summary>
    /// Reads the event's mvccpb.KeyValue. For a put, this is what is stored and hashed. For a tombstone, it ends with the mod_revision that
    /// only events carry (<see cref="LogSegment.Stored"/> cuts it off).
    /// </summary>
    public ReadOnlyMemory<byte> ReadBytes() => _segment.BytesOf(_at);

    /// <summary>As <see cref="ReadBytes()"/>, for callers that read all records.</summary>
    public ReadOnlySpan<byte> ReadBytes(SegmentBytes bytes) => bytes.Of(_segment, _at);

    /// <inheritdoc cref="RecordChecksums.Of"/>
    public uint? ReadChecksum(RecordChecksums checksums) => checksums.Of(_segment, _at);
}
