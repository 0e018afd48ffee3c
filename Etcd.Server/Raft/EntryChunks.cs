using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <summary>
/// The part of the log that is in memory: entries with consecutive indexes, in chunks. Entries are appended at the end, dropped from the
/// front and replaced from the back; none is ever moved.
/// </summary>
/// <remarks>
/// A message takes its entries as a slice of a chunk, without copying, and other threads may read it at any time. A slot in such a slice is
/// therefore never written again. A chunk that was sliced is left to the garbage collector when it is dropped, and copied before its end is
/// replaced; other chunks are reused.</remarks>
internal sealed class EntryChunks
{
    /// <summary>Entries per chunk; keeps the arrays out of the large object heap.</summary>
    public const int Size = 1024;

    /// <summary>Approximate size that an entry adds to a message besides its data: tags, type, term and index.</summary>
    public const int EntryOverheadBytes = 24;

    /// <summary>
    /// Approximate memory of an entry that waits to be applied, besides its data: its slots here and in the queue, and its array's header.
    /// </summary>
    public const int EntryFootprintBytes = 160;

    private const int SizeBits = 10;

    // The number of chunks that a few batches fill between proposal and application.
    private const int SparesMax = 4;

    // Beyond this, a shared chunk is replaced by a copy without its forgotten entries.
    private const int DroppedBytesMax = 1 << 20;

    private readonly Stack<Entry[]> _spares = new(SparesMax);
    private Chunk[] _ring = new Chunk[2];
    private ulong _firstChunk;
    private int _chunks;
    private Term _forgottenTerm;

    /// <summary>Creates an empty list after an entry that is not in memory.</summary>
    public EntryChunks(LogIndex forgotten, Term forgottenTerm)
    {
        Forgotten = forgotten;
        _forgottenTerm = forgottenTerm;
        Last = forgotten;
    }

    /// <summary>The index before the first entry in memory.</summary>
    public LogIndex Forgotten { get; private set; }

    /// <summary>The index of the newest entry, or of the last dropped one.</summary>
    public LogIndex Last { get; private set; }

    /// <summary>The entry at an index, which must be in memory.</summary>
    public ref readonly Entry this[LogIndex index]
    {
        get
        {
            Invariant.Check(index > Forgotten && index <= Last, "only entries in memory are read");
            return ref ChunkOf(index).Entries[Slot(index)];
        }
    }

    /// <summary>Whether the term at an index is known. That includes the last dropped entry.</summary>
    public bool Knows(LogIndex index) => index >= Forgotten && index <= Last;

    /// <summary>The term at an index for which <see cref="Knows"/> is true.</summary>
    public Term TermAt(LogIndex index) => index == Forgotten ? _forgottenTerm : this[index].Term;

    public void Append(in Entry entry)
    {
        Invariant.Check(entry.Index == Last.Next, "the log has no holes");
        ulong chunk = Number(entry.Index);
        if (_chunks == 0 || chunk == _firstChunk + (ulong)_chunks)
            AddChunk(chunk);

        Last = entry.Index;
        ChunkOf(entry.Index).Entries[Slot(entry.Index)] = entry;
    }

    /// <summary>Removes all entries from an index on.</summary>
    public void TruncateFrom(LogIndex index)
    {
        Invariant.Check(index > Forgotten && index <= Last, "only entries in memory are replaced");
        int kept = Slot(index);
        ulong keptChunks = Number(index) - _firstChunk + (kept == 0 ? 0UL : 1UL);
        while ((ulong)_chunks > keptChunks)
        {
            _chunks--;
            Retire(ref _ring[Place(_firstChunk + (ulong)_chunks)]);
        }

        Last = new LogIndex(index.Value - 1);
        if (kept > 0)
            DropTail(ref ChunkOf(index), kept);
    }

    /// <summary>Drops all entries up to and including an index.</summary>
    public void ForgetThrough(LogIndex index)
    {
        if (index <= Forgotten)
            return;

        Term term = TermAt(index);
        ulong kept = Number(index.Next);
        while (_chunks > 0 && _firstChunk < kept)
        {
            Retire(ref _ring[Place(_firstChunk)]);
            _firstChunk++;
            _chunks--;
        }

        if (_chunks > 0)
            ClearHead(Forgotten.Next, index);

        Forgotten = index;
        _forgottenTerm = term;
    }

