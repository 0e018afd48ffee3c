using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Admission.Calls;

/// <summary>
/// The request body of a gRPC call. Memory for each whole message is reserved as soon as its prefix gives the length, so that partly
/// received requests cannot block each other. A stream holds one message at a time.
/// </summary>
/// <param name="request">The call.</param>
/// <param name="memory">Its reservation.</param>
/// <param name="type">Which sides stream.</param>
/// <param name="messageBytesMax">gRPC refuses longer messages by their prefix.</param>
/// <param name="isShortCall">Whether a call may stay on a <see cref="Trampoline"/>.</param>
internal sealed class RequestBody(HttpRequest request, Reservation memory, MethodType type, int messageBytesMax, Predicate<HttpRequest> isShortCall)
    : PipeReader, IRequestBodyPipeFeature
{
    private const int PrefixBytes = 5;

    // One copy is in the connection's buffers, and one in the command.
    private const int Copies = 2;

    // Copying a longer message takes too long for a trampoline.
    private const int ShortBytes = 64 * 1024;

    private readonly PipeReader _body = request.BodyReader;

    // The bytes received of an incomplete message.
    private long _partBytes;
    private bool _hasBegun;
    private bool _hasLong;

    /// <inheritdoc/>
    public PipeReader Reader => this;

    public Reservation Memory => memory;

    /// <inheritdoc/>
    /// <exception cref="EtcdErrorException">There is not enough memory for the message, or the call was evicted.</exception>
    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (_partBytes == 0 && type is MethodType.ClientStreaming or MethodType.DuplexStreaming)
        {
            memory.Release(MemoryUse.Request);
            _hasLong = false;
        }

        ValueTask<ReadResult> read = _body.ReadAsync(cancellationToken);
        return read.IsCompletedSuccessfully ? new(Counted(read.Result)) : AwaitAsync(read);
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result) => _body.TryRead(out result);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => _body.AdvanceTo(consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => _body.AdvanceTo(consumed, examined);

    /// <inheritdoc/>
    public override void CancelPendingRead() => _body.CancelPendingRead();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => _body.Complete(exception);

    private static long LengthOf(in ReadOnlySequence<byte> message)
    {
        if (message.FirstSpan is { Length: >= PrefixBytes } first)
            return BinaryPrimitives.ReadUInt32BigEndian(first[1..]);

        Span<byte> prefix = stackalloc byte[PrefixBytes];
        message.Slice(0, PrefixBytes).CopyTo(prefix);
        return BinaryPrimitives.ReadUInt32BigEndian(prefix[1..]);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult> AwaitAsync(ValueTask<ReadResult> read)
    {
        // Between two requests, a duplex stream is idle rather than stalled.
        if (_partBytes > 0 || !_hasBegun || type != MethodType.DuplexStreaming)
            memory.AwaitRequest(_partBytes);

        memory.IsReading = true;
        bool isShort = false;
        try
        {
            ReadResult result = Counted(await read);

            // The end of the body may come by itself, after a long request.
            isShort = !_hasLong;
            return result;
        }
        finally
        {
            memory.IsReading = false;

            // The thread that has received the bytes, or the reset of the stream, continues here.
            if (Trampoline.IsRunning && !(isShort && isShortCall(request)))
                await Trampoline.LeaveAsync();
        }
    }

    private ReadResult Counted(in ReadResult read)
    {
        long arrived = read.Buffer.Length;
        long length = arrived < PrefixBytes ? 0 : LengthOf(read.Buffer);
        _partBytes = arrived < PrefixBytes + length ? arrived : 0;
        _hasBegun |= arrived > 0;
        _hasLong |= length > ShortBytes;
        if (length > messageBytesMax)
            memory.CountTooLong();
        if (_partBytes == 0 || read.IsCompleted)
            memory.RequestArrived();

        long missing = (Copies * length) - memory[MemoryUse.Request];
        EtcdError? refusal = memory.HasEnded ? EtcdErrors.TooManyRequests
            : missing > Reservation.SmallBytes && length <= messageBytesMax ? memory.Add(MemoryUse.Request, missing)
            : null;
        if (refusal is null)
            return read;

        // Leave the data in place: RefusedMessage reads the prefix again.
        _body.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        throw refusal.ToException();
    }
}
