using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users.Roles;

/// <summary><c>role get NAME</c>.</summary>
internal sealed class RoleGetCommand() : ClientCommand("get <role name>", "Shows the permissions of a role")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        string role = call.RequireArguments(1, "role get command requires role name as its argument")[0];
        await using var server = ServerConnection.Open(call);
        AuthRoleGetResponse response = await server.Auth.RoleGetAsync(new AuthRoleGetRequest { Role = role }, cancellationToken: cancellation);
        server.Print(RoleOutput.Answer(role, response, server.Style));
    }
}
