using System.Buffers;
using System.IO.Pipelines;
using Etcd.Server.Primitives;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Admission.Calls;

/// <summary>
/// The response body of a call, counted until the client has read it. Kestrel sends all pending data of one stream before it serves the
/// next, and frees that data only when the connection makes progress. So Kestrel gets the start of a long response immediately, and the
/// rest in chunks from a buffer here. One writer at a time.
/// <para>gRPC enforces a deadline on a timer thread, even while a service writes, and Kestrel then gives the buffers to other calls. So
/// with a deadline, everything is buffered and passed on under a lock. gRPC sets the deadline's status outside of that lock: if the
/// response starts at that very moment, gRPC logs an error, and the call may end without a status. The client's own deadline has passed
/// by then.</para>
/// <para>A call that ends in the middle of a gRPC message is reset, whatever the cause. Clients treat trailers at that point as a
/// protocol error, and ignore their status.</para>
/// </summary>
internal sealed class ResponseBody : PipeWriter, IHttpResponseBodyFeature
{
    /// <summary>The chunk size: how much of a long response is passed to Kestrel before waiting for the client.</summary>
    public const int ChunkBytes = 64 * 1024;

    // Up to this size, a flush is passed on whole, so a deadline cannot cut it in two.
    private const int WholeBytes = 4 * ChunkBytes;
    private const int BufferBytes = 16 * 1024;

    private readonly Lock? _gate;
    private readonly HttpContext _http;
    private readonly IHttpResponseBodyFeature _response;
    private readonly PipeWriter _body;
    private readonly Reservation? _memory;
    private readonly int _windowBytes;
    private readonly MethodType? _method;
    private MessageCursor _messages;

    // The unwritten part of the buffer that Kestrel has lent.
    private Memory<byte> _direct;
    private Queue<ArraySegment<byte>>? _full;
    private byte[]? _buffer;
    private int _used;
    private long _bufferedBytes;
    private long _passedBytes;
    private CancellationToken? _aborted;
    private Task? _sending;
    private volatile bool _hasEnded;

    private ResponseBody(HttpContext http, Reservation? memory, int windowBytes, MethodType? method)
    {
        (_http, _memory, _windowBytes, _method) = (http, memory, windowBytes, method);
        _response = (IHttpResponseBodyFeature)http.Features[typeof(IHttpResponseBodyFeature)]!;
        _body = _response.Writer;
        _gate = http.Request.Headers.GrpcTimeout.Count > 0 ? new() : null;
    }

    /// <inheritdoc/>
    public Stream Stream => AsStream(leaveOpen: true);

    /// <inheritdoc/>
    public PipeWriter Writer => this;

    /// <inheritdoc/>
    public override long UnflushedBytes => _passedBytes + _bufferedBytes;

    private bool HasDeadline => _gate is not null;

