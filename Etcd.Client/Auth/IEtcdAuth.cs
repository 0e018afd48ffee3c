namespace Etcd.Client;

/// <summary>Manages users, roles and permissions. Namespaces do not apply: ranges are those of the whole store. Safe for concurrent use.</summary>
/// <example>
/// <code>
/// await client.Auth.AddUserAsync("root", "secret");
/// await client.Auth.GrantRoleAsync("root", "root");
/// await client.Auth.AddRoleAsync("app");
/// await client.Auth.GrantPermissionAsync("app", EtcdPermissionType.ReadWrite, EtcdRange.Prefix("app/"));
/// await client.Auth.AddUserAsync("app", "secret too");
/// await client.Auth.GrantRoleAsync("app", "app");
/// await client.Auth.EnableAsync();
/// </code>
/// </example>
public interface IEtcdAuth
{
    /// <summary>Turns authentication on. The user "root" must exist and have the role "root".</summary>
    ValueTask EnableAsync(EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Turns authentication off.</summary>
    ValueTask DisableAsync(EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Gets whether authentication is on.</summary>
    ValueTask<EtcdAuthStatus> GetStatusAsync(EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Gets a token for a user. The client does this itself for the user in its options.</summary>
    ValueTask<string> AuthenticateAsync(string user, string password, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Adds a user.</summary>
    /// <param name="user">The name.</param>
    /// <param name="password">The password; null for a user who signs in with a client certificate only.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    ValueTask AddUserAsync(string user, string? password, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Lists the roles of a user. With the token of an external issuer, an empty name means the caller.</summary>
    ValueTask<IReadOnlyList<string>> GetUserRolesAsync(string user, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Lists all users.</summary>
    ValueTask<IReadOnlyList<string>> ListUsersAsync(EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Deletes a user.</summary>
    ValueTask DeleteUserAsync(string user, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Changes a user's password.</summary>
    ValueTask ChangePasswordAsync(string user, string password, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Grants a role to a user.</summary>
    ValueTask GrantRoleAsync(string user, string role, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Revokes a role from a user.</summary>
    ValueTask RevokeRoleAsync(string user, string role, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Adds a role.</summary>
    ValueTask AddRoleAsync(string role, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Lists the permissions of a role.</summary>
    ValueTask<IReadOnlyList<EtcdPermission>> GetPermissionsAsync(string role, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Lists all roles.</summary>
    ValueTask<IReadOnlyList<string>> ListRolesAsync(EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Deletes a role.</summary>
    ValueTask DeleteRoleAsync(string role, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Grants a role a permission on a range. It replaces the role's permission on the same range.</summary>
    ValueTask GrantPermissionAsync(string role, EtcdPermissionType type, EtcdRange range, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Revokes a role's permission on a range.</summary>
    ValueTask RevokePermissionAsync(string role, EtcdRange range, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);
}
