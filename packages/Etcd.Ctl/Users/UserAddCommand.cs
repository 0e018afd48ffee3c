using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Authpb;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users;

/// <summary><c>user add NAME</c>: the password follows the name, or comes from a flag, stdin or a prompt.</summary>
internal sealed class UserAddCommand : ClientCommand
{
    private readonly Flag<bool> _interactive = Flag.Switch("interactive", "prompt for the password; if false, read it from stdin", isOn: true);
    private readonly Flag<SecretValue> _password = Flag.Secret("new-user-password", "the password");
    private readonly Flag<bool> _noPassword = Flag.Switch("no-password", "create a user for certificate authentication only");

    public UserAddCommand()
        : base("add <user name or user:password> [options]", "Adds a user")
    {
        Add(_interactive, _password, _noPassword);
    }

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        string argument = call.RequireArguments(1, "user add command requires user name as its argument")[0];
        (string user, string password) = call.Get(_noPassword) ? (argument, "") : Read(call, argument);
        var request =
            new AuthUserAddRequest { Name = user, Password = password, Options = new UserAddOptions { NoPassword = call.Get(_noPassword) } };
        await using var server = ServerConnection.Open(call);
        AuthUserAddResponse response = await server.Auth.UserAddAsync(request, cancellationToken: cancellation);
        server.Print(HeaderOutput.Answer(response, response.Header, server.Style, $"User {user} created"));
    }

    private (string User, string Password) Read(Invocation call, string argument)
    {
        if (call.Get(_password).Value is { Length: > 0 } given)
            return (argument, given);

        int end = argument.IndexOf(':', StringComparison.Ordinal);
        return end switch
        {
            < 0 => (argument, NewPassword.Read(call.Terminal, argument, call.Get(_interactive))),
            0 => throw Refusals.BadArguments("empty user name is not allowed"),
            _ => (argument[..end], argument[(end + 1)..]),
        };
    }
}
