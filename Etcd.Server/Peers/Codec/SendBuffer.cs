using Etcd.Server.Primitives;

namespace Etcd.Server.Peers.Codec;

/// <summary>
/// Collects encoded data for a stream in one pooled array, so that it can be written at once. Not thread-safe. <see cref="Dispose"/> returns the
/// array.
/// </summary>
internal sealed class SendBuffer : IDisposable
{
    /// <summary>Larger arrays are not kept between batches.</summary>
    private const int KeptBytesMax = 1024 * 1024;

    private byte[] _bytes = [];

    public int Length { get; private set; }

    /// <summary>The written bytes; valid until the next write.</summary>
    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, Length);

    /// <summary>Returns space for that many bytes at the end; call <see cref="Advance"/> after writing.</summary>
    public Span<byte> Reserve(int count)
    {
        if (_bytes.Length - Length < count)
            Grow(count);

        return _bytes.AsSpan(Length);
    }

    /// <summary>Reports how many of the reserved bytes were written.</summary>
    public void Advance(int count) => Length += count;

    public void Clear()
    {
        Length = 0;
        if (_bytes.Length > KeptBytesMax)
            Dispose();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Length = 0;
        byte[] bytes = Interlocked.Exchange(ref _bytes, []);
        if (bytes.Length > 0)
            PooledBuffers.Return(bytes);
    }

    private void Grow(int count)
    {
        byte[] larger = PooledBuffers.Rent(Math.Max(checked(Length + count), Math.Max(4096, (int)Math.Min(2L * _bytes.Length, Array.MaxLength))));
        _bytes.AsSpan(0, Length).CopyTo(larger);
        if (_bytes.Length > 0)
            PooledBuffers.Return(_bytes);

        _bytes = larger;
    }
}
