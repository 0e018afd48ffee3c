using System.Runtime.CompilerServices;
using Etcd.Server.Primitives;

namespace Etcd.Server.Storage.Index;

/// <summary>
/// The versions of a key, oldest first, over all its generations. (A generation begins with the put that creates the key and ends with its
/// tombstone.) They are stored in a <see cref="VersionChunk"/>.
/// <para>
/// The key's head holds chunk and count in one word, so a reader gets both at once. Entries below the count never change: an append writes
/// the entry after them, then the head. A reader at revision R ignores entries newer than R, so an append need not copy the tree. A full
/// chunk is replaced by a larger one, up to <see cref="EntriesMax"/>; after that, full chunks go into a <see cref="VersionDirectory"/>, which
/// is searched by first revision. A growing chunk with several versions keeps an entry free for a tombstone, so deletes copy no history.
/// </para>
/// <para>
/// Example, as put(1.0) put(2.0) delete(3.0) put(4.0) delete(5.0): created 1, before 0, entries 1.0 2.0 3.0t | 4.0 5.0t; the last two name
/// entry 3 as their beginning. Compacted to 2: created 1, before 1, entries 2.0 3.0t | 4.0 5.0t; to 4: created 4, before 0, entries 4.0 5.0t;
/// to 5: 5.0t; to 6: nothing.
/// </para>
/// Threads: <see cref="TryFind"/> from any thread that holds a pin; everything else from the writer's.
/// </summary>
internal sealed class KeyVersions(Slabs slabs)
{
    /// <summary>The most entries in one chunk, and so the most that one step of compaction or growth copies.</summary>
    public const int EntriesMax = 1024;

    /// <summary>The largest version number that can precede an entry.</summary>
    public const long VersionMax = VersionChunk.BeforeMask;

    /// <summary>Finds the newest version at or before a main revision, including tombstones.</summary>
    /// <param name="key">The key's handle.</param>
    /// <param name="atMain">The main revision.</param>
    /// <param name="version">The version found.</param>
    /// <returns>False if the key did not exist yet, or its version was compacted.</returns>
    public bool TryFind(uint key, long atMain, out KeyVersion version)
    {
        ChunkRef head = ReadHead(key);
        if (head.Count > 0)
        {
            VersionChunk chunk = ChunkAt(head.Handle);
            int at = chunk.NewestNotAfter(head.Count, atMain);
            if (at >= 0)
            {
                version = chunk.Version(at);
                return true;
            }

            if (chunk.HasOlder)
                return VersionDirectory.TryFind(slabs, chunk.Older, atMain, out version);
        }

        version = default;
        return false;
    }

    /// <summary>The newest version.</summary>
    public KeyVersion Newest(uint key)
    {
        ChunkRef head = ReadHead(key);
        return ChunkAt(head.Handle).Version(head.Count - 1);
    }

    /// <summary>Whether the key still has this exact revision and it is the newest at or before <paramref name="atMain"/>.</summary>
    public bool IsNewestAt(uint key, Revision revision, long atMain) =>
        TryFind(key, atMain, out KeyVersion version) && version.Modified == revision;

    /// <summary>Appends a version.</summary>
    /// <param name="key">The key's handle.</param>
    /// <param name="revision">Above the revision of every other version of the key.</param>
    /// <param name="newGeneration">The put creates the key.</param>
    /// <param name="tombstone">The revision deletes the key.</param>
    /// <param name="hasLease">The record names a lease.</param>
    public void Append(uint key, Revision revision, bool newGeneration, bool tombstone, bool hasLease)
    {
        ChunkRef head = RoomForOne(key, revision, newGeneration, tombstone);
        VersionChunk chunk = ChunkAt(head.Handle);
        int start = newGeneration ? head.Count : head.Count == 0 ? 0 : chunk.StartOf(head.Count - 1);
        chunk.Write(head.Count, revision, start, tombstone, hasLease);
        WriteHead(key, new ChunkRef(head.Handle, head.Count + 1));
    }

    /// <summary>Adds the first version of a key whose earlier versions were dropped by a compaction before the index was built.</summary>
    /// <param name="key">The key's handle; it has no versions.</param>
    /// <param name="version">The version.</param>
    public void Restore(uint key, in KeyVersion version)
    {
        Invariant.Check(ReadHead(key).Handle == 0, "only the first version of a key needs to say what was before it");
        uint block = VersionChunk.Create(slabs, 1, older: 0, version.Created, before: Math.Max(0, version.Version - 1));
        ChunkAt(block).Write(0, version.Modified, start: 0, version.IsTombstone, version.HasLease);
        WriteHead(key, new ChunkRef(block, 1));
    }

    /// <summary>
    /// Drops versions that no read at or after a main revision can need: all before the newest one at or before it, and that one too if it is
    /// a tombstone of an earlier revision. Each call drops at most <see cref="EntriesMax"/>. No reader below that revision may be left.
    /// </summary>
    /// <param name="key">The key's handle.</param>
    /// <param name="atMain">The revision compacted to.</param>
    /// <param name="dropped">Receives the dropped revisions.</param>
    /// <returns>Whether to call again, and whether any version is left.</returns>
    public KeyCompaction Compact(uint key, long atMain, List<Revision> dropped)
    {
        ChunkRef head = ReadHead(key);
        VersionChunk chunk = ChunkAt(head.Handle);
        return chunk.HasOlder ? CompactOldest(key, head, chunk.Older, atMain, dropped) : CompactOnly(key, head, atMain, dropped);
    }

    /// <summary>Frees the chunk of a key without versions.</summary>
    public void Retire(uint key)
    {
        ChunkRef head = ReadHead(key);
        VersionChunk.Retire(slabs, head.Handle);
    }

