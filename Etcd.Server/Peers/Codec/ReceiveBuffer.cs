using Etcd.Server.Primitives;

namespace Etcd.Server.Peers.Codec;

/// <summary>
/// Buffers received bytes of a stream in one pooled array until they are consumed. Grows with the data that arrives, never by a length that a peer
/// claims. Not thread-safe.
/// </summary>
internal sealed class ReceiveBuffer : IDisposable
{
    private const int FirstBytes = 16 * 1024;
    private const int KeptBytesMax = 1024 * 1024;

    private byte[] _bytes = PooledBuffers.Rent(FirstBytes);
    private int _start;
    private int _end;

    /// <summary>The unconsumed bytes.</summary>
    public ReadOnlySpan<byte> Received => _bytes.AsSpan(_start, _end - _start);

    /// <summary>Free space for the next read; never empty.</summary>
    public Memory<byte> Free()
    {
        if (_start == _end)
        {
            _start = _end = 0;
            if (_bytes.Length > KeptBytesMax)
                Replace(FirstBytes);
        }

        if (_end == _bytes.Length)
            MakeRoom();

        return _bytes.AsMemory(_end);
    }

    /// <summary>Reports how many bytes were read into the free space.</summary>
    public void Advance(int count) => _end += count;

    /// <summary>Consumes bytes.</summary>
    public void Take(int count) => _start += count;

    /// <inheritdoc/>
    public void Dispose()
    {
        byte[] bytes = Interlocked.Exchange(ref _bytes, []);
        _start = _end = 0;
        if (bytes.Length > 0)
            PooledBuffers.Return(bytes);
    }

    private void MakeRoom()
    {
        // Move the data to the front if half of the array is consumed; otherwise double the array.
        if (_start >= _bytes.Length / 2)
        {
            Received.CopyTo(_bytes);
            _end -= _start;
            _start = 0;
        }
        else
        {
            Replace((int)Math.Min(2L * _bytes.Length, Array.MaxLength));
        }
    }

    private void Replace(int size)
    {
        byte[] other = PooledBuffers.Rent(size);
        Received.CopyTo(other);
        PooledBuffers.Return(_bytes);
        _end -= _start;
        _start = 0;
        _bytes = other;
    }
}
