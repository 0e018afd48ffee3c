using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Lists the frequent calls that may begin on a <see cref="Trampoline"/>. Their services move to the thread pool for a request that
/// takes longer. All other requests run on the pool from the start.
/// </summary>
internal static class ShortCalls
{
    /// <summary>Whether a request may begin on a trampoline.</summary>
    public static bool Has(HttpRequest request) => request.Path.Value
        is "/etcdserverpb.KV/Range"
        or "/etcdserverpb.KV/Put"
        or "/etcdserverpb.KV/DeleteRange"
        or "/etcdserverpb.KV/Txn"
        or "/oncepb.KV/Put"
        or "/oncepb.KV/DeleteRange"
        or "/oncepb.KV/Txn"
        or "/oncepb.KV/Position"
        or "/etcdserverpb.Lease/LeaseKeepAlive"
        && CallStatus.IsCall(request) && !IsCompressed(request);

    // A few compressed bytes may expand to a long request.
    private static bool IsCompressed(HttpRequest request) => request.Headers.GrpcEncoding is { Count: > 0 } encoding && encoding != "identity";
}
