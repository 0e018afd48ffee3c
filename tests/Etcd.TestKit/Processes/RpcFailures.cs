using Grpc.Core;

namespace Etcd.TestKit.Processes;

/// <summary>Classifies the failures of plain gRPC clients, for tests that poll a member while it starts or stops.</summary>
internal static class RpcFailures
{
    /// <summary>
    /// Whether the member is unavailable. A member that stops, or starts again within its process, closes its connections with GOAWAY and
    /// NO_ERROR. .NET reports a call that loses that race as Internal, although the member has not responded.
    /// </summary>
    public static bool IsUnavailable(this RpcException e) =>
        e.StatusCode == StatusCode.Unavailable || e.Status.DebugException?.InnerException is HttpProtocolException { ErrorCode: 0 };
}
