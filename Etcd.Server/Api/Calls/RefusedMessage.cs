using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Explains why gRPC refused a message, in grpc-go's words, which clients and users know. The gRPC package names neither the message's length
/// nor the limit. It leaves a message refused by its prefix in the request body, where the prefix can be read again.
/// </summary>
internal static class RefusedMessage
{
    private const int HeadBytes = 5;
    private const int Compressed = 1;

    /// <summary>Corrects the status of an ended call if a message was refused.</summary>
    /// <param name="http">The request.</param>
    /// <param name="ending">The headers or trailers with the status.</param>
    /// <param name="bytesMax">The length limit of a message.</param>
    public static void Explain(HttpContext http, IHeaderDictionary ending, int bytesMax)
    {
        if (!ending.IsReadOnly && Head(http.Request.BodyReader) is var (flag, length) && Find(flag, length, bytesMax) is { } status)
            CallStatus.Write(ending, status);
    }

    private static Status? Find(byte flag, uint length, int bytesMax) => flag > Compressed
        ? new Status(StatusCode.Internal, $"grpc: received unexpected payload format {flag}")
        : length > bytesMax ? new Status(StatusCode.ResourceExhausted, $"grpc: received message larger than max ({length} vs. {bytesMax})")
        : null;

    private static (byte Flag, uint Length)? Head(PipeReader body)
    {
        try
        {
            // gRPC has examined everything; without this, the pipe would return nothing until more data arrives.
            body.CancelPendingRead();
            if (!body.TryRead(out ReadResult left))
                return null;

            Span<byte> head = stackalloc byte[HeadBytes];
            bool isThere = left.Buffer.Length >= HeadBytes;
            if (isThere)
                left.Buffer.Slice(0, HeadBytes).CopyTo(head);

            // All of it was examined before. Otherwise Kestrel would take back what it has let the client send, and end the connection.
            body.AdvanceTo(left.Buffer.Start, left.Buffer.End);
            return isThere ? (head[0], BinaryPrimitives.ReadUInt32BigEndian(head[1..])) : null;
        }
        catch (Exception e) when (e is InvalidOperationException or IOException or OperationCanceledException)
        {
            // The client is gone, or a read is still pending: the call ended for another reason.
            return null;
        }
    }
}
