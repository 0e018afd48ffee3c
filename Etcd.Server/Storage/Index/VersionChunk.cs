using System.Runtime.CompilerServices;
using Etcd.Server.Primitives;

namespace Etcd.Server.Storage.Index;

/// <summary>
/// A chunk of a key's versions, oldest first, in one block of the slabs:
/// <code>
/// [created of the first entry's generation]
/// [versions of that generation before the first entry: 48 bits | capacity: 15 bits | has older chunks: 1 bit]
/// [directory of older chunks, if any]
/// entries of two words: [main revision] [sub: 32 bits | entry that begins the generation: 16 bits | lease, tombstone]
/// </code>
/// </summary>
internal readonly ref struct VersionChunk
{
    public const long BeforeMask = (1L << 48) - 1;
    private const int CapacityShift = 48;
    private const int CapacityMask = (1 << 15) - 1;
    private const long HasOlderBit = 1L << 63;
    private const int StartShift = 32;
    private const int StartMask = 0xFFFF;
    private const long LeaseBit = 1L << 62;
    private const long TombstoneBit = 1L << 63;

    private readonly ref long _words;
    private readonly int _entries;

    public VersionChunk(ref long words)
    {
        _words = ref words;
        _entries = Unsafe.Add(ref words, 1) < 0 ? 3 : 2;
    }

    public long Created => _words;

    public long Before => Unsafe.Add(ref _words, 1) & BeforeMask;

    public int Capacity => (int)(Unsafe.Add(ref _words, 1) >> CapacityShift) & CapacityMask;

    public bool HasOlder => Unsafe.Add(ref _words, 1) < 0;

    public uint Older => (uint)Volatile.Read(ref Unsafe.Add(ref _words, 2));

    private ref long Entry(int at) => ref Unsafe.Add(ref _words, _entries + (2 * at));

    public long MainOf(int at) => Entry(at);

    private long DetailOf(int at) => Unsafe.Add(ref Entry(at), 1);

    public int StartOf(int at) => (int)(DetailOf(at) >> StartShift) & StartMask;

    /// <summary>The newest entry at or before a revision; -1 if there is none.</summary>
    public int NewestNotAfter(int count, long atMain)
    {
        // Most reads want the newest version.
        if (MainOf(count - 1) <= atMain)
            return count - 1;

        int low = 0;
        int high = count - 1;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (MainOf(middle) <= atMain)
                low = middle + 1;
            else
                high = middle;
        }

        return low - 1;
    }

    public KeyVersion Version(int at)
    {
        long detail = DetailOf(at);
        int start = StartOf(at);
        var revision = new Revision(MainOf(at), (uint)detail);
        bool tombstone = (detail & TombstoneBit) != 0;
        bool hasLease = (detail & LeaseBit) != 0;
        return start == 0
            ? new KeyVersion(revision, Created, Before + at + 1, tombstone, hasLease)
            : new KeyVersion(revision, MainOf(start), at - start + 1, tombstone, hasLease);
    }

    /// <summary>The first entry that a read at or after a revision can need.</summary>
    public int KeepFrom(int count, long atMain)
    {
        int newest = NewestNotAfter(count, atMain);
        if (newest < 0)
            return 0;

        bool dead = DetailOf(newest) < 0 && MainOf(newest) < atMain;
        return dead ? newest + 1 : newest;
    }

    /// <summary>Writes an entry. Readers see it once the key's head counts it.</summary>
    /// <param name="at">Its position.</param>
    /// <param name="revision">The revision.</param>
    /// <param name="start">The position of the entry that begins its generation.</param>
    /// <param name="tombstone">Whether the revision deletes the key.</param>
    /// <param name="hasLease">Whether the record names a lease.</param>
    public void Write(int at, Revision revision, int start, bool tombstone, bool hasLease)
    {
        ref long entry = ref Entry(at);
        entry = revision.Main;
        Unsafe.Add(ref entry, 1) = (uint)revision.Sub | ((long)start << StartShift) | (hasLease ? LeaseBit : 0) | (tombstone ? TombstoneBit : 0);
    }

    /// <summary>Copies the first entries into a larger chunk.</summary>
    public void CopyTo(VersionChunk to, int count)
    {
        for (int i = 0; i < 2 * count; i++)
            Unsafe.Add(ref to.Entry(0), i) = Unsafe.Add(ref Entry(0), i);
    }

    /// <summary>Copies the entries from a position on into an empty chunk.</summary>
    public void TrimTo(VersionChunk to, int from, int count)
    {
        for (int i = from; i < count; i++)
        {
            ref long entry = ref to.Entry(i - from);
            entry = MainOf(i);
            int start = Math.Max(0, StartOf(i) - from);
            Unsafe.Add(ref entry, 1) = (DetailOf(i) & ~((long)StartMask << StartShift)) | ((long)start << StartShift);
        }
    }

    public void AddRevisions(int count, List<Revision> to)
    {
        for (int i = 0; i < count; i++)
            to.Add(new Revision(MainOf(i), (uint)DetailOf(i)));
    }

    /// <summary>Allocates a chunk without entries.</summary>
    /// <param name="slabs">The allocator.</param>
    /// <param name="capacity">The number of entries that fit.</param>
    /// <param name="older">The directory of older chunks; 0 for none.</param>
    /// <param name="created">When the generation of the first entry began.</param>
    /// <param name="before">The number of versions that this generation has before the first entry.</param>
    /// <returns>Its handle.</returns>
    public static uint Create(Slabs slabs, int capacity, uint older, long created, long before)
    {
        uint block = slabs.Allocate(Words(capacity, older != 0));
        ref long words = ref slabs.At(block);
        words = created;
        Unsafe.Add(ref words, 1) = before | ((long)capacity << CapacityShift) | (older != 0 ? HasOlderBit : 0);
        if (older != 0)
            Unsafe.Add(ref words, 2) = older;

        return block;
    }

    /// <summary>Frees a chunk once readers are gone.</summary>
    public static void Retire(Slabs slabs, uint handle)
    {
        var chunk = new VersionChunk(ref slabs.At(handle));
        slabs.Retire(handle, Words(chunk.Capacity, chunk.HasOlder));
    }

    private static int Words(int capacity, bool hasOlder) => 2 + (hasOlder ? 1 : 0) + (2 * capacity);
}
