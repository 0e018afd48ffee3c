using Etcd.Server.Admission;
using Etcd.Server.Admission.Estimates;
using Etcd.Server.Api.Audit;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Api.Provisioning;
using Etcd.Server.Lease;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Etcd.Server.Watch;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Api;

/// <summary>The dependencies of the API services: the node's interfaces and the limits that flags set. Immutable.</summary>
/// <param name="Status">The member's status.</param>
/// <param name="Proposals">Proposes writes.</param>
/// <param name="Reads">Serves reads.</param>
/// <param name="Watches">This member's watches.</param>
/// <param name="Leases">For reads and renewals only; grants and revokes must be proposed.</param>
/// <param name="Changes">Membership changes.</param>
/// <param name="Alarms">Alarms and the quota.</param>
/// <param name="LeaseRenewals">Lease TTLs, on whichever member tracks them.</param>
/// <param name="Ids">Generates a lease id if the client did not choose one.</param>
/// <param name="Options">Limits.</param>
/// <param name="Stopping">Cancelled when the member begins to stop; ends all streams.</param>
internal sealed record ApiContext(
    IMemberStatus Status,
    IProposals Proposals,
    IReads Reads,
    WatchHub Watches,
    LeaseManager Leases,
    IMemberChanges Changes,
    IAlarms Alarms,
    ILeaseRenewals LeaseRenewals,
    RequestIds Ids,
    ApiOptions Options,
    CancellationToken Stopping)
{
    public required IDowngrades Downgrades { get; init; }

    public required ILiveRestores LiveRestores { get; init; }

    /// <summary>Returns the name of the member's lineage in its archive, once it is known; null without an archive.</summary>
    public Func<string?>? ArchiveLineage { get; init; }

    public required MemberMetrics Metrics { get; init; }

    public required ILogger Logger { get; init; }

    public required AdmissionControl Admission { get; init; }

    public required SpaceReserve Reserve { get; init; }

    public required MetadataSize Metadata { get; init; }

    /// <summary>The member's clock, by which writes are timed.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Identifies callers and checks their permissions.</summary>
    public required CallerAuth Auth { get; init; }

    /// <summary>Null without --managed-users.</summary>
    public ManagedUsers? ManagedUsers { get; init; }

    /// <summary>Null without --audit-log.</summary>
    public AuditLogger? Audit { get; init; }
}

/// <summary>Limits of the API that flags set.</summary>
internal sealed record ApiOptions
{
    /// <summary>Most operations in a transaction (--max-txn-ops).</summary>
    public required int MaxTxnOps { get; init; }

    /// <summary>Largest request in bytes (--max-request-bytes).</summary>
    public required int MaxRequestBytes { get; init; }

    /// <summary>Largest gRPC message from a client in bytes: a request plus overhead.</summary>
    public int MessageBytesMax => MaxRequestBytes + Limits.GrpcOverheadBytes;

    /// <summary>Time limit for the read of a health check.</summary>
    public required TimeSpan RequestTimeout { get; init; }

    /// <summary>Whether a client port accepts TCP connections without TLS.</summary>
    public bool AllowsPlaintext { get; init; }

    /// <summary>Whether the members' plaintext client URLs accept TLS too.</summary>
    public bool HasTlsAtPlaintextUrls { get; init; }

    /// <summary>Whether other machines can use a peer port without a certificate.</summary>
    public bool IsPeerPortOpen { get; init; }
}
