using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Wire;
using Etcd.Server.Lease;
using Etcd.Server.Primitives;
using Google.Protobuf;

namespace Etcd.Server.Commands;

/// <summary>The payloads of lease commands that a leader proposes by itself.</summary>
internal static class LeaseCommands
{
    /// <summary>Encodes a LeaseRevokeRequest.</summary>
    /// <param name="lease">The lease.</param>
    public static byte[] Revoke(LeaseId lease) => new LeaseRevokeRequest { ID = lease.Value }.ToByteArray();

    /// <summary>The lease that a revoke names; none if the entry is malformed, which applying it reports.</summary>
    /// <param name="entry">The entry's data.</param>
    public static LeaseId RevokedBy(ReadOnlyMemory<byte> entry)
    {
        try
        {
            return new LeaseId(LeaseRevokeRequest.Parser.ParseKnown(CommandReader.Read(entry).Payload.Span).ID);
        }
        catch (Exception e) when (e is ProtoFormatException or InvalidProtocolBufferException)
        {
            return LeaseId.None;
        }
    }

    /// <summary>Encodes a LeaseCheckpointRequest.</summary>
    /// <param name="records">The leases with their remaining time.</param>
    public static byte[] Checkpoint(IEnumerable<LeaseRecord> records)
    {
        var request = new LeaseCheckpointRequest();
        request.Checkpoints.AddRange(
            records.Select(r => new LeaseCheckpoint { ID = r.Id.Value, RemainingTTL = r.RemainingSeconds }));
        return request.ToByteArray();
    }
}
