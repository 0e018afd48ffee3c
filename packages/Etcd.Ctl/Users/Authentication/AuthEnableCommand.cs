using Etcd.Client;
using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users.Authentication;

/// <summary><c>auth enable</c>: gives the user root its role first, if it has none.</summary>
internal sealed class AuthEnableCommand() : ClientCommand("enable", "Enables authentication; the root user must exist")
{
    private const string Root = "root";

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(0, "auth enable command does not accept any arguments");
        await using var server = ServerConnection.Open(call);
        try
        {
            await server.Auth.AuthEnableAsync(new AuthEnableRequest(), cancellationToken: cancellation);
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.RootRoleNotExist)
        {
            await server.Auth.RoleAddAsync(new AuthRoleAddRequest { Name = Root }, cancellationToken: cancellation);
            await server.Auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = Root, Role = Root }, cancellationToken: cancellation);
            await server.Auth.AuthEnableAsync(new AuthEnableRequest(), cancellationToken: cancellation);
        }

        call.Terminal.Output.WriteLine("Authentication Enabled");
    }
}