    private static int CapacityFor(int versions) => versions is 1 or EntriesMax ? versions : versions + 1;

    private VersionChunk ChunkAt(uint handle) => new(ref slabs.At(handle));

    private ChunkRef ReadHead(uint key) => ChunkRef.Of(Volatile.Read(ref slabs.At(key)));

    private void WriteHead(uint key, ChunkRef head) => Volatile.Write(ref slabs.At(key), head.Word);

    private ChunkRef RoomForOne(uint key, Revision revision, bool newGeneration, bool tombstone)
    {
        ChunkRef head = ReadHead(key);
        if (head.Handle == 0)
            return new ChunkRef(VersionChunk.Create(slabs, 1, older: 0, revision.Main, before: 0), 0);

        VersionChunk chunk = ChunkAt(head.Handle);
        if (head.Count == EntriesMax)
            return Sealed(head, chunk, revision, newGeneration);

        if ((tombstone ? head.Count + 1 : CapacityFor(head.Count + 1)) <= chunk.Capacity)
            return head;

        // Grow by a quarter: each entry is copied about four times while its block grows, and little space is wasted.
        return Grown(head, chunk, Math.Min(EntriesMax, chunk.Capacity + (tombstone ? 1 : Math.Max(2, chunk.Capacity / 4))));
    }

    private ChunkRef Grown(ChunkRef head, VersionChunk chunk, int capacity)
    {
        uint block = VersionChunk.Create(slabs, capacity, chunk.HasOlder ? chunk.Older : 0, chunk.Created, chunk.Before);
        VersionChunk grown = ChunkAt(block);
        chunk.CopyTo(grown, head.Count);
        VersionChunk.Retire(slabs, head.Handle);
        return new ChunkRef(block, head.Count);
    }

    private ChunkRef Sealed(ChunkRef head, VersionChunk chunk, Revision revision, bool newGeneration)
    {
        uint directory = VersionDirectory.Append(slabs, chunk.HasOlder ? chunk.Older : 0, chunk.MainOf(0), head);
        KeyVersion last = chunk.Version(head.Count - 1);
        const int FirstCapacity = 64;
        uint block = newGeneration
            ? VersionChunk.Create(slabs, FirstCapacity, directory, revision.Main, before: 0)
            : VersionChunk.Create(slabs, FirstCapacity, directory, last.Created, last.Version);
        return new ChunkRef(block, 0);
    }

    private KeyCompaction CompactOnly(uint key, ChunkRef head, long atMain, List<Revision> dropped)
    {
        VersionChunk chunk = ChunkAt(head.Handle);
        int keepFrom = chunk.KeepFrom(head.Count, atMain);
        if (keepFrom == 0)
            return KeyCompaction.Done;

        chunk.AddRevisions(keepFrom, dropped);
        if (keepFrom == head.Count)
            return KeyCompaction.Empty;

        uint trimmed = Trimmed(chunk, keepFrom, head.Count);
        VersionChunk.Retire(slabs, head.Handle);
        WriteHead(key, new ChunkRef(trimmed, head.Count - keepFrom));
        return KeyCompaction.Done;
    }

    private KeyCompaction CompactOldest(uint key, ChunkRef head, uint directory, long atMain, List<Revision> dropped)
    {
        ChunkRef oldest = VersionDirectory.First(slabs, directory);
        VersionChunk chunk = ChunkAt(oldest.Handle);

        // If a newer chunk begins at or before the revision, this whole chunk can go.
        bool isOnly = VersionDirectory.Count(slabs, directory) == 1;
        long nextFirst = isOnly ? ChunkAt(head.Handle).MainOf(0) : VersionDirectory.SecondMain(slabs, directory);
        int keepFrom = nextFirst <= atMain ? oldest.Count : chunk.KeepFrom(oldest.Count, atMain);
        if (keepFrom == 0)
            return KeyCompaction.Done;

        chunk.AddRevisions(keepFrom, dropped);
        if (keepFrom < oldest.Count)
        {
            var trimmed = new ChunkRef(Trimmed(chunk, keepFrom, oldest.Count), oldest.Count - keepFrom);
            Relink(key, head, VersionDirectory.WithFirst(slabs, directory, ChunkAt(trimmed.Handle).MainOf(0), trimmed));
            VersionChunk.Retire(slabs, oldest.Handle);
            return KeyCompaction.Done;
        }

        if (isOnly)
            DropDirectory(key, head, directory);
        else
            Relink(key, head, VersionDirectory.WithoutFirst(slabs, directory));

        VersionChunk.Retire(slabs, oldest.Handle);
        return KeyCompaction.More;
    }

    private void DropDirectory(uint key, ChunkRef head, uint directory)
    {
        uint alone = Trimmed(ChunkAt(head.Handle), 0, head.Count);
        VersionDirectory.Retire(slabs, directory);
        VersionChunk.Retire(slabs, head.Handle);
        WriteHead(key, new ChunkRef(alone, head.Count));
    }

    // This is a single aligned word, so a reader sees either the old or the new directory.
    private void Relink(uint key, ChunkRef head, uint directory)
    {
        Invariant.Check(ReadHead(key).Handle == head.Handle, "a key's compaction is not interleaved with its writes");
        Volatile.Write(ref Unsafe.Add(ref slabs.At(head.Handle), 2), directory);
    }

    private uint Trimmed(VersionChunk chunk, int keepFrom, int count)
    {
        KeyVersion first = chunk.Version(keepFrom);
        uint block = VersionChunk.Create(slabs, CapacityFor(count - keepFrom), older: 0, first.Created, first.Version - 1);
        chunk.TrimTo(ChunkAt(block), keepFrom, count);
        return block;
    }
}
