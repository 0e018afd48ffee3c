using Etcd.Protocol.Authpb;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Step = (Etcd.Server.Commands.RaftCommandKind Kind, Google.Protobuf.IMessage Request);

namespace Etcd.Server.Api.Authentication;

/// <summary>
/// Makes the cluster's managed users match --managed-users. Each step follows from the replicated state, so all members may do this at
/// once, and a restart without changes proposes nothing. Each user is handled once, so members with different flags do not keep undoing
/// each other's changes. A user's role is created first and deleted last: a crash never leaves a managed user unmarked.
/// </summary>
internal sealed class ManagedUsers(StartupProposals proposals, CallerAuth auth, ILogger logger)
{
    /// <summary>Completes once all changes are applied. The member must have caught up.</summary>
    public async Task ProvisionAsync(IReadOnlyList<ManagedUser> users, CancellationToken stopping)
    {
        IEnumerable<string> unlisted = auth.Current.Roles.Keys
            .Where(static role => role.StartsWith(ManagedUser.RolePrefix, StringComparison.Ordinal))
            .Select(static role => role[ManagedUser.RolePrefix.Length..])
            .Except([AuthUser.Root, .. users.Select(static user => user.Name)]);
        foreach (string name in unlisted)
            await ApplyAsync(name, () => RemovalSteps(name), stopping);

        foreach (ManagedUser user in users)
            await ApplyAsync(user.Name, () => RoleSteps(user).Concat(UserSteps(user)), stopping);
    }

    private async Task ApplyAsync(string user, Func<IEnumerable<Step>> plan, CancellationToken stopping)
    {
        var steps = new Queue<Step>(plan());
        while (steps.TryDequeue(out Step step))
        {
            if (await proposals.TryAsync(step.Kind, step.Request, new AuthInfo(AuthUser.Root, auth.Current.Revision), stopping))
                AuthLog.ManagedUserChanged(logger, user, step.Kind);
            else
                steps = new Queue<Step>(plan());
        }
    }

    private IEnumerable<Step> RemovalSteps(string user)
    {
        if (auth.Current.Users.ContainsKey(user))
            yield return (RaftCommandKind.AuthUserDelete, new AuthUserDeleteRequest { Name = user });

        if (auth.Current.Roles.ContainsKey(ManagedUser.RolePrefix + user))
            yield return (RaftCommandKind.AuthRoleDelete, new AuthRoleDeleteRequest { Role = ManagedUser.RolePrefix + user });
    }

    private IEnumerable<Step> RoleSteps(ManagedUser user)
    {
        if (!auth.Current.Roles.TryGetValue(user.Role, out AuthRole? role))
            yield return (RaftCommandKind.AuthRoleAdd, new AuthRoleAddRequest { Name = user.Role });

        IReadOnlyList<KeyPermission> granted = role?.Permissions ?? [];
        foreach (KeyPermission surplus in granted.Where(g => !user.Permissions.Any(p => p.IsAbout(g.Key, g.RangeEnd))))
        {
            yield return (RaftCommandKind.AuthRoleRevokePermission, new AuthRoleRevokePermissionRequest
            {
                Role = user.Role,
                Key = ByteString.CopyFrom(surplus.Key),
                RangeEnd = ByteString.CopyFrom(surplus.RangeEnd),
            });
        }

        foreach (KeyPermission missing in user.Permissions.Where(p => !granted.Any(g => g.Kind == p.Kind && g.IsAbout(p.Key, p.RangeEnd))))
        {
            var permission = new Permission
            {
                PermType = (Permission.Types.Type)missing.Kind,
                Key = ByteString.CopyFrom(missing.Key),
                RangeEnd = ByteString.CopyFrom(missing.RangeEnd),
            };
            yield return (RaftCommandKind.AuthRoleGrantPermission, new AuthRoleGrantPermissionRequest { Name = user.Role, Perm = permission });
        }
    }

    private IEnumerable<Step> UserSteps(ManagedUser user)
    {
        if (!auth.Current.Users.TryGetValue(user.Name, out AuthUser? stored))
            yield return (RaftCommandKind.AuthUserAdd, new AuthUserAddRequest { Name = user.Name, HashedPassword = Hash() });
        else if (!PasswordHash.Matches(stored.PasswordHash, user.Password.Value))
            yield return (RaftCommandKind.AuthUserChangePassword, new AuthUserChangePasswordRequest { Name = user.Name, HashedPassword = Hash() });

        if (!auth.Current.HasRole(user.Name, user.Role))
            yield return (RaftCommandKind.AuthUserGrantRole, new AuthUserGrantRoleRequest { User = user.Name, Role = user.Role });

        string Hash() => Convert.ToBase64String(PasswordHash.Make(user.Password.Value, auth.Options.PasswordCost));
    }
}
