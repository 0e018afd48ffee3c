using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Lease;
using Etcd.Server.Primitives;
using Google.Protobuf;
using LeaseStatus = Etcd.Server.Lease.LeaseStatus;

namespace Etcd.Server.Apply;

/// <summary>
/// Applies the log's lease commands: from the encoded command to the outcome. Apply thread only. A malformed payload
/// throws, because the log is then corrupt.
/// </summary>
/// <param name="leases">The leases.</param>
/// <param name="deleter">Deletes the keys of a revoked lease.</param>
/// <param name="currentRevision">Returns the store's revision, including changes of the current command.</param>
internal sealed class LeaseApplier(LeaseManager leases, ILeasedKeyDeleter deleter, Func<long> currentRevision)
{
    /// <summary>Applies a LeaseGrantRequest; the outcome contains the granted lease.</summary>
    /// <param name="payload">The request.</param>
    /// <param name="second">The entry's timestamp, in Unix time; zero if it has none.</param>
    public ApplyOutcome Grant(ReadOnlyMemory<byte> payload, long second = 0)
    {
        LeaseGrantRequest request = LeaseGrantRequest.Parser.ParseKnown(payload.Span);
        LeaseGrant grant = leases.Grant(new LeaseId(request.ID), request.TTL, second);
        return grant.Status == LeaseStatus.Ok
            ? new ApplyOutcome(currentRevision(), new LeaseGrantResponse { ID = request.ID, TTL = grant.TtlSeconds }.ToByteArray())
            : Refused(grant.Status);
    }

    /// <summary>Applies a LeaseRevokeRequest: removes the lease and deletes its keys, at one revision.</summary>
    public ApplyOutcome Revoke(ReadOnlyMemory<byte> payload)
    {
        LeaseRevokeRequest request = LeaseRevokeRequest.Parser.ParseKnown(payload.Span);
        LeaseStatus status = leases.Revoke(new LeaseId(request.ID), deleter);
        return status == LeaseStatus.Ok ? new ApplyOutcome(currentRevision()) : Refused(status);
    }

    /// <summary>Applies a LeaseCheckpointRequest. Ignores leases that no longer exist.</summary>
    /// <param name="payload">The request.</param>
    /// <param name="second">As for a grant.</param>
    public ApplyOutcome Checkpoint(ReadOnlyMemory<byte> payload, long second = 0)
    {
        foreach (LeaseCheckpoint checkpoint in LeaseCheckpointRequest.Parser.ParseKnown(payload.Span).Checkpoints)
            leases.Checkpoint(new LeaseId(checkpoint.ID), checkpoint.RemainingTTL, second);

        return new ApplyOutcome(currentRevision());
    }

    private ApplyOutcome Refused(LeaseStatus status)
    {
        EtcdError error = status switch
        {
            LeaseStatus.NotFound => EtcdErrors.LeaseNotFound,
            LeaseStatus.Exists => EtcdErrors.LeaseExists,
            LeaseStatus.TtlTooLarge => EtcdErrors.LeaseTtlTooLarge,
            _ => throw new InvariantException($"a lease command cannot end as {status}"),
        };
        return new ApplyOutcome(error, currentRevision());
    }
}
