using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users.Authentication;

/// <summary><c>auth disable</c>.</summary>
internal sealed class AuthDisableCommand() : ClientCommand("disable", "Disables authentication")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(0, "auth disable command does not accept any arguments");
        await using var server = ServerConnection.Open(call);
        await server.Auth.AuthDisableAsync(new AuthDisableRequest(), cancellationToken: cancellation);
        call.Terminal.Output.WriteLine("Authentication Disabled");
    }
}
