using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Users.Roles;

/// <summary><c>role revoke-permission ROLE KEY [ENDKEY]</c>: the keys must be those of a permission that was granted.</summary>
internal sealed class RoleRevokePermissionCommand : ClientCommand
{
    private readonly PermissionRange _range;

    public RoleRevokePermissionCommand()
        : base("revoke-permission <role name> <key> [endkey]", "Revokes a permission from a role") => _range = new PermissionRange(this);

    public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments.Skip(1);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        if (call.Arguments.Count < 2)
            throw Refusals.BadArguments("role revoke-permission command requires role name and key [endkey] as its argument");

        KeyRange range = _range.Read(call, call.Arguments.Skip(1));
        var request = new AuthRoleRevokePermissionRequest { Role = call.Arguments[0], Key = range.Key, RangeEnd = range.End };
        await using var server = ServerConnection.Open(call);
        AuthRoleRevokePermissionResponse response = await server.Auth.RoleRevokePermissionAsync(request, cancellationToken: cancellation);
        server.Print(HeaderOutput.Answer(response, response.Header, server.Style, Describe(request.Role, call.Arguments[1], range)));
    }

    private static string Describe(string role, string key, KeyRange range)
    {
        string keys = range.End.IsEmpty ? $"key {key}"
            : range.End.Span.SequenceEqual("\0"u8) ? $"range [{key}, <open ended>"
            : $"range [{key}, {RawText.Decode(range.End.Span)})";
        return $"Permission of {keys} is revoked from role {role}";
    }
}
