using System.Runtime.CompilerServices;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Audit;
using Etcd.Server.Api.Calls;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Permissions;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Watch;
using Grpc.Core;

namespace Etcd.Server.Api.Watch;

/// <summary>
/// Checks permissions for one Watch call. It checks each new watch; the hub ends watches whose user loses access later.
/// </summary>
internal sealed class WatchPermission(ApiContext api, ServerCallContext call) : IWatchAccess
{
    // An empty key stands for the smallest one.
    private static readonly byte[] SmallestKey = [0];

    private readonly TaskCompletionSource _signedOut = TaskSource.New();

    // Boxed, because the hub reads it while the call's reader replaces it.
    private volatile StrongBox<AuthInfo> _user = new(api.Auth.StreamUser(AuthInfo.Anonymous, call));

    // The hub may report after the call has ended, when its context serves another one.
    private readonly string _address = api.Audit is null ? "" : AuditLogger.AddressOf(call.GetHttpContext().Connection);

    /// <inheritdoc/>
    public AuthInfo User => _user.Value;

    /// <summary>Fails when the client must sign in again.</summary>
    public Task SignedOut => _signedOut.Task;

    /// <inheritdoc/>
    public void OnDenied() => api.Audit?.WatchEnded(User, _address, EtcdErrors.PermissionDenied.Text);

    /// <inheritdoc/>
    public void OnSignedOut()
    {
        RpcException reason = StreamTermination.SignedOut();
        api.Audit?.WatchEnded(User, _address, reason.Status.Detail);
        _signedOut.TryFail(reason);
    }

    /// <summary>The error if the request must be refused; null if it is allowed or creates no watch.</summary>
    public async ValueTask<EtcdError?> RefuseAsync(WatchRequest request, CancellationToken ended)
    {
        // The hub refuses a negative revision; in etcd's order that check comes first.
        if (request.RequestUnionCase != WatchRequest.RequestUnionOneofCase.CreateRequest || request.CreateRequest.StartRevision < 0)
            return null;

        try
        {
            ValueTask<AuthInfo> identified = api.Auth.IdentifyOrAnonymousAsync(call);
            // A new token may wait for a leader, which must not delay the end of the stream.
            AuthInfo who = identified.IsCompleted ? await identified : await identified.AsTask().MayFailLate().WaitAsync(ended);
            bool isGuarded = User.External is not null;
            _user = new(api.Auth.StreamUser(who, call));
            if (who.External is { } identity && !isGuarded)
            {
                // A call that arrives before its token is verified counts for its address, which has none of the user's limits.
                api.Admission.Assign(call.Memory(), api.Admission.CallerOf(who.Username, isUser: true));
                _ = api.Auth.Issuers!.GuardAsync(identity, OnSignedOut, ended);
            }

            WatchCreateRequest create = request.CreateRequest;
            return api.Auth.Current.CheckKeys(who, KeyAccess.Read, create.Key.IsEmpty ? SmallestKey : create.Key.Span, create.RangeEnd.Span);
        }
        catch (EtcdErrorException e) when (!Outage.IsRefusal(e.Error) && e.Error != EtcdErrors.IssuerUnavailable)
        {
            // An outage ends the stream instead, so that the client resumes on another member.
            return e.Error;
        }
    }
}
