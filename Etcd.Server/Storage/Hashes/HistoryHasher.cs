using System.Buffers.Binary;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Hashes;

/// <summary>
/// etcd's hash of the key bucket, so that members of both kinds can be compared: CRC-32C over the bucket's name and, in revision order, each
/// record's revision key (8 bytes, '_', 8 bytes, and 't' for a tombstone) and stored bytes.
/// <para>At or below the compaction revision, only records count that a compaction to the hashed revision would keep. If it would keep none,
/// etcd hashes all that is left in the bucket. That is known only while walking, so two sums are kept until the first such record. A tombstone at the
/// compaction revision itself never counts: older versions of etcd delete it and newer ones do not.</para>
/// <para>The last compaction may still be deleting records. They do not count, so that members agree however far each of them is.</para>
/// </summary>
/// <param name="index">The index.</param>
/// <param name="compactRevision">The last compaction before the hashed state.</param>
/// <param name="revision">The last revision to include.</param>
/// <param name="tombstonesKept">
/// Whether a tombstone at <paramref name="revision"/> counts as kept. It does in the hash that a compaction stores, but not in one that a
/// client requests.
/// </param>
internal struct HistoryHasher(KeyIndex index, long compactRevision, long revision, bool tombstonesKept)
{
    private readonly SegmentBytes _bytes = new();
    private readonly RecordChecksums _checksums = new();
    private uint _filtered = OfNothing;
    private uint _unfiltered = OfNothing;
    private bool _keepsAny;

    public static uint OfNothing { get; } = Crc32C.Append(0, "key"u8);

    /// <summary>Whether to read records even if their checksums are stored. The hash is the same, but corruption is found.</summary>
    public bool ReadsValues { get; init; }

    public readonly uint Value => _keepsAny ? _filtered : _unfiltered;

    /// <summary>Adds the next record. Skips dead records, and does not read those that do not count.</summary>
    public void Add(in LogRecord record)
    {
        if (record.IsDead || !Counts(record.Revision, record.IsTombstone, record.Key, out bool isFiltered, out bool isUnfiltered))
            return;

        if (ReadsValues || record.ReadChecksum(_checksums) is not { } crc)
        {
            Append(record.Revision, record.IsTombstone, LogSegment.Stored(record.ReadBytes(_bytes), record.IsTombstone), isFiltered, isUnfiltered);
            return;
        }

        Append(record.Revision, record.IsTombstone, stored: [], isFiltered, isUnfiltered);
        if (isFiltered)
            _filtered = Crc32C.Combine(_filtered, crc, record.StoredLength);

        if (isUnfiltered)
            _unfiltered = Crc32C.Combine(_unfiltered, crc, record.StoredLength);
    }

    /// <summary>Adds the next record of a database.</summary>
    /// <param name="revision">The record's revision.</param>
    /// <param name="isTombstone">Whether the record deletes its key.</param>
    /// <param name="key">The key's handle in the index.</param>
    /// <param name="stored">The stored bytes.</param>
    public void Add(Revision revision, bool isTombstone, uint key, ReadOnlySpan<byte> stored)
    {
        if (Counts(revision, isTombstone, key, out bool isFiltered, out bool isUnfiltered))
            Append(revision, isTombstone, stored, isFiltered, isUnfiltered);
    }

    private bool Counts(Revision at, bool isTombstone, uint key, out bool isFiltered, out bool isUnfiltered)
    {
        bool old = at.Main <= compactRevision;
        bool kept = (old || !_keepsAny) && IsKept(at, isTombstone, key);
        isFiltered = !old || kept;
        _keepsAny |= kept;
        isUnfiltered = !_keepsAny && (!old || IsLeft(at, isTombstone, key));
        return (at.Main != compactRevision || !isTombstone) && (isFiltered || isUnfiltered);
    }

    private void Append(Revision at, bool isTombstone, ReadOnlySpan<byte> stored, bool isFiltered, bool isUnfiltered)
    {
        Span<byte> revisionKey = stackalloc byte[18];
        revisionKey = revisionKey[..WriteRevisionKey(revisionKey, at, isTombstone)];
        if (isFiltered)
            _filtered = Crc32C.Append(Crc32C.Append(_filtered, revisionKey), stored);

        if (isUnfiltered)
            _unfiltered = Crc32C.Append(Crc32C.Append(_unfiltered, revisionKey), stored);
    }

    private static int WriteRevisionKey(Span<byte> to, Revision at, bool isTombstone)
    {
        BinaryPrimitives.WriteInt64BigEndian(to, at.Main);
        to[8] = (byte)'_';
        BinaryPrimitives.WriteInt64BigEndian(to[9..], at.Sub);
        to[17] = (byte)'t';
        return isTombstone ? 18 : 17;
    }

    /// <summary>Whether the last compaction leaves this record, which is not newer than it.</summary>
    private readonly bool IsLeft(Revision at, bool isTombstone, uint key) => !isTombstone && index.Versions.IsNewestAt(key, at, compactRevision);

    private readonly bool IsKept(Revision at, bool isTombstone, uint key) =>
        (!isTombstone || (tombstonesKept && at.Main == revision)) && index.Versions.IsNewestAt(key, at, revision);
}
