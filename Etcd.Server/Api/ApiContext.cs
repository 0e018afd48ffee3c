using Etcd.Server.Api.Audit;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Api.Calls;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Node;
using Etcd.Server.Primitives;

namespace Etcd.Server.Api;

/// <summary>What the services depend on: the node's facade and the limits that flags set. Immutable.</summary>
/// <param name="Status">The member.</param>
/// <param name="Proposals">Writes.</param>
/// <param name="Reads">Reads.</param>
/// <param name="Local">This member's watches and leases.</param>
/// <param name="Changes">Membership changes.</param>
/// <param name="Alarms">Alarms and the quota.</param>
/// <param name="LeaseTime">Lease times, on whichever member keeps them.</param>
/// <param name="Ids">Generates ids for leases whose client chose none.</param>
/// <param name="Options">Limits.</param>
/// <param name="Stopping">Cancelled when the member begins to stop; ends all streams.</param>
internal sealed record ApiContext(
    IMemberStatus Status,
    IProposals Proposals,
    IReads Reads,
    IWatchesAndLeases Local,
    IMemberChanges Changes,
    IAlarms Alarms,
    ILeaseTime LeaseTime,
    RequestIds Ids,
    ApiOptions Options,
    CancellationToken Stopping)
{
    public required IDowngrades Downgrades { get; init; }

    public required IRestores Restores { get; init; }

    /// <summary>Returns the name of the member's lineage in its archive, once it is known; null without an archive.</summary>
    public Func<string?>? ArchiveLineage { get; init; }

    public required MemberMetrics Metrics { get; init; }

    /// <summary>Limits the memory for responses.</summary>
    public ResponseBudget Answers { get; } = new(Options.AnswerBytesMax);

    /// <summary>The memory for messages of gRPC streams, except watches.</summary>
    public MessageBudget Messages { get; } = new(Options.AnswerBytesMax, TimeProvider.System);

    /// <summary>The memory for JSON responses. It is separate, or a call would compete with its own inner call.</summary>
    public MessageBudget Texts { get; } = new(Options.AnswerBytesMax, TimeProvider.System);

    /// <summary>Limits the memory for long requests.</summary>
    public RequestBudget Requests { get; } = new(Options.RequestsBytesMax);

    /// <summary>The member's clock, by which writes are timed.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Identifies callers and checks their permissions.</summary>
    public required CallerAuth Auth { get; init; }

    /// <summary>Null without --audit-log.</summary>
    public AuditLog? Audit { get; init; }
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

    /// <summary>Approximate memory limit for responses in transit; see <see cref="ResponseBudget"/>.</summary>
    public long AnswerBytesMax { get; init; } = MemoryBudget.ResponseBytes;

    /// <summary>Memory limit for long requests while memory is scarce; see <see cref="RequestBudget"/>.</summary>
    public long RequestsBytesMax { get; init; } = MemoryBudget.RequestBytes;

    /// <summary>How long a client may stall while a response is sent in pieces; see <see cref="StallLimit"/>.</summary>
    public TimeSpan ClientStall { get; init; } = TimeSpan.FromMilliseconds(Limits.ClientStallMilliseconds);
}
