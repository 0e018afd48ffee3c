using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Etcd.Server.Primitives;

namespace Etcd.Server.Storage.Index;

/// <summary>
/// Memory for the index, in slabs of 1 MiB, so that the garbage collector sees a few hundred objects instead of millions of keys. A 32-bit
/// handle identifies a block by its first 8-byte word, counted over all slabs; that addresses 32 GiB. Handle 0 is null. Freed blocks are
/// reused for the same size. A block is freed only when no reader can see it (<see cref="Retire"/>, <see cref="Reclaim"/>). Threads:
/// <see cref="At"/> from any thread for a handle published to it; everything else from the writer's.
/// </summary>
internal sealed class Slabs
{
    /// <summary>Blocks of up to this many words have a free list for their exact size; larger ones are rounded up to powers of two.</summary>
    public const int ExactWordsMax = 2304;

    /// <summary>The size of a <see cref="VersionChunk"/> for one version and its tombstone.</summary>
    public const int TombstoneChunkWords = 6;

    private const int SlabShift = 17;
    private const int SlabWords = 1 << SlabShift;
    private const uint OffsetMask = SlabWords - 1;
    private const int SlabsMax = 1 << (32 - SlabShift);
    private const int RetiredPerPage = 4096;

    private readonly uint[] _freeExact = new uint[ExactWordsMax + 1];
    private readonly uint[] _freePowers = new uint[32];
    private readonly Stack<int> _freeSlabNumbers = new();
    private long[][] _slabs = new long[16][];
    private int _slabCount;
    private long _freedSinceMerge;
    private int _bumpSlab = -1;
    private int _bumpNext = SlabWords;

    // Paged, because one transaction can retire a block per key, and growing a single list briefly triples its memory.
    private List<List<Block>> _retired = [];
    private List<List<Block>> _retiredBefore = [];

    /// <summary>
    /// From this size on, free blocks are merged and split before a slab is added. Keys that gain versions at the same pace leave blocks of
    /// sizes that nobody needs again, several times the memory in use. Merging pauses the writer, so it waits until memory matters.
    /// </summary>
    public long MergesFromBytes { get; init; } = long.MaxValue;

    /// <summary>Bytes allocated from the runtime.</summary>
    public long ReservedBytes { get; private set; }

    /// <summary>Bytes in blocks that are in use, or retired but not reclaimed yet.</summary>
    public long UsedBytes { get; private set; }

    /// <summary>Bytes in free blocks that are too small for the chunk of a deleted key.</summary>
    public long SmallFreeBytes { get; private set; }

    /// <summary>Whether blocks are waiting for <see cref="Reclaim"/>.</summary>
    public bool HasRetired => _retired.Count + _retiredBefore.Count > 0;

    /// <summary>The first word of a block. Its other words follow contiguously.</summary>
    /// <param name="handle">The block's handle.</param>
    /// <returns>A reference that keeps the slab alive.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ref long At(uint handle)
    {
        long[] slab = Volatile.Read(ref _slabs)[handle >> SlabShift];
        return ref Unsafe.Add(ref MemoryMarshal.GetArrayDataReference(slab), (nint)(handle & OffsetMask));
    }

    /// <summary>Allocates a block. Its content is undefined.</summary>
    /// <param name="words">Its size in words of 8 bytes.</param>
    /// <returns>The handle.</returns>
    public uint Allocate(int words)
    {
        int size = RoundedWords(words);
        UsedBytes += size * 8L;
        if (size > SlabWords)
            return (uint)AddSlab(size) << SlabShift;

        return FreeList(size) == 0 ? Bump(size) : TakeFree(size);
    }

    /// <summary>Frees a block once readers that may have seen it are gone.</summary>
    /// <param name="handle">The block, already unlinked.</param>
    /// <param name="words">The size that it was allocated with.</param>
    public void Retire(uint handle, int words)
    {
        if (_retired is not [.., { Count: < RetiredPerPage }])
            _retired.Add(new List<Block>(_retired.Count == 0 ? 0 : RetiredPerPage));

        _retired[^1].Add(new Block(handle, words));
    }

    /// <summary>Call after each step of the epoch. Frees blocks that were retired before the previous step.</summary>
    public void Reclaim()
    {
        foreach (List<Block> page in _retiredBefore)
        {
            foreach (Block block in page)
                Free(block.Handle, RoundedWords(block.Words));
        }

        _retiredBefore.Clear();
        (_retired, _retiredBefore) = (_retiredBefore, _retired);
    }

