using System.Runtime.InteropServices;
using Etcd.Server.Admission;
using Etcd.Server.Storage.Index;

namespace Etcd.Server.Storage;

/// <summary>
/// The result of a <see cref="RangeQuery"/>. One caller at a time may reuse an instance; small results then allocate nothing. Records stay
/// valid and unchanged while anything holds them, whatever happens to this instance or the store. The exception is records of keys-only
/// results, whose memory the next read reuses. Clearing releases the memory of a large result, so many instances can be kept.
/// </summary>
internal sealed class RangeResult
{
    private const int ScratchBytes = 16 * 1024;
    private const int ItemsKept = 128;

    private readonly List<byte[]> _scratch = [];
    private ReadOnlyMemory<byte>[] _kvs = new ReadOnlyMemory<byte>[4];
    private int _kvCount;
    private int _scratchAt;
    private int _scratchUsed;

    /// <summary>The current revision of the state that was read, for the response header.</summary>
    public long Revision { get; internal set; }

    /// <summary>Number of keys in the range at the read revision, regardless of limit and filters.</summary>
    public long Count { get; internal set; }

    /// <summary>Whether the limit cut the result off.</summary>
    public bool More { get; internal set; }

    /// <summary>The last key, in key order, of a chunk that is not the last one (<see cref="RangeQuery.IsChunk"/>).</summary>
    public ReadOnlyMemory<byte> LastKey { get; internal set; }

    /// <summary>
    /// The most bytes of records to keep in memory. Records of longer results stay where they are, see <see cref="Pinned"/>, except for
    /// keys-only results and those sorted by value.
    /// </summary>
    public long BytesMax { get; set; } = long.MaxValue;

    /// <summary>The records of a long result, instead of <see cref="Kvs"/>; otherwise null. <see cref="Clear"/> releases them.</summary>
    public PinnedRecords? Pinned { get; internal set; }

    /// <summary>The encoded mvccpb.KeyValue records, in the requested order.</summary>
    public ReadOnlySpan<ReadOnlyMemory<byte>> Kvs => _kvs.AsSpan(0, _kvCount);

    /// <summary>Reserves the memory of a read as <see cref="MemoryUse.Work"/>, which throws if there is no room; null for no limit.</summary>
    public Reservation? Memory { get; set; }

    /// <summary>Total size of the records.</summary>
    public long KvBytes { get; private set; }

    internal List<RangeItem> Items { get; } = [];

    /// <summary>Whether the instance would keep next to nothing if cleared now.</summary>
    public bool IsSmall => _scratch.Count == 0 && Items.Capacity <= 16 && _kvs.Length <= 16;

    /// <summary>Approximate memory that the instance would keep if cleared now.</summary>
    internal long RetainedBytes => (_kvs.Length * 16L) + _scratch.Sum(chunk => (long)chunk.Length) + (Items.Capacity * 80L);

    /// <summary>Releases the result's contents.</summary>
    public void Clear()
    {
        Pinned?.Dispose();
        Pinned = null;
        if (_kvs.Length > ItemsKept)
            _kvs = new ReadOnlyMemory<byte>[4];
        else
            Array.Clear(_kvs, 0, _kvCount);

        if (_scratch.Count > 1 || (_scratch.Count == 1 && _scratch[0].Length > ScratchBytes))
            _scratch.Clear();

        _kvCount = 0;
        _scratchAt = 0;
        _scratchUsed = 0;
        KvBytes = 0;
        Revision = 0;
        Count = 0;
        More = false;
        LastKey = default;
        ReleaseItems();
    }

    /// <summary>Releases the found keys once the result is complete.</summary>
    internal void ReleaseItems()
    {
        Items.Clear();
        if (Items.Capacity > ItemsKept)
            Items.Capacity = 0;
    }

    /// <summary>Reserves the found keys, and so many bytes of records.</summary>
    internal void Reserve(long recordBytes = 0) =>
        Memory?.Hold(MemoryUse.Work, ((long)Items.Count * RangeSize.ItemBytes) + (Pinned?.MemoryBytes ?? 0) + recordBytes);

    internal void Add(ReadOnlyMemory<byte> record)
    {
        if (_kvCount == _kvs.Length)
            Array.Resize(ref _kvs, _kvs.Length * 2);

        _kvs[_kvCount++] = record;
        KvBytes += record.Length;
    }

    internal void AddEncoded(in KeyValueFields fields)
    {
        int size = KeyValueCodec.Size(fields);
        Memory<byte> room = Scratch(size);
        KeyValueCodec.Write(room.Span, fields);
        Add(room);
    }

    internal Span<RangeItem> ItemSpan() => CollectionsMarshal.AsSpan(Items);

    // Scratch buffers never move, so returned records stay valid while the result grows.
    private Memory<byte> Scratch(int size)
    {
        while (_scratchAt < _scratch.Count && _scratchUsed + size > _scratch[_scratchAt].Length)
        {
            _scratchAt++;
            _scratchUsed = 0;
        }

        if (_scratchAt == _scratch.Count)
            _scratch.Add(new byte[Math.Max(ScratchBytes, size)]);

        Memory<byte> room = _scratch[_scratchAt].AsMemory(_scratchUsed, size);
        _scratchUsed += size;
        return room;
    }
}

/// <summary>A key found by a range query.</summary>
internal struct RangeItem
{
    /// <summary>The key's handle.</summary>
    public uint Key;

    /// <summary>Its place in key order, which breaks ties when sorting.</summary>
    public int Ordinal;

    public KeyVersion Version;

    /// <summary>Its record, if the order needs it.</summary>
    public ReadOnlyMemory<byte> Record;
}
