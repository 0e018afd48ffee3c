using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Grpc.Core;

namespace Etcd.Server.Api.Kv;

/// <summary>
/// Streams a Range response that is too large to hold in memory. The client sees one ordinary message. gRPC would buffer the whole
/// message, so this writes into the response body itself, in chunks and no faster than the client reads. The length is known before any
/// record is read.
/// </summary>
internal sealed class LargeRangeWriter(ApiContext api)
{
    private const int FrameHeadBytes = 5;
    private const int WriteBytes = 64 * 1024;

    // Memory besides the records: the write buffer here, and the connection's copy.
    private const int OwnBytes = 3 * WriteBytes;

    /// <summary>Sends the response and releases its records.</summary>
    /// <param name="exchange">The response with pinned records.</param>
    /// <param name="context">The call.</param>
    /// <returns>Never returns a message: the call ends with an exception, whose status is OK if everything was sent.</returns>
    public async Task<RangeExchange> SendAsync(RangeExchange exchange, ServerCallContext context)
    {
        try
        {
            // A chunk has at least one record, and cannot be refused once the response has begun.
            PinnedRecords records = exchange.Result.Pinned!;
            Reservation memory = context.Memory();
            memory.Set(MemoryUse.Work, records.MemoryBytes);
            memory.Hold(MemoryUse.Work, records.MemoryBytes + OwnBytes + Math.Max(records.LargestBytes, WriteBytes));
            memory.PinsFiles = true;
            await WriteAsync(exchange, memory, context.GetHttpContext().Response.BodyWriter, context.CancellationToken);
        }
        catch (StoreException)
        {
            // If the client has part of the message already, it gets a reset instead.
            throw CallErrors.Corrupt;
        }
        finally
        {
            exchange.Result.Clear();
        }

        // The only way in gRPC to end a unary call without writing a response.
        throw new RpcException(Status.DefaultSuccess);
    }

    private static async ValueTask WriteAsync(RangeResult piece, ArrayBufferWriter<byte> output, PipeWriter body, CancellationToken cancellation)
    {
        for (int i = 0; i < piece.Kvs.Length; i++)
        {
            ReadOnlyMemory<byte> record = piece.Kvs[i];
            RangeExchange.WriteRecordHead(output, record.Length);

            // In slices, or each buffer on the way would grow to the size of the largest value.
            for (int at = 0; at < record.Length; at += WriteBytes)
            {
                output.Write(record.Span.Slice(at, Math.Min(WriteBytes, record.Length - at)));
                if (output.WrittenCount >= WriteBytes)
                    await SendAsync(output, body, cancellation);
            }
        }
    }

    private async Task WriteAsync(RangeExchange exchange, Reservation memory, PipeWriter body, CancellationToken cancellation)
    {
        PinnedRecords records = exchange.Result.Pinned!;
        var output = new ArrayBufferWriter<byte>(2 * WriteBytes);
        api.Metrics.Grpc.SentBytes.Add(WriteHead(exchange, output));
        long reserved = memory[MemoryUse.Work];
        var piece = new RangeResult();
        while (true)
        {
            long wanted = Math.Min(api.Admission.ChunkBytes(PinnedRecords.ChunkBytes), records.WholeBytes);
            if (!records.ReadNext(piece, memory.TryHold(MemoryUse.Work, reserved + wanted) ? wanted : WriteBytes))
                break;

            await WriteAsync(piece, output, body, cancellation);
            piece.Clear();
            memory.Set(MemoryUse.Work, reserved);
        }

        exchange.WriteRest(output);
        await SendAsync(output, body, cancellation);
    }

    private int WriteHead(RangeExchange exchange, ArrayBufferWriter<byte> output)
    {
        Span<byte> header = stackalloc byte[ResponseHeader.BytesMax];
        int headerLength = ResponseHeader.Write(header, api.Status, exchange.Result.Revision);
        long length = headerLength + exchange.Result.Pinned!.EncodedBytes + exchange.RestSize();
        if (length > int.MaxValue)
        {
            // Same text as grpc-go; etcd leaves its limit at int32's maximum.
            throw new RpcException(new Status(
                StatusCode.ResourceExhausted, $"grpc: trying to send message larger than max ({length} vs. {int.MaxValue})"));
        }

        Span<byte> frame = output.GetSpan(FrameHeadBytes);
        frame[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(frame[1..], (int)length);
        output.Advance(FrameHeadBytes);
        output.Write(header[..headerLength]);
        return (int)length;
    }

    private static async ValueTask SendAsync(ArrayBufferWriter<byte> output, PipeWriter body, CancellationToken cancellation)
    {
        FlushResult sent = await body.WriteAsync(output.WrittenMemory, cancellation);
        output.ResetWrittenCount();
        if (sent.IsCompleted)
            throw new OperationCanceledException("the client has gone");
    }
}
