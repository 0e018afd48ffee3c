using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users.Roles;

/// <summary><c>role add NAME</c>.</summary>
internal sealed class RoleAddCommand() : ClientCommand("add <role name>", "Adds a role")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        string role = call.RequireArguments(1, "role add command requires role name as its argument")[0];
        await using var server = ServerConnection.Open(call);
        AuthRoleAddResponse response = await server.Auth.RoleAddAsync(new AuthRoleAddRequest { Name = role }, cancellationToken: cancellation);
        server.Print(HeaderOutput.Answer(response, response.Header, server.Style, $"Role {role} created"));
    }
}
