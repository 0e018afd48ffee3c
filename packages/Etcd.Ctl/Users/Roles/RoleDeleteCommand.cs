using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users.Roles;

/// <summary><c>role delete NAME</c>.</summary>
internal sealed class RoleDeleteCommand() : ClientCommand("delete <role name>", "Deletes a role")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        string role = call.RequireArguments(1, "role delete command requires role name as its argument")[0];
        await using var server = ServerConnection.Open(call);
        AuthRoleDeleteResponse response =
            await server.Auth.RoleDeleteAsync(new AuthRoleDeleteRequest { Role = role }, cancellationToken: cancellation);
        server.Print(HeaderOutput.Answer(response, response.Header, server.Style, $"Role {role} deleted"));
    }
}
