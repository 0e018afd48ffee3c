using Etcd.Server.Io;

namespace Etcd.Server.Storage.Disk;

/// <summary>The unread part of a run's index: all in memory, or after <see cref="Release"/> read again in small chunks.</summary>
internal sealed class IndexWindow(byte[] index, int start)
{
    private const int WindowBytes = 4096;

    private byte[] _bytes = index;
    private int _start = start;
    private int _end = index.Length;
    private Extent? _extent;
    private int _onDisk;
    private uint _crc;

    public bool IsEmpty => _start == _end && _onDisk == 0;

    public void Advance(int bytes) => _start += bytes;

    /// <summary>Drops the bytes from memory. Call at most once.</summary>
    public void Release(Extent extent)
    {
        (_extent, _onDisk, _crc) = (extent, _end - _start, Crc32C.Append(0, _bytes.AsSpan(0, _start)));
        _bytes = new byte[Math.Min(_onDisk, WindowBytes)];
        _start = _end = 0;
    }

    /// <summary>At least so many bytes, or all that are left.</summary>
    public ReadOnlySpan<byte> Peek(long bytes)
    {
        if (_onDisk > 0 && _end - _start < bytes)
            Refill((int)Math.Min(bytes, _end - _start + _onDisk));

        return _bytes.AsSpan(_start.._end);
    }

    private void Refill(int bytes)
    {
        Span<byte> kept = _bytes.AsSpan(_start.._end);
        if (bytes > _bytes.Length)
            _bytes = new byte[bytes];

        kept.CopyTo(_bytes);
        Span<byte> read = _bytes.AsSpan(kept.Length, Math.Min(_onDisk, _bytes.Length - kept.Length));
        ExtentPlace place = _extent!.Place;
        _extent.File.ReadExactly(read, place.Offset + place.DataBytes + place.IndexBytes - _onDisk);
        (_start, _end) = (0, kept.Length + read.Length);
        _onDisk -= read.Length;
        _crc = Crc32C.Append(_crc, read);
        if (_onDisk == 0 && _crc != place.IndexCrc)
            throw new InvalidDataException("an index changed while it was read");
    }
}
