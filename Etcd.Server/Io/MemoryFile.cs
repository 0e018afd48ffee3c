namespace Etcd.Server.Io;

/// <summary>A read-only file in memory.</summary>
/// <param name="path">The name to use in error messages.</param>
/// <param name="content">The content.</param>
internal sealed class MemoryFile(string path, ReadOnlyMemory<byte> content) : IDataFile
{
    /// <inheritdoc/>
    public string Path => path;

    /// <inheritdoc/>
    public long Length => content.Length;

    /// <inheritdoc/>
    public bool IsPoisoned => false;

    /// <inheritdoc/>
    public int ReadAt(Span<byte> buffer, long offset)
    {
        ReadOnlySpan<byte> left = content.Span[(int)Math.Min(offset, content.Length)..];
        left = left[..Math.Min(left.Length, buffer.Length)];
        left.CopyTo(buffer);
        return left.Length;
    }

    /// <inheritdoc/>
    public void WriteAt(ReadOnlySpan<byte> data, long offset) => throw new NotSupportedException();

    /// <inheritdoc/>
    public void WriteAt(IReadOnlyList<ReadOnlyMemory<byte>> data, long offset) => throw new NotSupportedException();

    /// <inheritdoc/>
    public void SetLength(long length) => throw new NotSupportedException();

    /// <inheritdoc/>
    public void Preallocate(long length) => throw new NotSupportedException();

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
