using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;
using Etcd.Ctl.Output;
using Etcd.Protocol.Authpb;
using Etcd.Protocol.Etcdserverpb;
using PermissionType = Etcd.Protocol.Authpb.Permission.Types.Type;

namespace Etcd.Ctl.Users.Roles;

/// <summary><c>role grant-permission ROLE TYPE KEY [ENDKEY]</c>.</summary>
internal sealed class RoleGrantPermissionCommand : ClientCommand
{
    private readonly PermissionRange _range;

    public RoleGrantPermissionCommand()
        : base(
            "grant-permission [options] <role name> <permission type> <key> [endkey]", "Grants a role read, write or readwrite permission on keys") =>
        _range = new PermissionRange(this);

    public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments.Skip(2);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        if (call.Arguments.Count < 3)
            throw Refusals.BadArguments("role grant command requires role name, permission type, and key [endkey] as its argument");

        PermissionType type = TypeOf(call.Arguments[1]);
        KeyRange range = _range.Read(call, call.Arguments.Skip(2));
        var request = new AuthRoleGrantPermissionRequest
        {
            Name = call.Arguments[0],
            Perm = new Permission { PermType = type, Key = range.Key, RangeEnd = range.End },
        };
        await using var server = ServerConnection.Open(call);
        AuthRoleGrantPermissionResponse response = await server.Auth.RoleGrantPermissionAsync(request, cancellationToken: cancellation);
        server.Print(HeaderOutput.Answer(response, response.Header, server.Style, $"Role {request.Name} updated"));
    }

    private static PermissionType TypeOf(string name) => name.ToUpperInvariant() switch
    {
        "READ" => PermissionType.Read,
        "WRITE" => PermissionType.Write,
        "READWRITE" => PermissionType.Readwrite,
        _ => throw Refusals.BadArguments($"invalid permission type: {name}"),
    };
}
