using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// The response of a call with a deadline. gRPC ends it on a timer's thread, even while a service writes. The connection then takes its buffers back and
/// gives them to other calls. So a service writes into a buffer of its own, and its bytes are passed on unless the response has ended.
/// <para>gRPC sets the deadline's status before it ends the response, and outside of this lock. If the response starts in that very moment, gRPC logs an
/// error, and the call goes on without a deadline and may end without a status. By then, the client's own deadline has passed.</para>
/// </summary>
/// <param name="response">The connection's response, which only one thread may use at a time.</param>
internal sealed class DeadlineResponse(IHttpResponseBodyFeature response) : PipeWriter, IHttpResponseBodyFeature
{
    private const int BufferBytesMin = 16 * 1024;

    private readonly Lock _gate = new();
    private readonly PipeWriter _body = response.Writer;
    private byte[]? _buffer;
    private bool _hasEnded;

    /// <inheritdoc/>
    public Stream Stream => AsStream(leaveOpen: true);

    /// <inheritdoc/>
    public PipeWriter Writer => this;

    /// <summary>Takes the place of the response, if the call has a deadline.</summary>
    public static void Guard(HttpContext http)
    {
        if (http.Request.Headers.GrpcTimeout.Count > 0)
            http.Features.Set<IHttpResponseBodyFeature>(new DeadlineResponse(http.Features.GetRequiredFeature<IHttpResponseBodyFeature>()));
    }

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken = default)
    {
        lock (_gate)
            return _hasEnded ? Task.CompletedTask : response.StartAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => Lend(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => Lend(sizeHint);

    /// <inheritdoc/>
    public override void Advance(int bytes)
    {
        lock (_gate)
        {
            if (!_hasEnded)
                _body.Write(_buffer.AsSpan(0, bytes));
        }

        GiveBack();
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> WriteAsync(ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default)
    {
        lock (_gate)
            return _hasEnded ? Ended() : _body.WriteAsync(source, cancellationToken);
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        lock (_gate)
            return _hasEnded ? Ended() : _body.FlushAsync(cancellationToken);
    }

    /// <inheritdoc/>
    Task IHttpResponseBodyFeature.CompleteAsync()
    {
        lock (_gate)
        {
            _hasEnded = true;
            return response.CompleteAsync();
        }
    }

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null)
    {
        lock (_gate)
        {
            _hasEnded = true;
            _body.Complete(exception);
        }
    }

    /// <inheritdoc/>
    public override void CancelPendingFlush() => _body.CancelPendingFlush();

    /// <inheritdoc/>
    public void DisableBuffering() => response.DisableBuffering();

    /// <inheritdoc/>
    public Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        SendFileFallback.SendFileAsync(Stream, path, offset, count, cancellationToken);

    /// <summary>Stops a stream's service as a lost connection does, which is no error of the member (<see cref="CallErrors.IsOfConnection"/>).</summary>
    private static ValueTask<FlushResult> Ended() => ValueTask.FromException<FlushResult>(new IOException("the deadline has ended the response"));

    private byte[] Lend(int sizeHint)
    {
        if (_buffer?.Length < sizeHint)
            GiveBack();

        return _buffer ??= ArrayPool<byte>.Shared.Rent(Math.Max(sizeHint, BufferBytesMin));
    }

    // After each write, so that a stream holds no buffer while it waits.
    private void GiveBack()
    {
        if (_buffer is not null)
            ArrayPool<byte>.Shared.Return(_buffer);

        _buffer = null;
    }
}
