using System.Collections.Immutable;
using Etcd.Protocol.Errors;

namespace Etcd.Server.Auth;

/// <summary>
/// Users, roles and the enabled flag as of one applied entry, and the permission checks based on them. Immutable: compare references
/// to see whether anything has changed. Thread-safe.
/// </summary>
internal sealed class AuthSnapshot
{
    /// <summary>The state of a new cluster. etcd's revisions start at 1.</summary>
    public static AuthSnapshot Initial { get; } = new();

    public bool IsEnabled => WasEnabled ?? false;

    /// <summary>As <see cref="IsEnabled"/>; null if auth was never enabled, in which case the database has no record of it.</summary>
    public bool? WasEnabled { get; init; }

    /// <summary>Incremented by changes of users and roles.</summary>
    public ulong Revision { get; init; } = 1;

    /// <summary>The users, sorted by the bytes of their names.</summary>
    public ImmutableSortedDictionary<string, AuthUser> Users { get; init; } = ImmutableSortedDictionary.Create<string, AuthUser>(Utf8Order.Instance);

    /// <summary>The roles, sorted by the bytes of their names.</summary>
    public ImmutableSortedDictionary<string, AuthRole> Roles { get; init; } = ImmutableSortedDictionary.Create<string, AuthRole>(Utf8Order.Instance);

    /// <summary>Checks whether a user has the root role.</summary>
    /// <returns>The error; null if allowed.</returns>
    public EtcdError? CheckAdmin(AuthInfo who)
    {
        if (!IsEnabled)
            return null;

        if (string.IsNullOrEmpty(who.Username))
            return EtcdErrors.UserEmpty;

        if (!Users.TryGetValue(who.Username, out AuthUser? user))
            return EtcdErrors.UserNotFound;

        return user.IsRoot ? null : EtcdErrors.PermissionDenied;
    }

    /// <summary>Whether the user still exists, with the password that it had when it was identified.</summary>
    public bool HasSamePassword(AuthInfo who) => Users.TryGetValue(who.Username, out AuthUser? user) && user.PasswordRevision <= who.Revision;

    public bool HasRole(string username, string role) => Users.TryGetValue(username, out AuthUser? user) && user.Roles.Contains(role);

    internal AuthSnapshot With(
        ImmutableSortedDictionary<string, AuthUser>? users = null, ImmutableSortedDictionary<string, AuthRole>? roles = null, bool? enabled = null) => new()
        {
            WasEnabled = enabled ?? WasEnabled,
            Revision = Revision + 1,
            Users = users ?? Users,
            Roles = roles ?? Roles,
        };
}
