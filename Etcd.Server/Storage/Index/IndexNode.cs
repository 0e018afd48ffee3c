using System.Runtime.CompilerServices;

namespace Etcd.Server.Storage.Index;

/// <summary>
/// A node of the counted B+tree. Its keys and counts do not change once its batch is published; a later batch clones it. Keys are handles
/// into <see cref="Slabs"/>. To keep searches inside the node, it also stores the length of the prefix that all its keys share, and the next
/// eight bytes of each key as a number. Only ties compare whole keys.
/// </summary>
internal abstract class IndexNode
{
    /// <summary>The most keys in a node: one per bit of a leaf's live map.</summary>
    public const int KeysMax = 64;

    /// <summary>The batch that created this node and may still change it.</summary>
    public long Batch;

    /// <summary>Number of keys in a leaf, or of separators in an inner node (one less than its children).</summary>
    public int Count;

    /// <summary>The length of the prefix that all keys share.</summary>
    public int Skip;

    /// <summary>
    /// The lowest create revision of the live keys below this node; 0 if unknown. Readers fill it in, even after the node is published.
    /// They all get the same result, because creating or deleting a key copies its nodes. The writer only resets it.
    /// </summary>
    public long OldestCreated;

    public Chunks64 Chunks;

    public Handles64 Keys;

    /// <summary>Returns a copy that the given batch may change.</summary>
    public abstract IndexNode Clone(long batch);

    /// <summary>Returns the first position whose key is not below the given one.</summary>
    public int LowerBound(Slabs slabs, ReadOnlySpan<byte> key, out bool found)
    {
        found = false;
        if (Count == 0)
            return 0;

        if (Skip > 0)
        {
            ReadOnlySpan<byte> shared = KeyRecord.Span(slabs, Keys[0])[..Skip];
            int order = key[..Math.Min(Skip, key.Length)].SequenceCompareTo(shared);
            if (order != 0)
                return order < 0 ? 0 : Count;
        }

        return Search(slabs, key, out found);
    }

    /// <summary>Returns the position of exactly this key, or -1. Cheaper than <see cref="LowerBound"/>.</summary>
    public int Find(Slabs slabs, ReadOnlySpan<byte> key)
    {
        ulong chunk = KeyRecord.Chunk(key, Skip);
        for (int at = FirstChunkNotBelow(chunk); at < Count && Chunks[at] == chunk; at++)
        {
            if (KeyRecord.Span(slabs, Keys[at]).SequenceEqual(key))
                return at;
        }

        return -1;
    }

    /// <summary>Inserts a key at a position. The caller ensures order and room.</summary>
    public void InsertKey(Slabs slabs, int at, uint handle)
    {
        Span<uint> keys = Keys;
        Span<ulong> chunks = Chunks;
        keys[at..Count].CopyTo(keys[(at + 1)..]);
        chunks[at..Count].CopyTo(chunks[(at + 1)..]);
        keys[at] = handle;
        Count++;

        // Only a new first or last key can shorten the shared prefix: all others lie between these two.
        if ((at == 0 || at == Count - 1) && SharedPrefix(slabs) != Skip)
            Reindex(slabs);
        else
            chunks[at] = KeyRecord.Chunk(KeyRecord.Span(slabs, handle), Skip);
    }

    /// <summary>Removes a key. The shared prefix may then be longer; the next <see cref="Reindex"/> finds out.</summary>
    public void RemoveKey(int at)
    {
        Span<uint> keys = Keys;
        Span<ulong> chunks = Chunks;
        keys[(at + 1)..Count].CopyTo(keys[at..]);
        chunks[(at + 1)..Count].CopyTo(chunks[at..]);
        Count--;
    }

    /// <summary>Recomputes the shared prefix and the chunks from the keys.</summary>
    public void Reindex(Slabs slabs)
    {
        Skip = Count == 0 ? 0 : SharedPrefix(slabs);
        for (int i = 0; i < Count; i++)
            Chunks[i] = KeyRecord.Chunk(KeyRecord.Span(slabs, Keys[i]), Skip);
    }

    protected void CopyBase(IndexNode to)
    {
        to.Count = Count;
        to.Skip = Skip;
        ((ReadOnlySpan<uint>)Keys)[..Count].CopyTo(to.Keys);
        ((ReadOnlySpan<ulong>)Chunks)[..Count].CopyTo(to.Chunks);
    }

    private int SharedPrefix(Slabs slabs) =>
        Count == 1 ? 0 : KeyRecord.Span(slabs, Keys[0]).CommonPrefixLength(KeyRecord.Span(slabs, Keys[Count - 1]));

    private int FirstChunkNotBelow(ulong chunk)
    {
        ref ulong chunks = ref Chunks[0];
        int low = 0;
        int length = Count;
        while (length > 0)
        {
            int half = length >> 1;
            if (Unsafe.Add(ref chunks, low + half) < chunk)
            {
                low += half + 1;
                length -= half + 1;
            }
            else
            {
                length = half;
            }
        }

        return low;
    }

    private int Search(Slabs slabs, ReadOnlySpan<byte> key, out bool found)
    {
        ulong chunk = KeyRecord.Chunk(key, Skip);
        int low = FirstChunkNotBelow(chunk);
        int high = low;
        while (high < Count && Chunks[high] == chunk)
            high++;

        found = false;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            int order = KeyRecord.Span(slabs, Keys[middle]).SequenceCompareTo(key);
            if (order == 0)
            {
                found = true;
                return middle;
            }

            if (order < 0)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    [InlineArray(KeysMax)]
    internal struct Chunks64
    {
        private ulong _first;
    }

    [InlineArray(KeysMax)]
    internal struct Handles64
    {
        private uint _first;
    }
}
