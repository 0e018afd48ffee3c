using System.Buffers;

namespace Etcd.Server.Primitives;

/// <summary>An <see cref="ArrayBufferWriter{T}"/> for content of any length: its arrays come from <see cref="LargeArrayAllocator"/>. Not thread-safe.</summary>
internal sealed class HeapBuffer(int capacity) : IBufferWriter<byte>
{
    private byte[] _bytes = LargeArrayAllocator.Bytes(capacity);
    private int _written;

    public ReadOnlyMemory<byte> WrittenMemory => _bytes.AsMemory(0, _written);

    public void Advance(int count) => _written += count;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        int needed = checked(_written + Math.Max(sizeHint, 1));
        if (needed > _bytes.Length)
        {
            byte[] grown = LargeArrayAllocator.Bytes((int)Math.Max(needed, Math.Min(2L * _bytes.Length, Array.MaxLength)));
            WrittenMemory.CopyTo(grown);
            _bytes = grown;
        }

        return _bytes.AsMemory(_written);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;
}
