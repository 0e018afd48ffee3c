using System.Collections.Immutable;
using Etcd.Protocol.Authpb;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Simulation.Checkers;

/// <summary>The sender of a request: the name, and the auth revision at which the member has identified the user; zero for nobody.</summary>
internal readonly record struct ModelCaller(string Name, ulong Revision);

/// <summary>
/// Users, roles and rights at one place in the log, by etcd's documentation. A role may hold one range for each first key, and users always have
/// passwords: the simulated administrator asks for nothing else.
/// </summary>
internal sealed record PermissionsModel
{
    private const string Root = "root";

    public bool IsEnabled { get; private init; }

    public ulong Revision { get; private init; } = 1;

    /// <summary>The roles of each user.</summary>
    public ImmutableSortedDictionary<string, ImmutableSortedSet<string>> Users { get; private init; } =
        ImmutableSortedDictionary.Create<string, ImmutableSortedSet<string>>(StringComparer.Ordinal);

    /// <summary>The permissions of each role, by first key.</summary>
    public ImmutableSortedDictionary<string, ImmutableSortedDictionary<string, Permission>> Roles { get; private init; } =
        ImmutableSortedDictionary.Create<string, ImmutableSortedDictionary<string, Permission>>(StringComparer.Ordinal);

    /// <summary>Carries out a command of the administrator.</summary>
    /// <param name="command">The command.</param>
    /// <param name="error">Why it is refused; null if it is not.</param>
    /// <returns>The rights from there on; null if the command has nothing to do with them.</returns>
    public PermissionsModel? Apply(InternalRaftRequest command, out EtcdError? error)
    {
        PermissionsModel? next = null;
        error = null;
        switch (command)
        {
            case { AuthEnable: not null }:
                error = IsEnabled ? null : !Users.TryGetValue(Root, out ImmutableSortedSet<string>? roles) ? EtcdErrors.RootUserNotExist
                    : roles.Contains(Root) ? null : EtcdErrors.RootRoleNotExist;
                return error is null ? this with { IsEnabled = true } : this;
            case { AuthDisable: not null }:
                next = IsEnabled ? this with { IsEnabled = false } : this;
                break;
            case { Authenticate: { } signIn }:
                error = !IsEnabled ? EtcdErrors.AuthNotEnabled : Users.ContainsKey(signIn.Name) ? null : EtcdErrors.AuthFailed;
                return this;
            case { AuthUserAdd: { } add }:
                error = Users.ContainsKey(add.Name) ? EtcdErrors.UserAlreadyExists : null;
                next = this with { Users = Users.SetItem(add.Name, ImmutableSortedSet.Create<string>(StringComparer.Ordinal)) };
                break;
            case { AuthUserDelete: { } delete }:
                error = IsEnabled && delete.Name == Root ? EtcdErrors.InvalidAuthManagement : Users.ContainsKey(delete.Name) ? null : EtcdErrors.UserNotFound;
                next = this with { Users = Users.Remove(delete.Name) };
                break;
            case { AuthUserGrantRole: { } grant }:
                next = GrantRole(grant.User, grant.Role, out error);
                break;
            case { AuthUserRevokeRole: { } revoke }:
                next = RevokeRole(revoke.Name, revoke.Role, out error);
                break;
            case { AuthRoleAdd: { } role }:
                error = Roles.ContainsKey(role.Name) ? EtcdErrors.RoleAlreadyExists : null;
                next = this with { Roles = Roles.SetItem(role.Name, ImmutableSortedDictionary.Create<string, Permission>(StringComparer.Ordinal)) };
                break;
            case { AuthRoleDelete: { } role }:
                error = Roles.ContainsKey(role.Role) ? null : EtcdErrors.RoleNotFound;
                next = this with
                {
                    Roles = Roles.Remove(role.Role),
                    Users = Users.ToImmutableSortedDictionary(static u => u.Key, u => u.Value.Remove(role.Role), StringComparer.Ordinal),
                };
                break;
            case { AuthRoleGrantPermission: { } grant }:
                error = Roles.ContainsKey(grant.Name) ? null : EtcdErrors.RoleNotFound;
                next = error is null ? With(grant.Name, Roles[grant.Name].SetItem(grant.Perm.Key.ToStringUtf8(), grant.Perm)) : this;
                break;
            case { AuthRoleRevokePermission: { } revoke }:
                next = RevokePermission(revoke, out error);
                break;
            default:
                return null;
        }

        return error is not null || ReferenceEquals(next, this) ? this : next with { Revision = Revision + 1 };
    }

    /// <summary>Why a caller may not read or write keys; null if it may.</summary>
    public EtcdError? Refuse(ModelCaller caller, bool writes, string first, string end)
    {
        if (!IsEnabled)
            return null;

        if (caller.Revision == 0)
            return EtcdErrors.UserEmpty;

        if (caller.Revision < Revision)
            return EtcdErrors.AuthOldRevision;

        return Users.TryGetValue(caller.Name, out ImmutableSortedSet<string>? roles) && (roles.Contains(Root) || Cover(roles, writes, first, end))
            ? null
            : EtcdErrors.PermissionDenied;
    }

