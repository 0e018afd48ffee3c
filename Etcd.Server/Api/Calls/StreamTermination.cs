using Etcd.Protocol.Errors;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Grpc.Core;

namespace Etcd.Server.Api.Calls;

/// <summary>Ends streams from the server's side, so that the client learns why.</summary>
internal static class StreamTermination
{
    /// <summary>
    /// If the client requires a leader, a token that is cancelled when the member stalls or has had no leader for too long.
    /// </summary>
    public static CancellationToken LeaderLost(this ServerCallContext context, IMemberStatus status) =>
        context.RequestHeaders.GetValue(CallAdmission.RequireLeader) == "true" ? status.LeaderLost : CancellationToken.None;

    /// <summary>
    /// Sends a response, but stops waiting for a client that does not read when the stream ends. Cancelling the write through gRPC would reset the
    /// stream, and the client would never see the status, which follows what was sent.
    /// </summary>
    /// <param name="responses">The stream.</param>
    /// <param name="response">The response.</param>
    /// <param name="ended">Cancelled when the stream ends; nothing is sent after that.</param>
    /// <exception cref="OperationCanceledException">The stream has ended.</exception>
    public static Task SendAsync<T>(this IServerStreamWriter<T> responses, T response, CancellationToken ended)
    {
        if (ended.IsCancellationRequested)
            return Task.FromCanceled(ended);

        Task sent = responses.WriteAsync(response, CancellationToken.None);
        return sent.IsCompleted ? sent : sent.MayFailLate().WaitAsync(ended);
    }

    /// <summary>Whether a stream has failed because its client has left. A reset may fail the read before it cancels the call.</summary>
    public static bool HasClientLeft(this ServerCallContext context, Exception failure) =>
        context.CancellationToken.IsCancellationRequested || CallErrors.IsConnectionError(failure);

    /// <summary>
    /// Ends a stream whose password was replaced, whose external token is no longer valid, or that began before auth was enabled.
    /// After Unavailable, etcd's client signs in and resumes; after Unauthenticated, it gives up.
    /// </summary>
    public static RpcException SignedOut() => new(new Status(StatusCode.Unavailable, "etcdserver: credentials have changed; sign in again"));

    /// <summary>The error for a cancelled stream.</summary>
    /// <param name="api">The node.</param>
    /// <param name="otherwise">The error if the client disconnected.</param>
    /// <param name="leaderLost">The token from <see cref="LeaderLost"/>.</param>
    public static EtcdError EndReason(this ApiContext api, EtcdError otherwise, CancellationToken leaderLost)
    {
        ArgumentNullException.ThrowIfNull(api);
        return api.Stopping.IsCancellationRequested ? EtcdErrors.Stopped
            : leaderLost.IsCancellationRequested ? api.Status.Outage?.Refusal ?? EtcdErrors.NoLeader
            : otherwise;
    }
}
