using Etcd.Protocol.Errors;
using Etcd.Server.Node;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Decides which gRPC calls are admitted: a learner serves few methods, and a member without a leader refuses calls with metadata
/// <c>hasleader: true</c> at once. etcd does this in interceptors; here it happens before the request is read.
/// </summary>
internal static class CallAdmission
{
    /// <summary>The metadata key by which a client requires a member with a leader.</summary>
    public const string RequireLeader = "hasleader";

    // The service itself checks that the read is serializable, as learners serve no others.
    private const string Range = "/etcdserverpb.KV/Range";

    private const string Watch = "/etcdserverpb.Watch/Watch";

    /// <summary>The error for a refused call; null if it is admitted.</summary>
    public static Status? Refuse(HttpContext http, IMemberStatus status)
    {
        if (http.Request.Headers.GrpcTimeout is [{ } timeout, ..] && CallTimeout.Refuse(timeout) is { } refusal)
            return refusal;

        if (status.IsLearner && !IsForLearners(http.Request.Path.Value))
            return EtcdErrors.NotSupportedForLearner.ToStatus();

        // A watch would silently fall behind. The node refuses the other calls that it cannot serve.
        if (status.Outage is { IsStall: true } stall && http.Request.Path.Value == Watch)
            return stall.Refusal.ToStatus();

        return IsLeaderRequired(http.Request.Headers[RequireLeader]) && status.Leader.IsNone ? EtcdErrors.NoLeader.ToStatus() : null;
    }

    /// <summary>Whether the metadata require a leader.</summary>
    /// <param name="values">The values of <see cref="RequireLeader"/>.</param>
    public static bool IsLeaderRequired(StringValues values) => values.Count > 0 && values[0] == "true";

    private static bool IsForLearners(string? path) =>
        path is Range or "/etcdserverpb.Maintenance/Status" or "/etcdserverpb.Maintenance/Snapshot" or "/usagepb.Usage/Callers";
}