    /// <summary>Starts again, empty, after a snapshot.</summary>
    public void Restart(LogIndex forgotten, Term forgottenTerm)
    {
        for (; _chunks > 0; _chunks--)
            Retire(ref _ring[Place(_firstChunk + (ulong)_chunks - 1)]);

        Forgotten = forgotten;
        _forgottenTerm = forgottenTerm;
        Last = forgotten;
    }

    /// <summary>Slices entries for a message: at least one, as many as fit, at most to the end of the chunk.</summary>
    /// <param name="from">The first entry; the slice is empty if this is after the last one.</param>
    /// <param name="bytesMax">The most bytes of data and overhead, unless the first entry alone is larger.</param>
    /// <param name="payload">Size of their data.</param>
    /// <param name="bytes">Size of their data and overhead.</param>
    public ReadOnlyMemory<Entry> Slice(LogIndex from, long bytesMax, out long payload, out long bytes)
    {
        payload = 0;
        bytes = 0;
        if (from > Last)
            return default;

        ref Chunk chunk = ref ChunkOf(from);
        int first = Slot(from);
        int most = (int)Math.Min((ulong)(Size - first), Last.Value - from.Value + 1);
        int count = 0;
        for (; count < most; count++)
        {
            int length = chunk.Entries[first + count].Data.Length;
            if (count > 0 && bytes + length + EntryOverheadBytes > bytesMax)
                break;

            payload += length;
            bytes += length + EntryOverheadBytes;
        }

        chunk.IsShared = true;
        return chunk.Entries.AsMemory(first, count);
    }

    private static int Slot(LogIndex index) => (int)(index.Value & (Size - 1));

    private static ulong Number(LogIndex index) => index.Value >> SizeBits;

    private int Place(ulong chunk) => (int)(chunk & (ulong)(_ring.Length - 1));

    private ref Chunk ChunkOf(LogIndex index) => ref _ring[Place(Number(index))];

    private void AddChunk(ulong number)
    {
        if (_chunks == 0)
        {
            _firstChunk = number;
        }
        else if (_chunks == _ring.Length)
        {
            var larger = new Chunk[_ring.Length * 2];
            for (ulong chunk = _firstChunk; chunk < number; chunk++)
                larger[(int)(chunk & (ulong)(larger.Length - 1))] = _ring[Place(chunk)];

            _ring = larger;
        }

        _ring[Place(number)] = new Chunk { Entries = TakeSpare() };
        _chunks++;
    }

    private Entry[] TakeSpare() => _spares.TryPop(out Entry[]? spare) ? spare : new Entry[Size];

    private void Retire(ref Chunk chunk)
    {
        if (!chunk.IsShared && _spares.Count < SparesMax)
        {
            Array.Clear(chunk.Entries);
            _spares.Push(chunk.Entries);
        }

        chunk = default;
    }

    private void DropTail(ref Chunk chunk, int kept)
    {
        if (!chunk.IsShared)
        {
            chunk.Entries.AsSpan(kept).Clear();
            return;
        }

        Entry[] copy = TakeSpare();
        chunk.Entries.AsSpan(0, kept).CopyTo(copy);
        chunk = new Chunk { Entries = copy };
    }

    private void ClearHead(LogIndex from, LogIndex through)
    {
        ref Chunk chunk = ref _ring[Place(_firstChunk)];
        if (Number(through) != _firstChunk)
            return;

        int kept = Slot(through) + 1;
        Span<Entry> dropped = chunk.Entries.AsSpan((Number(from) == _firstChunk ? Slot(from) : 0)..kept);
        if (!chunk.IsShared)
        {
            dropped.Clear();
            return;
        }

        foreach (ref readonly Entry entry in dropped)
            chunk.DroppedBytes += entry.Data.Length;

        if (chunk.DroppedBytes > DroppedBytesMax)
        {
            Entry[] copy = TakeSpare();
            chunk.Entries.AsSpan(kept).CopyTo(copy.AsSpan(kept));
            chunk = new Chunk { Entries = copy };
        }
    }

    private struct Chunk
    {
        public Entry[] Entries;

        /// <summary>Whether a message may still be using the entries.</summary>
        public bool IsShared;

        /// <summary>Data of forgotten entries that could not be cleared, because the chunk is shared.</summary>
        public long DroppedBytes;
    }
}
