using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Primitives;
using Grpc.Core;

namespace Etcd.Server.Api.Cluster;

/// <summary>etcdserverpb.Cluster: lists and changes the members.</summary>
internal sealed class ClusterService(ApiContext api) : Protocol.Etcdserverpb.Cluster.ClusterBase
{
    /// <inheritdoc/>
    public override async Task<MemberAddResponse> MemberAdd(MemberAddRequest request, ServerCallContext context)
    {
        // Before the permission check, as in etcd.
        api.Changes.CheckUrls(request.PeerURLs);
        await api.Auth.RequireCurrentAdminAsync(context);
        (Membership.Member added, IReadOnlyList<Membership.Member> members) = await api.Changes.AddAsync(
            request.PeerURLs, request.IsLearner, context.CancellationToken);
        var response = new MemberAddResponse { Header = Header(), Member = Message(added, context) };
        response.Members.AddRange(members.Select(member => Message(member, context)));
        return response;
    }

    /// <inheritdoc/>
    public override async Task<MemberRemoveResponse> MemberRemove(MemberRemoveRequest request, ServerCallContext context)
    {
        await api.Auth.RequireCurrentAdminAsync(context);
        IReadOnlyList<Membership.Member> members = await api.Changes.RemoveAsync(
            new MemberId(request.ID), context.CancellationToken);
        var response = new MemberRemoveResponse { Header = Header() };
        response.Members.AddRange(members.Select(member => Message(member, context)));
        return response;
    }

    /// <inheritdoc/>
    public override async Task<MemberUpdateResponse> MemberUpdate(MemberUpdateRequest request, ServerCallContext context)
    {
        await api.Auth.RequireCurrentAdminAsync(context);
        IReadOnlyList<Membership.Member> members = await api.Changes.UpdateAsync(
            new MemberId(request.ID), request.PeerURLs, context.CancellationToken);
        var response = new MemberUpdateResponse { Header = Header() };
        response.Members.AddRange(members.Select(member => Message(member, context)));
        return response;
    }

    /// <inheritdoc/>
    public override async Task<MemberPromoteResponse> MemberPromote(MemberPromoteRequest request, ServerCallContext context)
    {
        await api.Auth.RequireCurrentAdminAsync(context);
        string? token = context.RequestHeaders.GetValue("token") ?? context.RequestHeaders.GetValue("authorization");
        IReadOnlyList<Membership.Member> members = await api.Changes.PromoteAsync(
            new MemberId(request.ID), token, context.CancellationToken);
        var response = new MemberPromoteResponse { Header = Header() };
        response.Members.AddRange(members.Select(member => Message(member, context)));
        return response;
    }

    /// <inheritdoc/>
    public override async Task<MemberListResponse> MemberList(MemberListRequest request, ServerCallContext context)
    {
        if (request.Linearizable)
            await api.Reads.LinearizeAsync(context.CancellationToken);

        await api.Auth.RequireUserAsync(context);
        var response = new MemberListResponse { Header = Header() };
        response.Members.AddRange(api.Status.Members.Select(member => Message(member, context)));
        return response;
    }

    private Protocol.Etcdserverpb.Member Message(Membership.Member member, ServerCallContext context)
    {
        var message = new Protocol.Etcdserverpb.Member { ID = member.Id.Value, Name = member.Name, IsLearner = member.IsLearner };
        message.PeerURLs.AddRange(member.PeerUrls);
        // Members that serve both protocols advertise the plaintext one, where a caller who chose TLS must not send its token.
        message.ClientURLs.AddRange(api.Options.HasTlsAtPlaintextUrls && context.GetHttpContext().Request.IsHttps
            ? member.ClientUrls.Select(static url => url.Replace("http://", "https://", StringComparison.OrdinalIgnoreCase)).Distinct()
            : member.ClientUrls);
        return message;
    }

    private Protocol.Etcdserverpb.ResponseHeader Header() => ResponseHeader.Message(api.Status, revision: 0);
}
