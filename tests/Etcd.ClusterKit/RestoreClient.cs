using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Restorepb;
using Etcd.TestKit.Processes.Clusters;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.ClusterKit;

/// <summary>Saves snapshots of members, and gives them to running clusters, as an operator does.</summary>
internal static class RestoreClient
{
    private const int PieceBytes = 64 * 1024;

    public static async Task<byte[]> SaveAsync(ClusterMember member, CancellationToken cancellation)
    {
        var saved = new MemoryStream();
        using AsyncServerStreamingCall<SnapshotResponse> call =
            new Maintenance.MaintenanceClient(member.Channel).Snapshot(new SnapshotRequest(), cancellationToken: cancellation);
        await foreach (SnapshotResponse piece in call.ResponseStream.ReadAllAsync(cancellation))
            piece.Blob.WriteTo(saved);

        return saved.ToArray();
    }

    public static async Task<PrepareResponse> PrepareAsync(ClusterMember member, ReadOnlyMemory<byte> snapshot, CancellationToken cancellation)
    {
        using AsyncClientStreamingCall<PrepareRequest, PrepareResponse> call = new Restore.RestoreClient(member.Channel).Prepare(cancellationToken: cancellation);
        try
        {
            for (int at = 0; at < snapshot.Length; at += PieceBytes)
            {
                await call.RequestStream.WriteAsync(
                    new PrepareRequest
                    {
                        Blob = UnsafeByteOperations.UnsafeWrap(snapshot.Slice(at, Math.Min(PieceBytes, snapshot.Length - at))),
                        TotalBytes = at == 0 ? (ulong)snapshot.Length : 0,
                    },
                    cancellation);
            }

            await call.RequestStream.CompleteAsync();
        }
        catch (RpcException)
        {
            // The answer says why the member wants no more.
        }

        return await call;
    }

    public static async Task<SwitchResponse> SwitchAsync(ClusterMember member, ulong id, CancellationToken cancellation) =>
        await new Restore.RestoreClient(member.Channel).SwitchAsync(new SwitchRequest { Id = id }, cancellationToken: cancellation);
}
