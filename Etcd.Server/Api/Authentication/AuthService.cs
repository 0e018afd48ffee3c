using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Proposals;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Api.Authentication;

/// <summary>
/// etcdserverpb.Auth. Even queries of users and roles go through the log. Passwords never do: they are compared or hashed first.
/// </summary>
internal sealed class AuthService(ApiContext api, PasswordHasher passwords, SignIns signIns, ILogger<AuthService> log)
    : Protocol.Etcdserverpb.Auth.AuthBase
{
    /// <summary>Signs a user in: checks the password and returns a token.</summary>
    public override async Task<AuthenticateResponse> Authenticate(AuthenticateRequest request, ServerCallContext context)
    {
        // If the data directory is gone, root must still be able to sign in and save the last copy of the data, so this bypasses the log.
        // That is safe for a sole voter, which knows the current passwords. Learners do not serve this method.
        if (api.Status.Outage == Outage.DataDirectory && api.Status.Members.Count(static m => !m.IsLearner) == 1
            && !api.Auth.IsExternal(request.Password))
        {
            (ulong revision, string prefix) = await signIns.CheckAsync(request, context);
            string token = api.Auth.TokenProvider.Assign(request.Name, prefix, api.Status.Applied) ?? api.Auth.TokenProvider.Sign(request.Name, revision);
            return revision == api.Auth.Current.Revision
                ? new() { Header = ResponseHeader.Message(api.Status, api.Status.Revision), Token = token }
                : throw EtcdErrors.AuthOldRevision.ToException();
        }

        // Without this read, a password that was changed on another member might still work here.
        await api.Reads.LinearizeAsync(context.CancellationToken);
        if (api.Auth.IsEnabled && api.Auth.IsExternal(request.Password))
        {
            // The external token is not exchanged for a token of this cluster, which would outlive it.
            string token = await api.Auth.CheckAsPasswordAsync(request.Name, request.Password, context);
            return new() { Header = ResponseHeader.Message(api.Status, api.Status.Revision), Token = token };
        }

        while (true)
        {
            (ulong revision, string prefix) = await signIns.CheckAsync(request, context);
            var command = new InternalAuthenticateRequest { Name = request.Name, SimpleToken = prefix };
            ApplyOutcome outcome = await api.Proposals.ProposeAsync(
                RaftCommand.Create(RaftCommandKind.Authenticate, command.ToByteArray()));
            if (revision != api.Auth.Current.Revision)
            {
                // Users changed while the password was compared, so it may be outdated: try again.
                AuthLogMessages.PasswordStale(log);
                continue;
            }

            AuthenticateResponse response = AuthenticateResponse.Parser.ParseFrom(outcome.Body.Span);
            response.Header = ResponseHeader.Message(api.Status, outcome.Revision);
            response.Token = response.Token.Length > 0 ? response.Token : api.Auth.TokenProvider.Sign(request.Name, revision);
            return response;
        }
    }

    /// <inheritdoc/>
    public override async Task<AuthEnableResponse> AuthEnable(AuthEnableRequest request, ServerCallContext context) =>
        new() { Header = Header(await ProposeAsync(RaftCommandKind.AuthEnable, request, context)) };

    /// <inheritdoc/>
    public override async Task<AuthDisableResponse> AuthDisable(AuthDisableRequest request, ServerCallContext context) =>
        new() { Header = Header(await ProposeAsync(RaftCommandKind.AuthDisable, request, context)) };

    /// <inheritdoc/>
    public override async Task<AuthStatusResponse> AuthStatus(AuthStatusRequest request, ServerCallContext context)
    {
        // Unlike in etcd, this is a read: anybody may call it, and must not be able to fill the log.
        await api.Reads.LinearizeAsync(context.CancellationToken);
        await api.Auth.IdentifyAsync(context);
        AuthSnapshot now = api.Auth.Current;
        return new() { Header = ResponseHeader.Message(api.Status, api.Status.Revision), Enabled = now.IsEnabled, AuthRevision = now.Revision };
    }

    /// <inheritdoc/>
    public override async Task<AuthUserAddResponse> UserAdd(AuthUserAddRequest request, ServerCallContext context)
    {
        // Check before the expensive hashing, so that only administrators can trigger it; the permission is checked again when applied.
        await api.Auth.RequireCurrentAdminAsync(context);
        request.HashedPassword = request.Options is { NoPassword: true }
            ? ""
            : await HashAsync(request.Password, context.CancellationToken);
        // Always clear the password, even if the request also sets NoPassword, because it must not enter the log.
        request.Password = "";

        return new() { Header = Header(await ProposeAsync(RaftCommandKind.AuthUserAdd, request, context)) };
    }

    /// <inheritdoc/>
    public override async Task<AuthUserGetResponse> UserGet(AuthUserGetRequest request, ServerCallContext context)
    {
        // The holder of an external token does not know its user's name.
        if (request.Name.Length == 0 && await api.Auth.IdentifyAsync(context) is { External: not null } caller)
            request.Name = caller.Username;

        return await QueryAsync(RaftCommandKind.AuthUserGet, request, AuthUserGetResponse.Parser, static (response, header) => response.Header = header, context);
    }

    /// <inheritdoc/>
    public override Task<AuthUserListResponse> UserList(AuthUserListRequest request, ServerCallContext context) =>
        QueryAsync(RaftCommandKind.AuthUserList, request, AuthUserListResponse.Parser, static (response, header) => response.Header = header, context);

    /// <inheritdoc/>
    public override async Task<AuthUserDeleteResponse> UserDelete(AuthUserDeleteRequest request, ServerCallContext context) =>
        new() { Header = Header(await ProposeAsync(RaftCommandKind.AuthUserDelete, request, context)) };

    /// <inheritdoc/>
    public override async Task<AuthUserChangePasswordResponse> UserChangePassword(AuthUserChangePasswordRequest request, ServerCallContext context)
    {
        await api.Auth.RequireCurrentAdminAsync(context);
        if (request.Password.Length > 0)
        {
            request.HashedPassword = await HashAsync(request.Password, context.CancellationToken);
            request.Password = "";
        }

        return new() { Header = Header(await ProposeAsync(RaftCommandKind.AuthUserChangePassword, request, context)) };
    }

    /// <inheritdoc/>
    public override async Task<AuthUserGrantRoleResponse> UserGrantRole(AuthUserGrantRoleRequest request, ServerCallContext context) =>
        new() { Header = Header(await ProposeAsync(RaftCommandKind.AuthUserGrantRole, request, context)) };

    /// <inheritdoc/>
    public override async Task<AuthUserRevokeRoleResponse> UserRevokeRole(AuthUserRevokeRoleRequest request, ServerCallContext context) =>
        new() { Header = Header(await ProposeAsync(RaftCommandKind.AuthUserRevokeRole, request, context)) };

    /// <inheritdoc/>
    public override async Task<AuthRoleAddResponse> RoleAdd(AuthRoleAddRequest request, ServerCallContext context) =>
        new() { Header = Header(await ProposeAsync(RaftCommandKind.AuthRoleAdd, request, context)) };

    /// <inheritdoc/>
    public override Task<AuthRoleGetResponse> RoleGet(AuthRoleGetRequest request, ServerCallContext context) =>
        QueryAsync(RaftCommandKind.AuthRoleGet, request, AuthRoleGetResponse.Parser, static (response, header) => response.Header = header, context);

    /// <inheritdoc/>
    public override Task<AuthRoleListResponse> RoleList(AuthRoleListRequest request, ServerCallContext context) =>
        QueryAsync(RaftCommandKind.AuthRoleList, request, AuthRoleListResponse.Parser, static (response, header) => response.Header = header, context);

    /// <inheritdoc/>
    public override async Task<AuthRoleDeleteResponse> RoleDelete(AuthRoleDeleteRequest request, ServerCallContext context) =>
        new() { Header = Header(await ProposeAsync(RaftCommandKind.AuthRoleDelete, request, context)) };

    /// <inheritdoc/>
    public override async Task<AuthRoleGrantPermissionResponse> RoleGrantPermission(
        AuthRoleGrantPermissionRequest request, ServerCallContext context) =>
        new() { Header = Header(await ProposeAsync(RaftCommandKind.AuthRoleGrantPermission, request, context)) };

    /// <inheritdoc/>
    public override async Task<AuthRoleRevokePermissionResponse> RoleRevokePermission(
        AuthRoleRevokePermissionRequest request, ServerCallContext context) =>
        new() { Header = Header(await ProposeAsync(RaftCommandKind.AuthRoleRevokePermission, request, context)) };

    /// <summary>Runs a query through the log. Apply returns the encoded response, to which this adds the header.</summary>
    private async Task<TResponse> QueryAsync<TResponse>(
        RaftCommandKind kind,
        IMessage request,
        MessageParser<TResponse> parser,
        Action<TResponse, Protocol.Etcdserverpb.ResponseHeader> setHeader,
        ServerCallContext context)
        where TResponse : IMessage<TResponse>
    {
        ApplyOutcome outcome = await ProposeAsync(kind, request, context);
        TResponse response = parser.ParseFrom(outcome.Body.Span);
        setHeader(response, Header(outcome));
        return response;
    }

    private async Task<ApplyOutcome> ProposeAsync(RaftCommandKind kind, IMessage request, ServerCallContext context)
    {
        // Apply checks the user, but not the token. It may have been revoked through another member.
        if (api.Auth.IsEnabled)
            await api.Reads.LinearizeAsync(context.CancellationToken);

        if (kind is RaftCommandKind.AuthUserAdd or RaftCommandKind.AuthUserGrantRole or RaftCommandKind.AuthRoleAdd or RaftCommandKind.AuthRoleGrantPermission)
            api.Metadata.RequireCapacity(context.Memory());

        return await api.ProposeAsync(RaftCommand.Create(kind, request.ToByteArray(), api.Auth.UserNameBytes), context);
    }

    private Protocol.Etcdserverpb.ResponseHeader Header(ApplyOutcome outcome) => ResponseHeader.Message(api.Status, outcome.Revision);

    private async Task<string> HashAsync(string password, CancellationToken cancellation)
    {
        if (PasswordHash.IsTooLong(password))
        {
            // This error comes from etcd's bcrypt library, not from etcd itself.
            throw new RpcException(new Status(StatusCode.Unknown, "bcrypt: password length exceeds 72 bytes"));
        }

        return Convert.ToBase64String(await passwords.HashAsync(password, cancellation));
    }
}
