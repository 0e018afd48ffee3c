using Etcd.Server.Primitives;

namespace Etcd.Server.Io;

/// <summary>
/// A stream over a file of an <see cref="IFileSystem"/>. Flushing makes nothing durable; the file's owner must sync it. One thread at a time.
/// Disposes the file.
/// </summary>
/// <param name="file">The file.</param>
internal sealed class DataFileStream(IDataFile file) : SpanStream
{
    // The system's own read-ahead is too short while an import's writes keep the disk busy.
    private const int PrefetchBytes = 1 << 20;
    private const int PrefetchDistance = 8;

    private long _position;

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanSeek => true;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    public override long Length => file.Length;

    /// <inheritdoc/>
    public override long Position
    {
        get => _position;
        set => Seek(value, SeekOrigin.Begin);
    }

    /// <inheritdoc/>
    public override int Read(Span<byte> buffer)
    {
        int read = file.ReadAt(buffer, _position);
        for (long block = _position / PrefetchBytes; block < (_position + read) / PrefetchBytes; block++)
            file.Prefetch((block + PrefetchDistance) * PrefetchBytes, PrefetchBytes);

        _position += read;
        return read;
    }

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        file.WriteAt(buffer, _position);
        _position += buffer.Length;
    }

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin)
    {
        long position = offset + origin switch
        {
            SeekOrigin.Current => _position,
            SeekOrigin.End => file.Length,
            _ => 0,
        };
        ArgumentOutOfRangeException.ThrowIfNegative(position, nameof(offset));
        return _position = position;
    }

    /// <inheritdoc/>
    public override void SetLength(long value) => file.SetLength(value);

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
            file.Dispose();

        base.Dispose(disposing);
    }
}
