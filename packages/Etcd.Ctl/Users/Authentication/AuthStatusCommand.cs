using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users.Authentication;

/// <summary><c>auth status</c>.</summary>
internal sealed class AuthStatusCommand() : ClientCommand("status", "Shows whether authentication is enabled")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(0, "auth status command does not accept any arguments");
        await using var server = ServerConnection.Open(call);
        AuthStatusResponse response = await server.Auth.AuthStatusAsync(new AuthStatusRequest(), cancellationToken: cancellation);
        server.Print(new CommandOutput
        {
            Simple = o =>
            {
                o.WriteLine($"Authentication Status: {GoText.Bool(response.Enabled)}");
                o.WriteLine($"AuthRevision: {GoText.Number(response.AuthRevision)}");
            },
            Json = HeaderOutput.JsonWith(response.Header, json =>
            {
                json.Bool("enabled", response.Enabled);
                json.Number("authRevision", response.AuthRevision);
            }),
            Protobuf = o => HeaderOutput.Protobuf(o, response),
        });
    }
}