    private static int RoundedWords(int words) => words <= ExactWordsMax ? words : (int)BitOperations.RoundUpToPowerOf2((uint)words);

    private ref uint FreeList(int size) => ref size <= ExactWordsMax ? ref _freeExact[size] : ref _freePowers[BitOperations.Log2((uint)size)];

    private uint Bump(int size)
    {
        if (_bumpNext + size > SlabWords)
        {
            if (ReservedBytes >= MergesFromBytes && size <= ExactWordsMax && Recycle(size) is not 0 and var recycled)
                return recycled;

            KeepRest();
            _bumpSlab = AddSlab(SlabWords);

            // Leave word 0 of the first slab unused, because handle 0 is null.
            _bumpNext = _bumpSlab == 0 ? 1 : 0;
        }

        uint handle = ((uint)_bumpSlab << SlabShift) | (uint)_bumpNext;
        _bumpNext += size;
        return handle;
    }

    private uint Recycle(int size)
    {
        int extra = _freeExact.AsSpan(size).IndexOfAnyExcept(0U);
        if (extra < 0)
        {
            if (Math.Min(_freedSinceMerge, ReservedBytes - UsedBytes) < ReservedBytes / 16)
                return 0;

            MergeFreeBlocks();
            return Recycle(size);
        }

        uint handle = TakeFree(size + extra);
        if (extra > 0)
            AddFree(handle + (uint)size, extra);

        return handle;
    }

    private void MergeFreeBlocks()
    {
        _freedSinceMerge = 0;
        // Relink the blocks by slab, with their size in the upper half of the link.
        uint[] firsts = new uint[_slabCount];
        for (int size = 1; size <= ExactWordsMax; size++)
        {
            while (_freeExact[size] != 0)
            {
                uint handle = TakeFree(size);
                At(handle) = ((long)size << 32) | firsts[handle >> SlabShift];
                firsts[handle >> SlabShift] = handle;
            }
        }

        Span<bool> isFree = new bool[SlabWords + 1];
        foreach (uint first in firsts)
        {
            isFree.Clear();
            for (uint handle = first; handle != 0; handle = (uint)At(handle))
                isFree.Slice((int)(handle & OffsetMask), (int)(At(handle) >> 32)).Fill(true);

            for (int at = 0; isFree[at..].IndexOf(true) is >= 0 and var used;)
            {
                at += used;
                int size = Math.Min(isFree[at..].IndexOf(false), ExactWordsMax);
                AddFree((first & ~OffsetMask) | (uint)at, size);
                at += size;
            }
        }
    }

    // Cuts the rest of a slab into the smallest blocks that keys and versions use.
    private void KeepRest()
    {
        const int Smallest = 4;
        for (; _bumpSlab >= 0 && _bumpNext + Smallest <= SlabWords; _bumpNext += Smallest)
            AddFree(((uint)_bumpSlab << SlabShift) | (uint)_bumpNext, Smallest);
    }

    private int AddSlab(int words)
    {
        if (!_freeSlabNumbers.TryPop(out int number))
        {
            Invariant.Check(_slabCount < SlabsMax, "the index has room for 32 GiB");
            number = _slabCount++;
            if (number == _slabs.Length)
            {
                long[][] grown = new long[_slabs.Length * 2][];
                _slabs.CopyTo(grown, 0);
                Volatile.Write(ref _slabs, grown);
            }
        }

        LargeArrayAllocator.Expect(8L * words);
        _slabs[number] = new long[words];
        ReservedBytes += words * 8L;
        return number;
    }

    private void Free(uint handle, int size)
    {
        UsedBytes -= size * 8L;
        if (size > SlabWords)
        {
            int number = (int)(handle >> SlabShift);
            _slabs[number] = null!;
            _freeSlabNumbers.Push(number);
            ReservedBytes -= size * 8L;
            return;
        }

        _freedSinceMerge += size * 8L;
        AddFree(handle, size);
    }

    private void AddFree(uint handle, int size)
    {
        ref uint free = ref FreeList(size);
        At(handle) = free;
        free = handle;
        SmallFreeBytes += size < TombstoneChunkWords ? size * 8 : 0;
    }

    private uint TakeFree(int size)
    {
        ref uint free = ref FreeList(size);
        uint handle = free;
        free = (uint)At(handle);
        SmallFreeBytes -= size < TombstoneChunkWords ? size * 8 : 0;
        return handle;
    }

    private readonly record struct Block(uint Handle, int Words);
}
