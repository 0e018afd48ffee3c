using Etcd.Server.Primitives;

namespace Etcd.Server.Auth;

/// <summary>A user that the deployment declares (--managed-users).</summary>
internal sealed record ManagedUser(string Name, Secret Password, IReadOnlyList<KeyPermission> Permissions)
{
    /// <summary>The name of a managed user's role is this prefix plus the user's name. That role marks the user as managed.</summary>
    public const string RolePrefix = "managed:";

    /// <summary>The password of a user in --managed-token-users. No sign-in matches it.</summary>
    public static readonly Secret NoPassword = new("");

    public string Role => RolePrefix + Name;

    /// <summary>The password that is being replaced; never equal to <see cref="Password"/>.</summary>
    public Secret? PreviousPassword { get; init; }
}
