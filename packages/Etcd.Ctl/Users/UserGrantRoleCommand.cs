using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users;

/// <summary><c>user grant-role USER ROLE</c>.</summary>
internal sealed class UserGrantRoleCommand() : ClientCommand("grant-role <user name> <role name>", "Grants a role to a user")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        IReadOnlyList<string> names = call.RequireArguments(2, "user grant command requires user name and role name as its argument");
        var request = new AuthUserGrantRoleRequest { User = names[0], Role = names[1] };
        await using var server = ServerConnection.Open(call);
        AuthUserGrantRoleResponse response = await server.Auth.UserGrantRoleAsync(request, cancellationToken: cancellation);
        server.Print(HeaderOutput.Answer(response, response.Header, server.Style, $"Role {names[1]} is granted to user {names[0]}"));
    }
}
