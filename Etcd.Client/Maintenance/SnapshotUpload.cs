using System.Runtime.ExceptionServices;
using Etcd.Protocol.Restorepb;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// Sends a snapshot to a member. If the connection is lost, the upload fails, because the member may still be processing it. If
/// the request was refused or never arrived, the upload restarts, provided that the stream can be rewound.
/// </summary>
internal sealed class SnapshotUpload(Stream snapshot, DateTime deadline) : CallState<PrepareResponse?>("prepare_restore", repeatable: false, deadline)
{
    private const int PieceBytes = 128 * 1024;

    private readonly long _start = snapshot.CanSeek ? snapshot.Position : 0;
    private readonly byte[] _piece = new byte[PieceBytes];
    private int _pieceBytes;
    private int _chunksRead;

    /// <summary>
    /// The exception from reading the snapshot stream, if any. There is no response in that case, and the member is not at fault.
    /// </summary>
    public ExceptionDispatchInfo? ReadFailure { get; private set; }

    /// <inheritdoc/>
    public override async ValueTask<PrepareResponse?> SendAsync(Endpoint endpoint, CallOptions options)
    {
        if (!await TryReadAsync(BeginAsync, options.CancellationToken).ConfigureAwait(false))
            return null;

        using AsyncClientStreamingCall<PrepareRequest, PrepareResponse> call =
            endpoint.Streams.AsyncClientStreamingCall(RpcMethods.PrepareRestore, null, options);
        var request = new PrepareRequest { TotalBytes = snapshot.CanSeek ? (ulong)Math.Max(0, snapshot.Length - _start) : 0 };
        while (_pieceBytes > 0)
        {
            request.Blob = UnsafeByteOperations.UnsafeWrap(_piece.AsMemory(0, _pieceBytes));
            // If the member does not accept the chunk, its response explains why. A write that races with that response may never complete.
            Task<bool> write = call.RequestStream.TryWriteAsync(request, options.CancellationToken);
            if (await Task.WhenAny(write, call.ResponseAsync).ConfigureAwait(false) != write || !await write.ConfigureAwait(false))
                return await call.ResponseAsync.ConfigureAwait(false);
            if (!await TryReadAsync(ReadAsync, options.CancellationToken).ConfigureAwait(false))
                return null;

            request = new PrepareRequest();
        }

        await call.RequestStream.TryCompleteAsync().ConfigureAwait(false);
        return await call.ResponseAsync.ConfigureAwait(false);
    }

    private async ValueTask<bool> TryReadAsync(Func<CancellationToken, ValueTask> read, CancellationToken cancellation)
    {
        try
        {
            await read(cancellation).ConfigureAwait(false);
            return true;
        }
        catch (Exception e)
        {
            ReadFailure = ExceptionDispatchInfo.Capture(e);
            return false;
        }
    }

    private ValueTask BeginAsync(CancellationToken cancellation)
    {
        // The first chunk is still in the buffer.
        if (_chunksRead == 1)
            return ValueTask.CompletedTask;
        if (_chunksRead > 1)
        {
            if (!snapshot.CanSeek)
                throw LastFailure!;
            snapshot.Position = _start;
            _chunksRead = 0;
        }

        return ReadAsync(cancellation);
    }

    private async ValueTask ReadAsync(CancellationToken cancellation)
    {
        _pieceBytes = await snapshot.ReadAtLeastAsync(_piece, PieceBytes, throwOnEndOfStream: false, cancellation).ConfigureAwait(false);
        _chunksRead++;
    }
}
