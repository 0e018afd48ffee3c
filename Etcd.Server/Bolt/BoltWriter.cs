using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Etcd.Server.Primitives;

namespace Etcd.Server.Bolt;

/// <summary>
/// Writes a whole bbolt database from front to back. The constructor reads keys and value lengths and computes the layout, so <see cref="Length"/>
/// is exact; <see cref="WriteTo"/> reads the content. Memory: some 20 bytes per page of content and a buffer, never the content itself. Every
/// page below the high-water mark is in use, as bbolt's full check requires. One thread.
/// </summary>
internal sealed class BoltWriter
{
    private const int BufferBytes = 256 * 1024;

    // An even transaction uses the first meta page, so bbolt's next write goes to the other one.
    public const ulong Transaction = 2;
    private const int MetaPages = 2;

    private readonly IReadOnlyList<BoltBucket> _buckets;
    private readonly List<BoltTreeLayout> _plans = [];
    private readonly BoltTreeLayout _root;
    private readonly ulong _pages;

    /// <summary>Computes the layout of a database.</summary>
    /// <param name="buckets">Its buckets, in any order. Names must be unique.</param>
    public BoltWriter(IEnumerable<BoltBucket> buckets)
    {
        _buckets = [.. buckets.OrderBy(b => b.Name, StringComparer.Ordinal)];
        ulong next = MetaPages;
        foreach (BoltBucket bucket in _buckets)
        {
            var plan = BoltTreeLayout.Of(bucket.Open(), next);
            _plans.Add(plan);
            next += plan.Pages;
        }

        _root = BoltTreeLayout.Of(RootEntries().Open(), next);
        _pages = next + _root.Pages;
    }

    /// <summary>Size of the whole file.</summary>
    public long Length => checked((long)_pages * BoltFormat.PageBytes);

    /// <summary>Writes the file.</summary>
    /// <param name="target">Receives chunks of about 256 KiB.</param>
    public void WriteTo(Stream target)
    {
        foreach (ReadOnlyMemory<byte> piece in Chunks())
            target.Write(piece.Span);
    }

    /// <summary>
    /// Returns the file in chunks of about 256 KiB, for callers that wait between chunks without blocking a thread. A chunk is valid
    /// until the next one is requested.
    /// </summary>
    public IEnumerable<ReadOnlyMemory<byte>> Chunks()
    {
        using var output = new PageOutput(BufferBytes);
        WriteMeta(output, 0, Transaction);
        WriteMeta(output, 1, Transaction - 1);
        for (int at = 0; at <= _buckets.Count; at++)
        {
            bool isRoot = at == _buckets.Count;
            BoltTreeWriter tree = isRoot
                ? new BoltTreeWriter(_root, RootEntries().Open(), BoltFormat.BucketFlag)
                : new BoltTreeWriter(_plans[at], _buckets[at].Open(), elementFlags: 0);
            while (tree.NextBytes is var bytes and > 0)
            {
                if (!output.HasRoom(bytes))
                {
                    yield return output.Filled;
                    output.Clear(bytes);
                }

                tree.WriteNext(output.Take(bytes));
            }
        }

        Invariant.Check(output.Total == Length, "a database is as long as its plan says");
        yield return output.Filled;
    }

    private BoltBucket RootEntries()
    {
        var entries = new List<KeyValuePair<byte[], byte[]>>();
        for (int at = 0; at < _buckets.Count; at++)
        {
            byte[] value = new byte[BoltFormat.BucketHeaderBytes];
            BinaryPrimitives.WriteUInt64LittleEndian(value, _plans[at].Root);
            entries.Add(new(Encoding.Latin1.GetBytes(_buckets[at].Name), value));
        }

        return BoltBucket.Of("", entries);
    }

    private void WriteMeta(PageOutput output, ulong page, ulong transaction)
    {
        Span<byte> bytes = output.Take(BoltFormat.PageBytes);
        BoltFormat.WritePageHeader(bytes, page, BoltFormat.Meta, count: 0, overflow: 0);
        BoltFormat.WriteMeta(
            bytes[BoltFormat.PageHeaderBytes..], new BoltMeta(BoltFormat.PageBytes, _root.Root, _pages, transaction));
    }

    /// <summary>Collects pages into larger writes.</summary>
    private sealed class PageOutput(int bufferBytes) : IDisposable
    {
        private byte[] _buffer = ArrayPool<byte>.Shared.Rent(bufferBytes);
        private int _pending;

        public long Total { get; private set; }

        public ReadOnlyMemory<byte> Filled => _buffer.AsMemory(0, _pending);

        public bool HasRoom(int bytes) => _pending + bytes <= _buffer.Length;

        /// <summary>Empties the buffer, and ensures that it has at least <paramref name="bytes"/> bytes.</summary>
        public void Clear(int bytes)
        {
            _pending = 0;
            if (bytes <= _buffer.Length)
                return;

            Dispose();
            _buffer = ArrayPool<byte>.Shared.Rent(bytes);
        }

        /// <summary>Reserves bytes, filled with zeros.</summary>
        public Span<byte> Take(int bytes)
        {
            Span<byte> room = _buffer.AsSpan(_pending, bytes);
            room.Clear();
            _pending += bytes;
            Total += bytes;
            return room;
        }

        public void Dispose()
        {
            if (_buffer.Length > 0)
                ArrayPool<byte>.Shared.Return(_buffer);

            _buffer = [];
        }
    }
}
