namespace Etcd.Server.Auth;

/// <summary>A user with the combined permissions of all roles. Immutable.</summary>
internal sealed record AuthUser
{
    private readonly KeyRanges _reads;
    private readonly KeyRanges _writes;

    /// <summary>Creates a user.</summary>
    /// <param name="name">The name.</param>
    /// <param name="passwordHash">The password's bcrypt hash; empty if there is none.</param>
    /// <param name="roles">The names of the roles, sorted by their bytes.</param>
    /// <param name="noPassword">Whether the user has no password; null in records of old etcd versions.</param>
    /// <param name="existing">The existing roles; granted roles that do not exist have no effect.</param>
    internal AuthUser(string name, byte[] passwordHash, IReadOnlyList<string> roles, bool? noPassword, IReadOnlyDictionary<string, AuthRole> existing)
    {
        Name = name;
        PasswordHash = passwordHash;
        Roles = roles;
        NoPassword = noPassword;
        IsRoot = roles.Contains(AuthRole.Root);
        KeyPermission[] granted = [.. roles.Where(existing.ContainsKey).SelectMany(r => existing[r].Permissions)];
        _reads = KeyRanges.Of(granted.Where(p => p.Allows(KeyAccess.Read)));
        _writes = KeyRanges.Of(granted.Where(p => p.Allows(KeyAccess.Write)));
    }

    /// <summary>The name of the user that must exist before auth can be enabled.</summary>
    public const string Root = "root";

    public string Name { get; }

    /// <summary>The password's bcrypt hash; empty if there is none.</summary>
    public byte[] PasswordHash { get; init; }

    /// <summary>
    /// An auth revision since which the user has had this password. etcd's records lack it, so after a restart it may be later than the change.
    /// It differs between members: apply must not depend on it.
    /// </summary>
    public required ulong PasswordRevision { get; init; }

    /// <summary>The names of the roles, sorted by their bytes.</summary>
    public IReadOnlyList<string> Roles { get; }

    /// <summary>Whether the user has no password and signs in by certificate only; null if unknown.</summary>
    public bool? NoPassword { get; }

    public bool IsRoot { get; }

    /// <summary>Whether the user's roles allow the access to all requested keys.</summary>
    /// <param name="access">The kind of access.</param>
    /// <param name="key">The key, or the first of the range.</param>
    /// <param name="rangeEnd">Empty for a single key, a zero byte for no end.</param>
    public bool May(KeyAccess access, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd) =>
        IsRoot || (access == KeyAccess.Read ? _reads : _writes).Contain(key, rangeEnd);

    internal AuthUser WithRoles(IReadOnlyList<string> roles, IReadOnlyDictionary<string, AuthRole> existing) =>
        new(Name, PasswordHash, roles, NoPassword, existing) { PasswordRevision = PasswordRevision };
}
