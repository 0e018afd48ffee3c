using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users;

/// <summary><c>user passwd NAME</c>.</summary>
internal sealed class UserPasswordCommand : ClientCommand
{
    private readonly Flag<bool> _interactive = Flag.Switch("interactive", "prompt for the password; if false, read it from stdin", isOn: true);

    public UserPasswordCommand()
        : base("passwd <user name> [options]", "Changes the password of a user") => Add(_interactive);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        string user = call.RequireArguments(1, "user passwd command requires user name as its argument")[0];
        var request = new AuthUserChangePasswordRequest { Name = user, Password = NewPassword.Read(call.Terminal, user, call.Get(_interactive)) };
        await using var server = ServerConnection.Open(call);
        AuthUserChangePasswordResponse response = await server.Auth.UserChangePasswordAsync(request, cancellationToken: cancellation);
        server.Print(HeaderOutput.Answer(response, response.Header, server.Style, "Password updated"));
    }
}
