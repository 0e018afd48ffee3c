using Etcd.Server.Primitives;

namespace Etcd.Server.Io;

/// <summary>
/// A write-only file that is written sequentially into a stream, which the caller disposes. Syncing it has no effect.
/// </summary>
/// <param name="target">The stream.</param>
internal sealed class StreamFile(Stream target) : IDataFile
{
    /// <inheritdoc/>
    public string Path => "";

    /// <inheritdoc/>
    public long Length { get; private set; }

    /// <inheritdoc/>
    public bool IsPoisoned => false;

    /// <inheritdoc/>
    public void WriteAt(ReadOnlySpan<byte> data, long offset)
    {
        Invariant.Check(offset == Length, "a stream is written from front to back");
        target.Write(data);
        Length += data.Length;
    }

    /// <inheritdoc/>
    public void WriteAt(IReadOnlyList<ReadOnlyMemory<byte>> data, long offset)
    {
        foreach (ReadOnlyMemory<byte> piece in data)
            WriteAt(piece.Span, Length);
    }

    /// <inheritdoc/>
    public int ReadAt(Span<byte> buffer, long offset) => throw new NotSupportedException();

    /// <inheritdoc/>
    public void SetLength(long length) => throw new NotSupportedException();

    /// <inheritdoc/>
    public void Preallocate(long length)
    {
    }

    /// <inheritdoc/>
    public void DataSync()
    {
    }

    /// <inheritdoc/>
    public void FullSync()
    {
    }

    /// <inheritdoc/>
    public void Dispose()
    {
    }
}
