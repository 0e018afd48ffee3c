using System.Numerics;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Storage.Revisions;

/// <summary>
/// A run of the revision log: the records' bytes back to back, in memory, in a file (<see cref="Extent"/>), or both, and a table from
/// revision to offset. Records never change. The writer thread appends and marks records dead. Readers may read published records at the same
/// time, because an entry is complete before the count includes it.
/// </summary>
internal sealed class LogSegment
{
    /// <summary>The size of a block, unless one record is larger.</summary>
    public const int BlockBytes = 1 << 20;

    private const uint TombstoneBit = 1U << 31;

    private byte[]? _block;
    private Entry[] _table;
    private ulong[]? _dead;
    private int _count;

    /// <summary>Creates an empty segment.</summary>
    /// <param name="first">The revision of its first record.</param>
    /// <param name="blockBytes">Room for records; negative if their bytes are only in a file.</param>
    /// <param name="records">Expected number of records.</param>
    public LogSegment(Revision first, int blockBytes, int records)
    {
        First = first;
        _block = blockBytes < 0 ? null : LargeArrayAllocator.Bytes(blockBytes);
        _table = new Entry[records + 1];
    }

    // Shares a sealed segment's records and table, without marks.
    private LogSegment(LogSegment of)
    {
        First = of.First;
        _block = of._block;
        _table = of._table;
        _count = of._count;
    }

    public Revision First { get; }

    /// <summary>The place of the bytes in a file; null while they are only in memory.</summary>
    public Extent? Extent { get; private set; }

    public Revision Last => RevisionOf(_table[_count - 1]);

    public int Count => Volatile.Read(ref _count);

    /// <summary>Bytes in records, including dead ones.</summary>
    public int UsedBytes => (int)_table[_count].Offset;

    /// <summary>Bytes in dead records.</summary>
    public int DeadBytes { get; private set; }

    /// <summary>Bytes in records that are not dead.</summary>
    public int LiveBytes => UsedBytes - DeadBytes;

    /// <summary>Size of the memory block.</summary>
    public int BlockLength => Volatile.Read(ref _block)?.Length ?? 0;

    /// <summary>Reserves room for one more record. Empty if there is none.</summary>
    public Span<byte> Reserve(Revision revision, int bytes)
    {
        int used = UsedBytes;
        bool fits = used + bytes <= _block!.Length && revision.Main - First.Main < uint.MaxValue;
        return fits ? _block.AsSpan(used, bytes) : default;
    }

    /// <summary>Adds the record whose bytes were written to the span from <see cref="Reserve"/>.</summary>
    public ReadOnlyMemory<byte> Commit(Revision revision, int bytes, bool tombstone, uint key)
    {
        int offset = UsedBytes;
        Append(revision, bytes, tombstone, key);
        return new ReadOnlyMemory<byte>(_block, offset, bytes);
    }

    /// <summary>Adds a record whose bytes follow those of the last one.</summary>
    public void Append(Revision revision, int bytes, bool tombstone, uint key)
    {
        int at = _count;
        if (at + 1 == _table.Length)
            GrowTable();

        uint offset = _table[at].Offset;
        _table[at] = new Entry((uint)(revision.Main - First.Main), (uint)revision.Sub | (tombstone ? TombstoneBit : 0), offset, key);
        _table[at + 1].Offset = offset + (uint)bytes;
        Volatile.Write(ref _count, at + 1);
    }

    /// <summary>Frees unused table space. No appends may follow.</summary>
    public void Seal()
    {
        if (_table.Length > _count + 1)
            Volatile.Write(ref _table, _table[..(_count + 1)]);
    }

    /// <summary>Returns a segment that shares this one's memory, with all records live. This one must be sealed and only in memory.</summary>
    public LogSegment Share() => new(this);

    /// <summary>Sets the place of the bytes in a file. Call before publication.</summary>
    public void Place(Extent extent)
    {
        Invariant.Check(Extent is null && extent.Place.DataBytes == UsedBytes, "a segment is written to a file once, and as it is");
        Extent = extent;
    }

    /// <summary>Drops the bytes from memory; later reads use the file. Readers keep what they hold.</summary>
    public void DropBlock()
    {
        Invariant.Check(Extent is not null, "what is in memory only stays there");
        Volatile.Write(ref _block, null);
    }

    /// <summary>Sets a record's key handle. Call before publication.</summary>
    public void SetKey(int at, uint key) => _table[at].Key = key;

    /// <summary>Sets the marks of dead records. Call before publication.</summary>
    public void SetDead(ulong[] dead)
    {
        _dead = dead;
        for (int at = 0; at < _count; at++)
            DeadBytes += IsDead(at) ? LengthOf(_table, at) : 0;
    }

