using Etcd.Protocol.Authpb;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Client;

/// <summary>Users, roles and permissions.</summary>
internal sealed class AuthClient(EtcdConnection connection) : IEtcdAuth
{
    private readonly CallExecutor _callExecutor = connection.CallExecutor;

    public async ValueTask EnableAsync(EtcdCallOptions? options, CancellationToken cancellationToken) =>
        await CallAsync(RpcMethods.AuthEnable, new AuthEnableRequest(), options, cancellationToken).ConfigureAwait(false);

    public async ValueTask DisableAsync(EtcdCallOptions? options, CancellationToken cancellationToken) =>
        await CallAsync(RpcMethods.AuthDisable, new AuthDisableRequest(), options, cancellationToken).ConfigureAwait(false);

    public async ValueTask<EtcdAuthStatus> GetStatusAsync(EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        AuthStatusResponse status = await CallAsync(RpcMethods.AuthStatus, new AuthStatusRequest(), options, cancellationToken).ConfigureAwait(false);
        return new EtcdAuthStatus(status.Enabled, status.AuthRevision);
    }

    public async ValueTask<string> AuthenticateAsync(string user, string password, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        var request = new AuthenticateRequest { Name = Argument.Required(user), Password = Argument.Required(password) };
        return (await CallAsync(RpcMethods.Authenticate, request, options, cancellationToken).ConfigureAwait(false)).Token;
    }

    public async ValueTask AddUserAsync(string user, string? password, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        var request = new AuthUserAddRequest
        {
            Name = Argument.Required(user),
            Password = password ?? "",
            Options = new UserAddOptions { NoPassword = password is null },
        };
        await CallAsync(RpcMethods.UserAdd, request, options, cancellationToken).ConfigureAwait(false);
    }

    public async ValueTask<IReadOnlyList<string>> GetUserRolesAsync(string user, EtcdCallOptions? options, CancellationToken cancellationToken) =>
        [.. (await CallAsync(RpcMethods.UserGet, new AuthUserGetRequest { Name = Argument.Required(user) }, options, cancellationToken).ConfigureAwait(false)).Roles];

    public async ValueTask<IReadOnlyList<string>> ListUsersAsync(EtcdCallOptions? options, CancellationToken cancellationToken) =>
        [.. (await CallAsync(RpcMethods.UserList, new AuthUserListRequest(), options, cancellationToken).ConfigureAwait(false)).Users];

    public async ValueTask DeleteUserAsync(string user, EtcdCallOptions? options, CancellationToken cancellationToken) =>
        await CallAsync(RpcMethods.UserDelete, new AuthUserDeleteRequest { Name = Argument.Required(user) }, options, cancellationToken).ConfigureAwait(false);

    public async ValueTask ChangePasswordAsync(string user, string password, EtcdCallOptions? options, CancellationToken cancellationToken) =>
        await CallAsync(
            RpcMethods.UserChangePassword,
            new AuthUserChangePasswordRequest { Name = Argument.Required(user), Password = Argument.Required(password) },
            options,
            cancellationToken).ConfigureAwait(false);

    public async ValueTask GrantRoleAsync(string user, string role, EtcdCallOptions? options, CancellationToken cancellationToken) =>
        await CallAsync(
            RpcMethods.UserGrantRole, new AuthUserGrantRoleRequest { User = Argument.Required(user), Role = Argument.Required(role) }, options, cancellationToken).ConfigureAwait(false);

    public async ValueTask RevokeRoleAsync(string user, string role, EtcdCallOptions? options, CancellationToken cancellationToken) =>
        await CallAsync(
            RpcMethods.UserRevokeRole, new AuthUserRevokeRoleRequest { Name = Argument.Required(user), Role = Argument.Required(role) }, options, cancellationToken).ConfigureAwait(false);

    public async ValueTask AddRoleAsync(string role, EtcdCallOptions? options, CancellationToken cancellationToken) =>
        await CallAsync(RpcMethods.RoleAdd, new AuthRoleAddRequest { Name = Argument.Required(role) }, options, cancellationToken).ConfigureAwait(false);

    public async ValueTask<IReadOnlyList<EtcdPermission>> GetPermissionsAsync(
        string role, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        AuthRoleGetResponse response = await CallAsync(
            RpcMethods.RoleGet, new AuthRoleGetRequest { Role = Argument.Required(role) }, options, cancellationToken).ConfigureAwait(false);
        return [.. response.Perm.Select(From)];
    }

    public async ValueTask<IReadOnlyList<string>> ListRolesAsync(EtcdCallOptions? options, CancellationToken cancellationToken) =>
        [.. (await CallAsync(RpcMethods.RoleList, new AuthRoleListRequest(), options, cancellationToken).ConfigureAwait(false)).Roles];

    public async ValueTask DeleteRoleAsync(string role, EtcdCallOptions? options, CancellationToken cancellationToken) =>
        await CallAsync(RpcMethods.RoleDelete, new AuthRoleDeleteRequest { Role = Argument.Required(role) }, options, cancellationToken).ConfigureAwait(false);

    public async ValueTask GrantPermissionAsync(
        string role, EtcdPermissionType type, EtcdRange range, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        var permission = new Permission
        {
            PermType = (Permission.Types.Type)type,
            Key = range.Start.ToByteString(),
            RangeEnd = range.End.ToByteString(),
        };
        await CallAsync(
            RpcMethods.RoleGrantPermission,
            new AuthRoleGrantPermissionRequest { Name = Argument.Required(role), Perm = permission },
            options,
            cancellationToken).ConfigureAwait(false);
    }

    public async ValueTask RevokePermissionAsync(string role, EtcdRange range, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        var request = new AuthRoleRevokePermissionRequest
        {
            Role = Argument.Required(role),
            Key = range.Start.ToByteString(),
            RangeEnd = range.End.ToByteString(),
        };
        await CallAsync(RpcMethods.RoleRevokePermission, request, options, cancellationToken).ConfigureAwait(false);
    }

    private static EtcdPermission From(Permission permission)
    {
        EtcdKey start = permission.Key.Memory;
        EtcdKey end = permission.RangeEnd.Memory;
        return new EtcdPermission((EtcdPermissionType)permission.PermType, EtcdRange.FromWire(start, end));
    }

    private ValueTask<TResponse> CallAsync<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, TRequest request, EtcdCallOptions? options, CancellationToken cancellation)
        where TRequest : class
        where TResponse : class => _callExecutor.CallAsync(rpc, request, options, cancellation);
}
