using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users.Roles;

/// <summary><c>role list</c>.</summary>
internal sealed class RoleListCommand() : ClientCommand("list", "Lists the roles")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(0, "role list command requires no arguments");
        await using var server = ServerConnection.Open(call);
        AuthRoleListResponse response = await server.Auth.RoleListAsync(new AuthRoleListRequest(), cancellationToken: cancellation);
        server.Print(new CommandOutput
        {
            Simple = o => o.Write(string.Concat(response.Roles.Select(r => r + "\n"))),
            Fields = o =>
            {
                HeaderOutput.Fields(o, response.Header, server.Style.IsHex);
                o.WriteLine($"\"Roles\" :{string.Concat(response.Roles.Select(r => " " + GoText.Quote(r)))}");
            },
            Json = HeaderOutput.JsonWith(response.Header, json => json.Texts("roles", response.Roles)),
            Protobuf = o => HeaderOutput.Protobuf(o, response),
        });
    }
}
