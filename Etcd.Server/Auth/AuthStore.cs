using System.Collections.Immutable;
using Etcd.Protocol.Errors;
using Etcd.Server.Auth.Tokens;

namespace Etcd.Server.Auth;

/// <summary>
/// Users, roles, permissions and the enabled flag, with etcd's order of checks and revisions. Replicated state: only the apply thread
/// changes it, identically on all members at the same index. Refused changes have no effect. <see cref="Current"/> is thread-safe.
/// <para>A change is visible before any later write is: a reader that finds the same state after its read has
/// read nothing written after a permission was revoked. Tokens are invalidated before the change that ends them is visible: read the
/// revision first and then look up the token, and you never combine an old token with a new revision.</para>
/// </summary>
/// <param name="tokenProvider">This member's tokens; invalidated by changes here.</param>
internal sealed class AuthStore(ITokenProvider tokenProvider)
{
    private AuthSnapshot _current = AuthSnapshot.Initial;

    /// <summary>Creates a store for members that issue no tokens.</summary>
    public AuthStore()
        : this(NoTokens.Instance)
    {
    }

    /// <summary>The state as of the last applied change.</summary>
    public AuthSnapshot Current => Volatile.Read(ref _current);

    public ITokenProvider TokenProvider { get; } = tokenProvider;

    /// <summary>Receives each new state before it is visible. It must not block.</summary>
    public Action<AuthSnapshot>? OnChanging { get; init; }

    /// <summary>Replaces the whole state after installing a snapshot or loading a checkpoint.</summary>
    public void Replace(AuthSnapshot state)
    {
        ArgumentNullException.ThrowIfNull(state);
        if (state.Revision != _current.Revision || !state.IsEnabled)
        {
            // A token's user may have changed the password in between, and this member did not see it.
            TokenProvider.Clear();
        }

        // The streams of users whose password has not changed must continue.
        IEnumerable<KeyValuePair<string, AuthUser>> unchanged =
            from known in _current.Users.Values
            let user = state.Users.GetValueOrDefault(known.Name)
            where user is not null && user.PasswordHash.AsSpan().SequenceEqual(known.PasswordHash)
            select KeyValuePair.Create(user.Name, user with { PasswordRevision = Math.Min(known.PasswordRevision, state.Revision) });
        Publish(new AuthSnapshot { WasEnabled = state.WasEnabled, Revision = state.Revision, Users = state.Users.SetItems(unchanged), Roles = state.Roles });
    }

    /// <summary>Enables auth; no effect if it is enabled.</summary>
    public EtcdError? Enable()
    {
        if (_current.IsEnabled)
            return null;

        if (!_current.Users.TryGetValue(AuthUser.Root, out AuthUser? root))
            return EtcdErrors.RootUserNotExist;

        if (!root.IsRoot)
            return EtcdErrors.RootRoleNotExist;

        // The one change for which etcd does not increment the revision.
        Publish(new AuthSnapshot { WasEnabled = true, Revision = _current.Revision, Users = _current.Users, Roles = _current.Roles });
        return null;
    }

    /// <summary>Disables auth and invalidates all tokens; no effect if it is disabled.</summary>
    public void Disable()
    {
        if (!_current.IsEnabled)
            return;

        TokenProvider.Clear();
        Publish(_current.With(enabled: false));
    }

    /// <summary>Adds a user.</summary>
    /// <param name="name">The name.</param>
    /// <param name="passwordHash">The password's hash; null if the request had an invalid one.</param>
    /// <param name="noPassword">Whether the user has no password.</param>
    public EtcdError? AddUser(string name, byte[]? passwordHash, bool noPassword)
    {
        if (string.IsNullOrEmpty(name))
            return EtcdErrors.UserEmpty;

        if (_current.Users.ContainsKey(name))
            return EtcdErrors.UserAlreadyExists;

        if (!noPassword && passwordHash is null)
            return EtcdErrors.NoPasswordUser;

        PutUser(new AuthUser(name, noPassword ? [] : passwordHash!, [], noPassword, _current.Roles) { PasswordRevision = _current.Revision + 1 });
        return null;
    }

    /// <summary>Deletes a user and invalidates the user's tokens.</summary>
    public EtcdError? DeleteUser(string name)
    {
        if (_current.IsEnabled && name == AuthUser.Root)
            return EtcdErrors.InvalidAuthManagement;

        if (!_current.Users.ContainsKey(name))
            return EtcdErrors.UserNotFound;

        TokenProvider.InvalidateUser(name);
        Publish(_current.With(users: _current.Users.Remove(name)));
        return null;
    }

