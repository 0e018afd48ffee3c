using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Ctl.Users.Roles;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users;

/// <summary><c>user get NAME</c>.</summary>
internal sealed class UserGetCommand : ClientCommand
{
    private readonly Flag<bool> _detail = Flag.Switch("detail", "also show each role's permissions");

    public UserGetCommand()
        : base("get <user name> [options]", "Shows the roles of a user") => Add(_detail);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        string user = call.RequireArguments(1, "user get command requires user name as its argument")[0];
        await using var server = ServerConnection.Open(call);
        AuthUserGetResponse response = await server.Auth.UserGetAsync(new AuthUserGetRequest { Name = user }, cancellationToken: cancellation);
        if (call.Get(_detail))
            await ShowRolesAsync(server, call.Terminal.Output, user, response.Roles, cancellation);
        else
            server.Print(Answer(user, response));
    }

    private static async Task ShowRolesAsync(
        ServerConnection server, ByteOutput output, string user, IEnumerable<string> roles, CancellationToken cancellation)
    {
        output.WriteLine($"User: {user}");
        foreach (string role in roles)
        {
            output.WriteLine();
            server.Print(RoleOutput.Answer(
                role, await server.Auth.RoleGetAsync(new AuthRoleGetRequest { Role = role }, cancellationToken: cancellation), server.Style));
        }
    }

    private static CommandOutput Answer(string user, AuthUserGetResponse response) => new()
    {
        Simple = o =>
        {
            o.WriteLine($"User: {user}");
            o.WriteLine($"Roles:{string.Concat(response.Roles.Select(r => " " + r))}");
        },
        Json = HeaderOutput.JsonWith(response.Header, json => json.Texts("roles", response.Roles)),
        Protobuf = o => HeaderOutput.Protobuf(o, response),
    };
}
