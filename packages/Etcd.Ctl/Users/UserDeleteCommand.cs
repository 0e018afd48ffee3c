using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users;

/// <summary><c>user delete NAME</c>.</summary>
internal sealed class UserDeleteCommand() : ClientCommand("delete <user name>", "Deletes a user")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        string user = call.RequireArguments(1, "user delete command requires user name as its argument")[0];
        await using var server = ServerConnection.Open(call);
        AuthUserDeleteResponse response =
            await server.Auth.UserDeleteAsync(new AuthUserDeleteRequest { Name = user }, cancellationToken: cancellation);
        server.Print(HeaderOutput.Answer(response, response.Header, server.Style, $"User {user} deleted"));
    }
}