    /// <summary>The same for a put, a delete, a lease's revocation, a range, or both branches of a transaction.</summary>
    public EtcdError? Refuse(ModelCaller caller, IMessage request, Func<long, EtcdError?> refuseLease)
    {
        return request switch
        {
            PutRequest put => Keys(true, put.Key) ?? refuseLease(put.Lease) ?? (put.PrevKv ? Keys(false, put.Key) : null),
            DeleteRangeRequest delete => Keys(true, delete.Key, delete.RangeEnd) ?? (delete.PrevKv ? Keys(false, delete.Key, delete.RangeEnd) : null),
            LeaseRevokeRequest revoke => refuseLease(revoke.ID),
            RangeRequest range => Keys(false, range.Key, range.RangeEnd),
            TxnRequest txn => txn.Compare.Select(compare => Keys(false, compare.Key, compare.RangeEnd))
                .Concat(txn.Success.Concat(txn.Failure).Select(op => Refuse(caller, op.RequestPut ?? op.RequestDeleteRange ?? (IMessage)op.RequestRange, refuseLease)))
                .FirstOrDefault(static refusal => refusal is not null),
            _ => throw new ArgumentOutOfRangeException(nameof(request)),
        };

        EtcdError? Keys(bool writes, ByteString first, ByteString? end = null) => Refuse(caller, writes, first.ToStringUtf8(), end?.ToStringUtf8() ?? "");
    }

    /// <summary>Why a caller may not do what only administrators may; null if it may.</summary>
    public EtcdError? RefuseAdmin(ModelCaller caller)
    {
        if (!IsEnabled)
            return null;

        if (caller.Name.Length == 0)
            return EtcdErrors.UserEmpty;

        if (!Users.TryGetValue(caller.Name, out ImmutableSortedSet<string>? roles))
            return EtcdErrors.UserNotFound;

        return roles.Contains(Root) ? null : EtcdErrors.PermissionDenied;
    }

    /// <summary>Whether the granted ranges cover the request: goes from the first key to the furthest end of a range that contains it, and so on.</summary>
    private bool Cover(ImmutableSortedSet<string> roles, bool writes, string first, string end)
    {
        Permission[] granted =
        [
            .. roles.Where(Roles.ContainsKey).SelectMany(role => Roles[role].Values)
                .Where(p => p.PermType == Permission.Types.Type.Readwrite || p.PermType == (writes ? Permission.Types.Type.Write : Permission.Types.Type.Read)),
        ];
        string last = end.Length == 0 ? first + "\0" : end;
        string at = first;
        while (true)
        {
            string furthest = at;
            foreach (Permission permission in granted)
            {
                string from = permission.Key.ToStringUtf8();
                string to = permission.RangeEnd.IsEmpty ? from + "\0" : permission.RangeEnd.ToStringUtf8();
                if (string.CompareOrdinal(from, at) > 0)
                    continue;

                if (to == "\0")
                    return true;

                furthest = string.CompareOrdinal(to, furthest) > 0 ? to : furthest;
            }

            if (furthest == at)
                return false;

            if (last != "\0" && string.CompareOrdinal(furthest, last) >= 0)
                return true;

            at = furthest;
        }
    }

    private PermissionsModel GrantRole(string user, string role, out EtcdError? error)
    {
        error = !Users.ContainsKey(user) ? EtcdErrors.UserNotFound : role == Root || Roles.ContainsKey(role) ? null : EtcdErrors.RoleNotFound;
        return error is not null || Users[user].Contains(role) ? this : this with { Users = Users.SetItem(user, Users[user].Add(role)) };
    }

    private PermissionsModel RevokeRole(string user, string role, out EtcdError? error)
    {
        error = IsEnabled && user == Root && role == Root ? EtcdErrors.InvalidAuthManagement
            : !Users.TryGetValue(user, out ImmutableSortedSet<string>? roles) ? EtcdErrors.UserNotFound
            : roles.Contains(role) ? null : EtcdErrors.RoleNotGranted;
        return error is not null ? this : this with { Users = Users.SetItem(user, Users[user].Remove(role)) };
    }

    private PermissionsModel RevokePermission(AuthRoleRevokePermissionRequest revoke, out EtcdError? error)
    {
        error = null;
        if (!Roles.TryGetValue(revoke.Role, out ImmutableSortedDictionary<string, Permission>? permissions))
        {
            error = EtcdErrors.RoleNotFound;
            return this;
        }

        string first = revoke.Key.ToStringUtf8();
        if (permissions.TryGetValue(first, out Permission? permission) && permission.RangeEnd == revoke.RangeEnd)
            return With(revoke.Role, permissions.Remove(first));

        error = EtcdErrors.PermissionNotGranted;
        return this;
    }

    private PermissionsModel With(string role, ImmutableSortedDictionary<string, Permission> permissions) => this with { Roles = Roles.SetItem(role, permissions) };
}