    /// <summary>Replaces the response body of a call with a counted one.</summary>
    /// <param name="http">The call.</param>
    /// <param name="memory">Its reservation; null within a call of the gateway, which counts what it sends.</param>
    /// <param name="windowBytes">Request bytes that may pile up unread while the service waits to send.</param>
    /// <param name="method">The type of a client's gRPC call; null for plain HTTP, and within the gateway, which drops an incomplete
    /// message.</param>
    public static ResponseBody Install(HttpContext http, Reservation? memory, int windowBytes, MethodType? method = null)
    {
        var body = new ResponseBody(http, memory, windowBytes, method);
        http.Features[typeof(IHttpResponseBodyFeature)] = body;
        return body;
    }

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken = default)
    {
        using (new Exclusion(_gate))
            return _hasEnded ? Task.CompletedTask : _response.StartAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => IsDirect() ? _direct = _body.GetMemory(sizeHint) : Lend(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <inheritdoc/>
    public override void Advance(int bytes)
    {
        if (_buffer is null)
        {
            _messages.Advance(_direct.Span[..bytes]);
            _direct = _direct[bytes..];
            _body.Advance(bytes);
            _passedBytes += bytes;
            return;
        }

        _used += bytes;
        _bufferedBytes += bytes;
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        // An eviction must end the wait, which Kestrel does not do while the connection is blocked.
        CancellationToken cancellation = cancellationToken.CanBeCanceled ? cancellationToken : _aborted ??= _http.RequestAborted;
        long unsent = UnflushedBytes;
        ValueTask<FlushResult> flush = SendPiece(cancellation);
        if (flush.IsCompletedSuccessfully && _bufferedBytes == 0)
            return flush;

        Task<FlushResult> sending = SendRestAsync(flush, unsent, cancellation);
        _sending = sending;
        return new(sending);
    }

    /// <summary>Passes on the end of the response if it is short enough to go with the trailers, uncounted.</summary>
    public bool TryFinish(int bytesMax)
    {
        if (_sending is { IsCompleted: false } || UnflushedBytes > bytesMax)
            return false;

        if (_buffer is not null)
        {
            using (new Exclusion(_gate))
                Pass();
        }

        return true;
    }

    /// <summary>Completes when the client has read the response, or is gone.</summary>
    public async Task FinishAsync()
    {
        try
        {
            // A stream that has ended may have left a flush behind.
            await (_sending ?? Task.CompletedTask);
            if (UnflushedBytes > 0)
                await FlushAsync();
        }
        catch (Exception e) when (e is OperationCanceledException or InvalidOperationException or IOException)
        {
            // The deadline has ended the response, or the client is gone.
        }
    }

    /// <summary>Ends the response. Kestrel's response object is never touched afterwards.</summary>
    public void End() =>
        EndAtBoundary(_method is MethodType.ServerStreaming or MethodType.DuplexStreaming ? ResetCode.RefusedStream : ResetCode.InternalError);

    /// <inheritdoc/>
    async Task IHttpResponseBodyFeature.CompleteAsync()
    {
        if (!HasDeadline)
            await FinishAsync();

        // gRPC calls this only at the deadline.
        if (EndAtBoundary(ResetCode.Cancel))
            await _response.CompleteAsync();
    }

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null)
    {
        End();
        _body.Complete(exception);
    }

    /// <inheritdoc/>
    public override void CancelPendingFlush() => _body.CancelPendingFlush();

    /// <inheritdoc/>
    public void DisableBuffering() => _response.DisableBuffering();

    /// <inheritdoc/>
    public Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        SendFileFallback.SendFileAsync(Stream, path, offset, count, cancellationToken);

    /// <returns>False if the stream was reset instead, because Kestrel has only a part of a message.</returns>
    private bool EndAtBoundary(ResetCode code)
    {
        bool isCut;
        using (new Exclusion(_gate))
        {
            isCut = !_hasEnded && _method is not null && _messages.IsWithinMessage;
            _hasEnded = true;
        }

        if (isCut && _http.Features.Get<IHttpResetFeature>() is { } stream)
            stream.Reset((int)code);
        else if (isCut)
            _http.Abort();

        return !isCut;
    }

    private bool IsDirect() => !HasDeadline && _buffer is null && _passedBytes < WholeBytes;

    private Memory<byte> Lend(int sizeHint)
    {
        if (_buffer is not null && _buffer.Length - _used < Math.Max(sizeHint, 1))
        {
            (_full ??= new()).Enqueue(new(_buffer, 0, _used));
            (_buffer, _used) = (null, 0);
        }

        return (_buffer ??= PooledBuffers.Rent(Math.Max(sizeHint, BufferBytes))).AsMemory(_used);
    }

    private ValueTask<FlushResult> SendPiece(CancellationToken cancellation)
    {
        using (new Exclusion(_gate))
        {
            Pass();
            _memory?.Sent(_passedBytes);
            (_passedBytes, _direct) = (0, default);

            // Fail like a lost connection, which stops a stream's service and is not treated as an error of the member.
            return _hasEnded ? ValueTask.FromException<FlushResult>(new IOException("the response has ended")) : _body.FlushAsync(cancellation);
        }
    }

    private void Pass()
    {
        long bytesMax = UnflushedBytes <= WholeBytes ? long.MaxValue : ChunkBytes;
        while (_buffer is not null && _passedBytes < bytesMax)
        {
            if (_full is null || !_full.TryDequeue(out ArraySegment<byte> next))
                (next, _buffer, _used) = (new(_buffer, 0, _used), null, 0);

            if (!_hasEnded)
            {
                _messages.Advance(next);
                _body.Write(next);
            }

            _passedBytes += next.Count;
            _bufferedBytes -= next.Count;
            PooledBuffers.Return(next.Array!);
        }
    }

    private async Task<FlushResult> SendRestAsync(ValueTask<FlushResult> flush, long unsent, CancellationToken cancellation)
    {
        try
        {
            while (true)
            {
                _memory?.AwaitRead();
                _memory?.Set(MemoryUse.Unsent, unsent + (_memory.IsReading ? 0 : _windowBytes));
                FlushResult result = await flush;

                // The client is gone. Its call may be cancelled much later, and until then a stream would pile up its messages here.
                if (result.IsCompleted)
                    _hasEnded = true;
                if (_bufferedBytes == 0 || result.IsCompleted)
                    return result;

                unsent = _bufferedBytes;
                flush = SendPiece(cancellation);
            }
        }
        finally
        {
            _memory?.ClientRead();
            _memory?.Release(MemoryUse.Unsent);
        }
    }

    /// <summary>Holds a lock, if there is one.</summary>
    private readonly ref struct Exclusion
    {
        private readonly Lock? _gate;

        public Exclusion(Lock? gate) => (_gate = gate)?.Enter();

        public void Dispose() => _gate?.Exit();
    }
}
