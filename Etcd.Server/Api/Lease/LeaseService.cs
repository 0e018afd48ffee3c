using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Api.Proposals;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Permissions;
using Etcd.Server.Commands;
using Etcd.Server.Lease;
using Etcd.Server.Primitives;
using Google.Protobuf;
using Grpc.Core;
using LeaseStatusMessage = Etcd.Protocol.Etcdserverpb.LeaseStatus;

namespace Etcd.Server.Api.Lease;

/// <summary>etcdserverpb.Lease: grants and revokes go through the log; renewals and TTL queries go to the leader.</summary>
internal sealed class LeaseService(ApiContext api) : Protocol.Etcdserverpb.Lease.LeaseBase
{
    // The memory per listed lease: in the sorted list, as a message, and encoded.
    private const int ListedLeaseBytes = 100;

    /// <inheritdoc/>
    public override async Task<LeaseGrantResponse> LeaseGrant(LeaseGrantRequest request, ServerCallContext context)
    {
        if (!api.Reserve.IsOn && !api.Alarms.HasRoomForLease)
            await api.Alarms.RefuseAsync();

        if (request.ID == 0)
        {
            // Choose the id before proposing: all members must apply the same one.
            request.ID = api.Ids.NextLease().Value;
        }

        await api.Auth.RequireUserAsync(context);
        ApplyOutcome outcome = await api.GrantAsync(new LeaseId(request.ID), request.ToByteArray(), context);
        LeaseGrantResponse response = LeaseGrantResponse.Parser.ParseFrom(outcome.Body.Span);
        response.Header = ResponseHeader.Message(api.Status, outcome.Revision);
        return response;
    }

    /// <inheritdoc/>
    public override async Task<LeaseRevokeResponse> LeaseRevoke(LeaseRevokeRequest request, ServerCallContext context)
    {
        await api.Auth.RequireUserAsync(context);
        ApplyOutcome outcome = await api.ProposeAsync(
            RaftCommand.Create(RaftCommandKind.LeaseRevoke, request.ToByteArray(), api.Auth.UserNameBytes), context);
        return new LeaseRevokeResponse { Header = ResponseHeader.Message(api.Status, outcome.Revision) };
    }

    /// <inheritdoc/>
    public override Task LeaseKeepAlive(
        IAsyncStreamReader<LeaseKeepAliveRequest> requestStream,
        IServerStreamWriter<LeaseKeepAliveResponse> responseStream,
        ServerCallContext context) => new KeepAliveStream(api, requestStream, responseStream, context).RunAsync();

    /// <inheritdoc/>
    public override async Task<LeaseTimeToLiveResponse> LeaseTimeToLive(LeaseTimeToLiveRequest request, ServerCallContext context)
    {
        AuthSnapshot rights = api.Auth.Current;
        if (rights.IsEnabled)
            await CheckReadAsync(request.Keys ? [new LeaseId(request.ID)] : [], context);

        if (request.Keys)
            context.Memory().Hold(MemoryUse.Work, api.Leases.BytesToListKeys(new LeaseId(request.ID)));

        LeaseTimeToLive found = await api.LeaseRenewals.TimeToLiveAsync(
            new LeaseId(request.ID), request.Keys, context.CancellationToken);
        if (request.Keys && api.Auth.IsEnabled)
        {
            // The leader may know keys that this member did not know at the first check.
            AuthInfo who = await api.Auth.IdentifyOrAnonymousAsync(context);
            Throw(api.Auth.Current.CheckEach(who, KeyAccess.Read, found.Keys));
            Recheck(rights);
        }

        var response = new LeaseTimeToLiveResponse
        {
            Header = ResponseHeader.Message(api.Status, api.Status.Revision),
            ID = request.ID,
            TTL = found.RemainingSeconds,
            GrantedTTL = found.GrantedSeconds,
        };
        response.Keys.AddRange(found.Keys.Select(UnsafeByteOperations.UnsafeWrap));
        return response;
    }

    /// <inheritdoc/>
    public override async Task<LeaseLeasesResponse> LeaseLeases(LeaseLeasesRequest request, ServerCallContext context)
    {
        await api.Reads.LinearizeAsync(context.CancellationToken);
        context.Memory().RecordReadSize((long)api.Leases.Count * ListedLeaseBytes);
        context.Memory().Hold(MemoryUse.Work, (long)api.Leases.Count * ListedLeaseBytes);
        IReadOnlyList<LeaseId> leases = api.Leases.List();
        AuthSnapshot rights = api.Auth.Current;
        if (rights.IsEnabled)
        {
            await CheckReadAsync(leases, context);
            Recheck(rights);
        }

        var response = new LeaseLeasesResponse { Header = ResponseHeader.Message(api.Status, api.Status.Revision) };
        response.Leases.AddRange(leases.Select(id => new LeaseStatusMessage { ID = id.Value }));
        return response;
    }

    /// <summary>Refuses anonymous callers, and users who may not read all keys of the leases.</summary>
    private async ValueTask CheckReadAsync(IReadOnlyList<LeaseId> leases, ServerCallContext context)
    {
        // A lease may have any number of keys.
        await Trampoline.LeaveAsync();
        AuthInfo? who = await api.Auth.IdentifyAsync(context);
        AuthSnapshot rights = api.Auth.Current;
        if (!rights.IsEnabled)
            return;

        Throw(who is null ? EtcdErrors.UserEmpty : null);
        foreach (LeaseId lease in leases)
            Throw(new RequestPermissions(rights, who!.Value, api.Leases).LeaseKeys(lease, KeyAccess.Read));
    }

    private void Recheck(AuthSnapshot rights) => Throw(api.Auth.Recheck(rights, AuthInfo.Anonymous));

    private static void Throw(EtcdError? refusal)
    {
        if (refusal is not null)
            throw refusal.ToException();
    }
}
