namespace Etcd.Server.Auth;

/// <summary>A user that the deployment declares (--managed-users). Not a record, whose ToString would print the password.</summary>
internal sealed class ManagedUser(string name, string password, IReadOnlyList<KeyPermission> permissions)
{
    /// <summary>Precedes the user's name in that of its role, and so marks the user as managed.</summary>
    public const string RolePrefix = "managed:";

    public string Name => name;

    public string Role => RolePrefix + name;

    public string Password => password;

    public IReadOnlyList<KeyPermission> Permissions => permissions;
}