    /// <summary>Changes a user's password and invalidates the user's tokens. A user without a password keeps none.</summary>
    /// <param name="name">The name.</param>
    /// <param name="passwordHash">The new password's hash; null if the request had an invalid one.</param>
    public EtcdError? ChangePassword(string name, byte[]? passwordHash)
    {
        if (!_current.Users.TryGetValue(name, out AuthUser? user))
            return EtcdErrors.UserNotFound;

        bool none = user.NoPassword == true;
        if (!none && passwordHash is null)
            return EtcdErrors.NoPasswordUser;

        TokenProvider.InvalidateUser(name);
        PutUser(user with { PasswordHash = none ? [] : passwordHash!, PasswordRevision = _current.Revision + 1 });
        return null;
    }

    /// <summary>Grants a role to a user; no effect if the user has it.</summary>
    /// <param name="name">The user.</param>
    /// <param name="role">The role; must exist unless it is root.</param>
    public EtcdError? GrantRole(string name, string role)
    {
        if (!_current.Users.TryGetValue(name, out AuthUser? user))
            return EtcdErrors.UserNotFound;

        if (role != AuthRole.Root && !_current.Roles.ContainsKey(role))
            return EtcdErrors.RoleNotFound;

        if (user.Roles.Contains(role))
            return null;

        PutUser(user.WithRoles([.. user.Roles.Append(role).Order(Utf8Order.Instance)], _current.Roles));
        return null;
    }

    public EtcdError? RevokeRole(string name, string role)
    {
        if (_current.IsEnabled && name == AuthUser.Root && role == AuthRole.Root)
            return EtcdErrors.InvalidAuthManagement;

        if (!_current.Users.TryGetValue(name, out AuthUser? user))
            return EtcdErrors.UserNotFound;

        if (!user.Roles.Contains(role))
            return EtcdErrors.RoleNotGranted;

        PutUser(user.WithRoles([.. user.Roles.Where(r => r != role)], _current.Roles));
        return null;
    }

    public EtcdError? AddRole(string name)
    {
        if (string.IsNullOrEmpty(name))
            return EtcdErrors.RoleEmpty;

        if (_current.Roles.ContainsKey(name))
            return EtcdErrors.RoleAlreadyExists;

        PutRole(new AuthRole(name, []));
        return null;
    }

    /// <summary>Deletes a role and revokes it from all users.</summary>
    public EtcdError? DeleteRole(string name)
    {
        if (_current.IsEnabled && name == AuthRole.Root)
            return EtcdErrors.InvalidAuthManagement;

        if (!_current.Roles.ContainsKey(name))
            return EtcdErrors.RoleNotFound;

        ImmutableSortedDictionary<string, AuthRole> roles = _current.Roles.Remove(name);
        ImmutableSortedDictionary<string, AuthUser> users = _current.Users.SetItems(_current.Users.Values
            .Where(u => u.Roles.Contains(name))
            .Select(u => KeyValuePair.Create(u.Name, u.WithRoles([.. u.Roles.Where(r => r != name)], roles))));
        Publish(_current.With(users, roles));
        return null;
    }

    /// <summary>Grants a permission to a role, or changes the existing one for the same keys.</summary>
    /// <param name="name">The role.</param>
    /// <param name="permission">The permission; null if the request had none.</param>
    public EtcdError? GrantPermission(string name, KeyPermission? permission)
    {
        if (permission is null)
            return EtcdErrors.PermissionNotGiven;

        if (!KeyPermission.IsValidRange(permission.Key, permission.RangeEnd))
            return EtcdErrors.InvalidAuthManagement;

        if (!_current.Roles.TryGetValue(name, out AuthRole? role))
            return EtcdErrors.RoleNotFound;

        PutRole(role.With(permission));
        return null;
    }

    /// <summary>Revokes a permission from a role.</summary>
    /// <param name="name">The role.</param>
    /// <param name="key">The first key, exactly as granted.</param>
    /// <param name="rangeEnd">The end, exactly as granted.</param>
    public EtcdError? RevokePermission(string name, byte[] key, byte[] rangeEnd)
    {
        if (!_current.Roles.TryGetValue(name, out AuthRole? role))
            return EtcdErrors.RoleNotFound;

        AuthRole left = role.Without(key, rangeEnd);
        if (ReferenceEquals(left, role))
            return EtcdErrors.PermissionNotGranted;

        PutRole(left);
        return null;
    }

    private void PutUser(AuthUser user) => Publish(_current.With(users: _current.Users.SetItem(user.Name, user)));

    private void PutRole(AuthRole role)
    {
        ImmutableSortedDictionary<string, AuthRole> roles = _current.Roles.SetItem(role.Name, role);
        ImmutableSortedDictionary<string, AuthUser> users = _current.Users.SetItems(_current.Users.Values
            .Where(u => u.Roles.Contains(role.Name))
            .Select(u => KeyValuePair.Create(u.Name, u.WithRoles(u.Roles, roles))));
        Publish(_current.With(users, roles));
    }

    private void Publish(AuthSnapshot state)
    {
        OnChanging?.Invoke(state);
        Volatile.Write(ref _current, state);
    }
}
