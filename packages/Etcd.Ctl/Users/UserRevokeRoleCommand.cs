using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users;

/// <summary><c>user revoke-role USER ROLE</c>.</summary>
internal sealed class UserRevokeRoleCommand() : ClientCommand("revoke-role <user name> <role name>", "Revokes a role from a user")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        IReadOnlyList<string> names = call.RequireArguments(2, "user revoke-role requires user name and role name as its argument");
        var request = new AuthUserRevokeRoleRequest { Name = names[0], Role = names[1] };
        await using var server = ServerConnection.Open(call);
        AuthUserRevokeRoleResponse response = await server.Auth.UserRevokeRoleAsync(request, cancellationToken: cancellation);
        server.Print(HeaderOutput.Answer(response, response.Header, server.Style, $"Role {names[1]} is revoked from user {names[0]}"));
    }
}