    /// <summary>The position of a revision or, if it is missing, of the next record.</summary>
    public int Seek(Revision revision)
    {
        Entry[] table = Volatile.Read(ref _table);
        int count = Math.Min(Count, table.Length - 1);
        long wanted = OrderOf(revision);

        // Usually each revision has one record, so its position is its distance from the first revision.
        long guess = revision.Main - First.Main;
        if ((ulong)guess < (ulong)count && table[guess].Order == wanted)
            return (int)guess;

        int low = 0;
        int high = count;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (table[middle].Order < wanted)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    /// <param name="at">Its position, below <see cref="Count"/>.</param>
    /// <returns>The record.</returns>
    public LogRecord Read(int at)
    {
        Entry[] table = Volatile.Read(ref _table);
        Entry entry = table[at];
        return new LogRecord(
            this, at, RevisionOf(entry), (entry.SubAndFlags & TombstoneBit) != 0, IsDead(at), entry.Key, LengthOf(table, at));
    }

    /// <summary>The bytes of a record; see <see cref="LogRecord.ReadBytes()"/>.</summary>
    public ReadOnlyMemory<byte> BytesOf(int at)
    {
        Entry[] table = Volatile.Read(ref _table);
        int offset = (int)table[at].Offset;
        int length = LengthOf(table, at);
        return Volatile.Read(ref _block) is { } block ? new ReadOnlyMemory<byte>(block, offset, length) : Extent!.Read(offset, length);
    }

    /// <summary>Offset of a record in the segment's bytes.</summary>
    public int OffsetOf(int at) => (int)Volatile.Read(ref _table)[at].Offset;

    public int LengthOf(int at) => LengthOf(Volatile.Read(ref _table), at);

    /// <summary>The bytes of a record, if they are in memory.</summary>
    public bool TryReadBlock(int at, out ReadOnlyMemory<byte> bytes)
    {
        if (Volatile.Read(ref _block) is not { } block)
        {
            bytes = default;
            return false;
        }

        Entry[] table = Volatile.Read(ref _table);
        bytes = new ReadOnlyMemory<byte>(block, (int)table[at].Offset, LengthOf(table, at));
        return true;
    }

    /// <summary>The position of exactly this revision, or -1.</summary>
    public int Find(Revision revision)
    {
        int at = Seek(revision);
        return at < Count && Volatile.Read(ref _table)[at].Order == OrderOf(revision) ? at : -1;
    }

    /// <summary>All bytes of the segment, perhaps with some unused ones at the end.</summary>
    /// <param name="buffer">Used if the bytes must be read from the file; replaced by a larger one if too small.</param>
    public ReadOnlyMemory<byte> ReadAll(ref byte[] buffer)
    {
        // Return the whole block, not only the used part, because another thread may be appending.
        if (Volatile.Read(ref _block) is { } block)
            return block;

        int used = UsedBytes;
        if (buffer.Length < used)
            buffer = LargeArrayAllocator.Bytes(used);

        Extent!.ReadAll(buffer.AsSpan(0, used));
        return buffer.AsMemory(0, used);
    }

    /// <summary>Marks a record as dropped by compaction.</summary>
    public void MarkDead(Revision revision)
    {
        int at = Seek(revision);
        Invariant.Check(at < _count && _table[at].Order == OrderOf(revision) && !IsDead(at), "a dropped version has a live record");
        if (_dead is null || _dead.Length <= at >> 6)
            GrowDead(at);

        _dead![at >> 6] |= 1UL << (at & 63);
        DeadBytes += LengthOf(_table, at);
    }

    /// <summary>Copies the current marks of dead records; null if there are none.</summary>
    public ulong[]? CopyDead() => (ulong[]?)_dead?.Clone();

    /// <summary>Whether a record is dead according to copied marks.</summary>
    public static bool IsDead(ulong[]? marks, int at) => marks is not null && at >> 6 < marks.Length && (marks[at >> 6] & (1UL << (at & 63))) != 0;

    /// <summary>Revisions that have died since the marks were copied.</summary>
    public IEnumerable<Revision> DeadSince(ulong[]? marks)
    {
        for (int word = 0; word < (_dead?.Length ?? 0); word++)
        {
            ulong before = marks is not null && word < marks.Length ? marks[word] : 0;
            for (ulong since = _dead![word] & ~before; since != 0; since &= since - 1)
                yield return RevisionOf(_table[(word << 6) + BitOperations.TrailingZeroCount(since)]);
        }
    }

    /// <summary>The part of a record that is stored and hashed; for a tombstone, only the key.</summary>
    public static ReadOnlySpan<byte> Stored(ReadOnlySpan<byte> bytes, bool isTombstone)
    {
        if (!isTombstone)
            return bytes;

        (int start, int length) = KeyValueCodec.KeyPlace(bytes);
        return bytes[..(start + length)];
    }

    private static long OrderOf(long mainDelta, long sub) => (mainDelta << 31) | sub;

    // Revisions can be bumped by any number, so one may be too far from the first to encode; it then sorts before or after all records.
    private long OrderOf(Revision revision) => (revision.Main - First.Main) switch
    {
        < 0 => -1,
        > uint.MaxValue => long.MaxValue,
        long delta => OrderOf(delta, revision.Sub),
    };

    private Revision RevisionOf(in Entry entry) => new(First.Main + entry.MainDelta, entry.SubAndFlags & ~TombstoneBit);

    private static int LengthOf(Entry[] table, int at) => (int)(table[at + 1].Offset - table[at].Offset);

    private bool IsDead(int at) => IsDead(Volatile.Read(ref _dead), at);

    // Readers can keep using the old table: it contains all records published to them.
    private void GrowTable()
    {
        var grown = new Entry[Math.Max(64, _table.Length * 2)];
        _table.CopyTo(grown, 0);
        Volatile.Write(ref _table, grown);
    }

    private void GrowDead(int at)
    {
        ulong[] grown = new ulong[Math.Max((at >> 6) + 1, (_table.Length >> 6) + 1)];
        _dead?.CopyTo(grown, 0);
        Volatile.Write(ref _dead, grown);
    }

    private struct Entry(uint mainDelta, uint subAndFlags, uint offset, uint key)
    {
        public uint MainDelta = mainDelta;
        public uint SubAndFlags = subAndFlags;
        public uint Offset = offset;
        public uint Key = key;

        public readonly long Order => OrderOf(MainDelta, SubAndFlags & ~TombstoneBit);
    }
}
