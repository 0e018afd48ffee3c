using System.Net.Security;
using System.Runtime.CompilerServices;

namespace Etcd.Client;

/// <summary>
/// A connection that holds requests back until the server has responded to HTTP/2's preface, as Go's gRPC does. A failure
/// before that has certainly carried no request: a proxy with a dead target accepts connections and closes them, the kernel
/// accepts connections for a suspended process, and with TLS 1.3 a server refuses a client certificate only after the
/// handshake. For one reader and one writer.
/// </summary>
/// <param name="inner">The connection, after the TLS handshake if the endpoint uses TLS.</param>
/// <param name="patience">How long requests wait for the server's response.</param>
/// <param name="traffic">Counts the received bytes, starting with that response.</param>
internal sealed class HandshakeStream(Stream inner, TimeSpan patience, InboundTraffic traffic) : Stream
{
    private const int FrameTypeAt = 3;
    private const byte SettingsFrame = 4;

    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly int _generation = traffic.Generation;
    private bool _greeted;
    private volatile bool _answered;
    private volatile NoHandshakeException? _readFailure;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _answered ? ReadAndCountAsync(buffer, cancellationToken) : ReadAnswerAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        _answered ? inner.WriteAsync(buffer, cancellationToken) : WriteEarlyAsync(buffer, cancellationToken);

    public override Task FlushAsync(CancellationToken cancellationToken) =>
        _answered ? inner.FlushAsync(cancellationToken) : FlushEarlyAsync(cancellationToken);

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Flush() => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
            _ended.TrySetResult();
        }

        base.Dispose(disposing);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> ReadAndCountAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        int count = await inner.ReadAsync(buffer, cancellation).ConfigureAwait(false);
        traffic.Add(count);
        return count;
    }

    private async ValueTask<int> ReadAnswerAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        int count;
        try
        {
            count = await inner.ReadAsync(buffer, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            throw EndWrites(Failed(e));
        }

        if (buffer.IsEmpty)
            return 0;
        if (count == 0)
            throw EndWrites(Failed(null));
        if (count > FrameTypeAt && buffer.Span[FrameTypeAt] != SettingsFrame)
            throw EndWrites(new NoHandshakeException("It does not speak HTTP/2."));
        if (!traffic.TryCompleteHandshake(_generation, count))
            throw EndWrites(new NoHandshakeException("It completed the handshake too late."));
        _answered = true;
        _ended.TrySetResult();
        return count;
    }

    // The handler disposes of a failed connection only after its requests have ended, and those may be queued behind a waiting write.
    private NoHandshakeException EndWrites(NoHandshakeException failure)
    {
        traffic.IsDown = true;
        _readFailure = failure;
        _ended.TrySetResult();
        return failure;
    }

    // The HTTP handler sends the preface in a single write.
    private async ValueTask WriteEarlyAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellation)
    {
        if (_greeted)
            await WaitForAnswerAsync(cancellation).ConfigureAwait(false);
        _greeted = true;
        try
        {
            await inner.WriteAsync(buffer, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException && !_answered)
        {
            throw Failed(e);
        }
    }

    private async Task FlushEarlyAsync(CancellationToken cancellation)
    {
        try
        {
            await inner.FlushAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException && !_answered)
        {
            throw Failed(e);
        }
    }

    // The reader may have seen the end first, after which the handler closed the connection.
    private NoHandshakeException Failed(Exception? cause)
    {
        // Behind a TCP proxy, this is how a member refuses connections.
        traffic.IsDown = true;
        string reason = cause is null or ObjectDisposedException ? NoHandshakeException.Closed : cause.Message;
        return new(reason + (inner is SslStream ? NoHandshakeException.CertificateHint : ""), cause);
    }

    private async Task WaitForAnswerAsync(CancellationToken cancellation)
    {
        try
        {
            await _ended.Task.WaitAsync(patience, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new NoHandshakeException("It accepted the connection but sends nothing.");
        }

        if (!_answered)
            throw _readFailure ?? Failed(null);
    }
}
