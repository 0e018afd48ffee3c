using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users;

/// <summary><c>user list</c>.</summary>
internal sealed class UserListCommand() : ClientCommand("list", "Lists the users")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(0, "user list command requires no arguments");
        await using var server = ServerConnection.Open(call);
        AuthUserListResponse response = await server.Auth.UserListAsync(new AuthUserListRequest(), cancellationToken: cancellation);
        server.Print(new CommandOutput
        {
            Simple = o => o.Write(string.Concat(response.Users.Select(u => u + "\n"))),
            Json = HeaderOutput.JsonWith(response.Header, json => json.Texts("users", response.Users)),
            Protobuf = o => HeaderOutput.Protobuf(o, response),
        });
    }
}
