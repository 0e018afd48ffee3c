using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Etcd.Protocol.Authpb;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Google.Protobuf;

namespace Etcd.Server.Api.Provisioning;

/// <summary>
/// A record in which the cluster remembers --managed-users. Each record is stored as the key of a permission, in a role that no user
/// has. So etcd and every release replicate, back up and restore it with the users. The format is in docs/internals/managed-users.md.
/// </summary>
/// <param name="Kind">One of this type's constants.</param>
/// <param name="Name">The name of a member or a user.</param>
/// <param name="Revision">The auth revision that its writer saw. Of several records, the one with the highest revision counts.</param>
/// <param name="Values">Words without spaces.</param>
internal sealed record ManagedUserRecord(string Kind, string Name, ulong Revision, params string[] Values)
{
    public const string Role = "managed@records";

    /// <summary>A hash of the declaration with which a member last started.</summary>
    public const string Member = "member";

    /// <summary>A user's last declaration: hashes of the password and the previous password, and a digest of each grant.</summary>
    public const string User = "user";

    /// <summary>Two hashes. While the first is the user's stored one, the second works too.</summary>
    public const string Overlap = "overlap";

    /// <summary>A placeholder for a hash; it matches no password.</summary>
    public const string None = "-";

    private static readonly ConditionalWeakTable<AuthRole, ManagedUserRecord[]> Parsed = [];

    public AuthChange Add => Change(RaftCommandKind.AuthRoleGrantPermission, new AuthRoleGrantPermissionRequest { Name = Role, Perm = new Permission { Key = Key } });

    public AuthChange Remove => Change(RaftCommandKind.AuthRoleRevokePermission, new AuthRoleRevokePermissionRequest { Role = Role, Key = Key });

    private ByteString Key =>
        ByteString.CopyFromUtf8(string.Create(CultureInfo.InvariantCulture, $"{Kind} {Uri.EscapeDataString(Name)} {Revision} {string.Join(' ', Values)}"));

    public string this[int index] => Values.ElementAtOrDefault(index) ?? None;

    /// <summary>The records of a kind, the newest first.</summary>
    public static IEnumerable<ManagedUserRecord> All(AuthSnapshot state, string kind, string? name = null) => state.Roles.TryGetValue(Role, out AuthRole? role)
        ? Parsed.GetValue(role, static role => [.. role.Permissions.Select(Parse).OfType<ManagedUserRecord>().OrderByDescending(static r => r.Revision)])
            .Where(record => record.Kind == kind && (name is null || record.Name == name))
        : [];

    /// <summary>The hashes that are accepted besides a user's stored hash. Any password change, by anyone, invalidates them.</summary>
    public static IEnumerable<string> NewHashesOf(AuthSnapshot state, AuthUser user) =>
        All(state, Overlap, user.Name).Where(record => Ascii.Equals(user.PasswordHash, record[0])).Select(static record => record[1]);

    /// <summary>Whether a request concerns the records, whose hashes must stay out of logs.</summary>
    public static bool IsIn(IMessage request) =>
        request is AuthRoleAddRequest { Name: Role } or AuthRoleGrantPermissionRequest { Name: Role } or AuthRoleRevokePermissionRequest { Role: Role };

    private AuthChange Change(RaftCommandKind kind, IMessage request) => new(kind, request) { OverlapOf = Kind == Overlap ? Name : null };

    // Only what Remove can name counts: a permission that somebody has added by hand must not block a start.
    private static ManagedUserRecord? Parse(KeyPermission permission) =>
        Encoding.UTF8.GetString(permission.Key).Split(' ') is [var kind, var name, var number, .. var values]
        && ulong.TryParse(number, CultureInfo.InvariantCulture, out ulong revision)
        && new ManagedUserRecord(kind, Uri.UnescapeDataString(name), revision, values) is var record && permission.IsAbout(record.Key.Span, [])
            ? record
            : null;
}
