using System.Runtime.CompilerServices;

namespace Etcd.Server.Storage.Index;

/// <summary>
/// A chunk of versions (<see cref="VersionChunk"/>), and how many entries it has. Stored in one word, so that a reader gets both at once.
/// </summary>
internal readonly record struct ChunkRef(uint Handle, int Count)
{
    public long Word => ((long)Handle << 32) | (uint)Count;

    public static ChunkRef Of(long word) => new((uint)(word >>> 32), (int)(word & 0xFFFFFFFF));
}

/// <summary>
/// The full chunks of a key with very many versions, oldest first, in a block of its own:
/// <c>[capacity: high half, count: low half]</c>, then pairs <c>[first main revision] [chunk and its count]</c>. Only appends change a directory in
/// place; a reader that has it ignores what is newer than its revision.
/// </summary>
internal static class VersionDirectory
{
    /// <summary>Finds the newest version at or before a main revision. Any thread that holds a pin.</summary>
    public static bool TryFind(Slabs slabs, uint directory, long atMain, out KeyVersion version)
    {
        ref long words = ref slabs.At(directory);
        int low = 0;
        int high = CountIn(Volatile.Read(ref words));
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (Unsafe.Add(ref words, 1 + (2 * middle)) <= atMain)
                low = middle + 1;
            else
                high = middle;
        }

        if (low == 0)
        {
            version = default;
            return false;
        }

        var older = ChunkRef.Of(Unsafe.Add(ref words, 2 * low));
        var chunk = new VersionChunk(ref slabs.At(older.Handle));
        version = chunk.Version(chunk.NewestNotAfter(older.Count, atMain));
        return true;
    }

    public static int Count(Slabs slabs, uint directory) => CountIn(slabs.At(directory));

    /// <summary>The oldest chunk.</summary>
    public static ChunkRef First(Slabs slabs, uint directory) => ChunkRef.Of(Unsafe.Add(ref slabs.At(directory), 2));

    /// <summary>The first main revision of the second chunk.</summary>
    public static long SecondMain(Slabs slabs, uint directory) => Unsafe.Add(ref slabs.At(directory), 3);

    /// <summary>Adds a full chunk.</summary>
    /// <param name="slabs">The allocator.</param>
    /// <param name="directory">The directory; 0 for none.</param>
    /// <param name="firstMain">The chunk's first main revision.</param>
    /// <param name="full">The chunk.</param>
    /// <returns>The directory, which may be another one now.</returns>
    public static uint Append(Slabs slabs, uint directory, long firstMain, ChunkRef full)
    {
        int count = 0;
        int capacity = 0;
        if (directory != 0)
        {
            count = Count(slabs, directory);
            capacity = Capacity(slabs, directory);
        }

        if (count == capacity)
            directory = Copy(slabs, directory, from: 0, count, capacity: Math.Max(4, capacity * 2));

        ref long words = ref slabs.At(directory);
        Unsafe.Add(ref words, 1 + (2 * count)) = firstMain;
        Unsafe.Add(ref words, 2 + (2 * count)) = full.Word;
        Volatile.Write(ref words, (words & ~0xFFFFFFFFL) | (uint)(count + 1));
        return directory;
    }

    /// <summary>Replaces a directory by one with another oldest chunk.</summary>
    public static uint WithFirst(Slabs slabs, uint directory, long firstMain, ChunkRef first)
    {
        uint copy = Copy(slabs, directory, from: 0, Count(slabs, directory), Capacity(slabs, directory));
        ref long words = ref slabs.At(copy);
        Unsafe.Add(ref words, 1) = firstMain;
        Unsafe.Add(ref words, 2) = first.Word;
        return copy;
    }

    /// <summary>Replaces a directory by one without the oldest chunk.</summary>
    public static uint WithoutFirst(Slabs slabs, uint directory) =>
        Copy(slabs, directory, from: 1, Count(slabs, directory), Capacity(slabs, directory));

    /// <summary>Frees a directory once readers are gone.</summary>
    public static void Retire(Slabs slabs, uint directory) => slabs.Retire(directory, 1 + (2 * Capacity(slabs, directory)));

    private static int CountIn(long sizes) => (int)(sizes & 0xFFFFFFFF);

    private static int Capacity(Slabs slabs, uint directory) => (int)(slabs.At(directory) >>> 32);

    private static uint Copy(Slabs slabs, uint directory, int from, int count, int capacity)
    {
        uint copy = slabs.Allocate(1 + (2 * capacity));
        ref long to = ref slabs.At(copy);
        to = ((long)capacity << 32) | (uint)(count - from);
        if (directory != 0)
        {
            ref long words = ref slabs.At(directory);
            for (int i = 0; i < 2 * (count - from); i++)
                Unsafe.Add(ref to, 1 + i) = Unsafe.Add(ref words, 1 + (2 * from) + i);

            Retire(slabs, directory);
        }

        return copy;
    }
}
