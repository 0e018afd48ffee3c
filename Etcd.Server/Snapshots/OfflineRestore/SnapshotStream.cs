using System.Security.Cryptography;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;

namespace Etcd.Server.Snapshots.OfflineRestore;

/// <summary>
/// Streams a state in the format of a saved snapshot: etcd's database, then its SHA-256. The bytes are generated as they are
/// read, so they need no disk space. The stream can seek only to its beginning. One thread at a time. Does not dispose the
/// state.
/// </summary>
/// <param name="state">The state.</param>
internal sealed class SnapshotStream(StateExport state) : SpanStream
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private IEnumerator<ReadOnlyMemory<byte>>? _chunks;
    private ReadOnlyMemory<byte> _left;
    private bool _isHashed;
    private long _position;

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanSeek => true;

    /// <inheritdoc/>
    public override long Length { get; } = state.Length + SHA256.HashSizeInBytes;

    /// <inheritdoc/>
    public override long Position
    {
        get => _position;
        set => Seek(value, SeekOrigin.Begin);
    }

    /// <inheritdoc/>
    public override int Read(Span<byte> buffer)
    {
        if (_left.IsEmpty && !MoveNext())
            return 0;

        int read = Math.Min(buffer.Length, _left.Length);
        _left.Span[..read].CopyTo(buffer);
        _left = _left[read..];
        _position += read;
        return read;
    }

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => new(Read(buffer.Span));

    /// <inheritdoc/>
    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        Task.FromResult(Read(buffer.AsSpan(offset, count)));

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin)
    {
        long position = offset + origin switch
        {
            SeekOrigin.Current => _position,
            SeekOrigin.End => Length,
            _ => 0,
        };
        if (position == _position)
            return position;
        if (position != 0)
            throw new NotSupportedException("a snapshot that is made while it is read can only begin anew");

        _chunks?.Dispose();
        _chunks = null;
        _left = default;
        _isHashed = false;
        _ = _hash.GetHashAndReset();
        return _position = 0;
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _chunks?.Dispose();
            _hash.Dispose();
        }

        base.Dispose(disposing);
    }

    private bool MoveNext()
    {
        if (_isHashed)
            return false;

        _chunks ??= state.Chunks().GetEnumerator();
        if (_chunks.MoveNext())
        {
            _left = _chunks.Current;
            _hash.AppendData(_left.Span);
            return true;
        }

        _isHashed = true;
        _left = _hash.GetHashAndReset();
        return true;
    }
}
