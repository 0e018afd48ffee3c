using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Permissions;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Grpc.Core;

namespace Etcd.Server.Api.Watch;

/// <summary>
/// Checks that the user may read all watched keys when the watch is created. As in etcd, a running watch continues after the user
/// loses the permission, until the call ends.
/// </summary>
internal static class WatchPermission
{
    // An empty key stands for the smallest one.
    private static readonly byte[] SmallestKey = [0];

    /// <summary>The error if the request must be refused; null if it is allowed or creates no watch.</summary>
    public static async ValueTask<EtcdError?> RefuseAsync(CallerAuth auth, WatchRequest request, ServerCallContext call, CancellationToken ended)
    {
        // The hub refuses a negative revision; in etcd's order that check comes first.
        if (request.RequestUnionCase != WatchRequest.RequestUnionOneofCase.CreateRequest || request.CreateRequest.StartRevision < 0)
            return null;

        try
        {
            ValueTask<AuthInfo> identified = auth.IdentifyOrAnonymousAsync(call);
            // A new token may wait for a leader, which must not delay the end of the stream.
            AuthInfo who = identified.IsCompleted ? await identified : await identified.AsTask().MayFailLate().WaitAsync(ended);
            WatchCreateRequest create = request.CreateRequest;
            return auth.Current.CheckKeys(who, KeyAccess.Read, create.Key.IsEmpty ? SmallestKey : create.Key.Span, create.RangeEnd.Span);
        }
        catch (EtcdErrorException e) when (!Outage.IsRefusal(e.Error))
        {
            // An outage ends the stream instead, so that the client resumes on another member.
            return e.Error;
        }
    }
}
