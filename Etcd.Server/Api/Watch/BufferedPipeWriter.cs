using System.Buffers;
using System.IO.Pipelines;

namespace Etcd.Server.Api.Watch;

/// <summary>
/// The response body for a watch with a deadline. gRPC ends such a call on its own thread, which must not cut a short response in two:
/// so writes are buffered and passed on at each flush, in one piece.
/// </summary>
internal sealed class BufferedPipeWriter(PipeWriter body) : PipeWriter
{
    private ArrayBufferWriter<byte> _written = new();

    /// <inheritdoc/>
    public override void Advance(int bytes) => _written.Advance(bytes);

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => _written.GetMemory(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => _written.GetSpan(sizeHint);

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        ReadOnlyMemory<byte> written = _written.WrittenMemory;
        // Do not reuse the buffer: while the client does not read, it would hold a second copy of what is in the body.
        _written = new ArrayBufferWriter<byte>();
        return body.WriteAsync(written, cancellationToken);
    }

    /// <inheritdoc/>
    public override void CancelPendingFlush() => body.CancelPendingFlush();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => body.Complete(exception);
}
