using System.Text;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Lease;
using Etcd.Server.Primitives;

namespace Etcd.Server.Auth.Permissions;

/// <summary>
/// Refuses committed commands whose user lacks permission, identically on all members: the permissions as of this log position
/// count, not those at the time of the request. Apply thread.
/// </summary>
internal sealed class PermissionGate(AuthStore auth, LeaseManager leases)
{
    // Consecutive commands often come from the same user: decode the name only once.
    private byte[] _lastName = [];
    private string _lastUser = "";

    /// <summary>The error for a refused command; null if it is allowed.</summary>
    public EtcdError? Refuse(in CommandReader command)
    {
        AuthSnapshot now = auth.Current;
        return now.IsEnabled ? Refuse(now, CallerOf(command), command) : null;
    }

    private EtcdError? Refuse(AuthSnapshot now, AuthInfo who, in CommandReader command)
    {
        switch (command.Field)
        {
            case CommandFields.Put:
                return RequestPermissions.Put(now, who, leases, new PutRequestView(command.Payload.Span));
            case CommandFields.DeleteRange:
                return RequestPermissions.DeleteRange(now, who, new DeleteRangeRequestView(command.Payload.Span));
            case CommandFields.Txn:
                return RequestPermissions.Txn(now, who, leases, TxnRequestTree.Read(command.Payload));
            case CommandFields.LeaseRevoke:
                var lease = new LeaseId(LeaseRevokeRequest.Parser.ParseKnown(command.Payload.Span).ID);
                return RequestPermissions.Lease(now, who, leases, lease);
            case CommandFields.AuthUserGet:
                string name = AuthUserGetRequest.Parser.ParseKnown(command.Payload.Span).Name;
                return name == who.Username ? null : now.CheckAdmin(who);
            case CommandFields.AuthRoleGet:
                string role = AuthRoleGetRequest.Parser.ParseKnown(command.Payload.Span).Role;
                return now.HasRole(who.Username, role) ? null : now.CheckAdmin(who);
            default:
                return IsForAdministrators(command.Field) ? now.CheckAdmin(who) : null;
        }
    }

    private static bool IsForAdministrators(int field) => field is CommandFields.AuthEnable or CommandFields.AuthDisable
        or CommandFields.AuthUserAdd or CommandFields.AuthUserDelete or CommandFields.AuthUserChangePassword
        or CommandFields.AuthUserGrantRole or CommandFields.AuthUserRevokeRole or CommandFields.AuthUserList
        or CommandFields.AuthRoleAdd or CommandFields.AuthRoleDelete or CommandFields.AuthRoleGrantPermission
        or CommandFields.AuthRoleRevokePermission or CommandFields.AuthRoleList;

    private AuthInfo CallerOf(in CommandReader command)
    {
        ReadOnlySpan<byte> name = command.User.Span;
        if (!name.SequenceEqual(_lastName))
        {
            _lastName = name.ToArray();
            _lastUser = Encoding.UTF8.GetString(name);
        }

        return new AuthInfo(_lastUser, command.AuthRevision);
    }
}
