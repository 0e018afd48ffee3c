using System.Diagnostics;
using System.Security.Cryptography;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Api.Calls;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Server.Api.Maintenance;

/// <summary>
/// Maintenance.Snapshot: the state of this member as a bbolt database, in responses of 32 KiB that include the remaining bytes, and a
/// final one with the SHA-256 of everything. The state is pinned for the duration of the call. Writers continue meanwhile; a slow client
/// keeps overwritten data alive, but blocks no thread. A client that stalls is disconnected.
/// </summary>
internal sealed class SnapshotStreamer(ApiContext api)
{
    // Same as etcd; tools only rely on responses being small.
    private const int ResponseBytes = 32 * 1024;

    public async Task StreamAsync(IServerStreamWriter<SnapshotResponse> responses, ServerCallContext call)
    {
        CancellationToken cancellation = call.CancellationToken;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, api.Stopping);
        using StateExport state = (await api.Reads.ExportAsync()).WithLeaseTtlsReset();
        // The state may be newer than the first check.
        await api.Auth.RequireAdminAsync(call);
        try
        {
            long began = Stopwatch.GetTimestamp();
            await SendAsync(state, responses, either.Token);
            api.Metrics.Snapshots.Observe(Stopwatch.GetElapsedTime(began));
        }
        catch (OperationCanceledException) when (api.Stopping.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            throw EtcdErrors.Stopped.ToException();
        }
    }

    private static async Task SendAsync(
        StateExport state, IServerStreamWriter<SnapshotResponse> responses, CancellationToken cancellation)
    {
        string version = state.StorageVersion ?? "";
        // Computing the length visits every record: keep it off the threads that serve connections.
        long remaining = await FullScanLimiter.RunAsync(() => LongRunningWork.RunAsync(() => state.Length, cancellation), cancellation);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (ReadOnlyMemory<byte> piece in state.Chunks())
        {
            hash.AppendData(piece.Span);
            for (int at = 0; at < piece.Length; at += ResponseBytes)
            {
                ReadOnlyMemory<byte> part = piece.Slice(at, Math.Min(ResponseBytes, piece.Length - at));
                remaining -= part.Length;
                // The write completes only after the bytes are copied, so the buffer can be reused.
                var response = new SnapshotResponse
                {
                    RemainingBytes = (ulong)remaining,
                    Blob = UnsafeByteOperations.UnsafeWrap(part),
                    Version = version,
                };
                await responses.SendAsync(response, cancellation);
            }
        }

        var end = new SnapshotResponse { Blob = UnsafeByteOperations.UnsafeWrap(hash.GetHashAndReset()), Version = version };
        await responses.SendAsync(end, cancellation);
    }
}
