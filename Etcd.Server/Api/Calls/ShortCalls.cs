using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// The calls that may begin on a <see cref="Trampoline"/>: the frequent ones, whose services leave it for requests that take longer. All other requests
/// run on the pool.
/// </summary>
internal static class ShortCalls
{
    /// <summary>Whether a request is one of them.</summary>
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
        && CallAnswer.IsCall(request) && !IsCompressed(request);

    // A few bytes may become a long request.
    private static bool IsCompressed(HttpRequest request) => request.Headers.GrpcEncoding is { Count: > 0 } encoding && encoding != "identity";
}
