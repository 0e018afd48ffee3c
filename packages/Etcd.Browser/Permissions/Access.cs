using Etcd.Browser.Stores;
using Etcd.Client;

namespace Etcd.Browser.Permissions;

/// <summary>A user's permissions. They decide what pages request and offer; the members enforce them.</summary>
internal sealed class Access
{
    private const string RootRole = "root";
    private const string Reports = "config-status/";

    private Access(IReadOnlyList<Role> roles, EtcdKey keyNamespace = default)
    {
        Roles = roles;
        IsRoot = roles.Any(static role => role.Name == RootRole);
        Readable = RangesWithout(EtcdPermissionType.Write).InNamespace(keyNamespace);
        Writable = RangesWithout(EtcdPermissionType.Read).InNamespace(keyNamespace);
        ReportingServices = Readable.Covers(Reports) ? null :
        [
            .. from range in Readable.Within(EtcdRange.Prefix(Reports))
               let service = range.Start.ToString()[Reports.Length..].Split('/')[0]
               where Readable.Covers($"{Reports}{service}/")
               select service,
        ];
    }

    /// <summary>The permissions of root, and of everybody while authentication is disabled.</summary>
    public static Access Full { get; } = new([new(RootRole, [])]);

    public static Access None { get; } = new([]);

    public IReadOnlyList<Role> Roles { get; }

    public bool IsRoot { get; }

    public KeyRanges Readable { get; }

    public KeyRanges Writable { get; }

    /// <summary>The services whose status reports are readable; null for all.</summary>
    public IReadOnlyList<string>? ReportingServices { get; }

    /// <summary>Every user may read its own roles.</summary>
    public static async Task<Access> ReadAsync(IEtcdAuth auth, string user, EtcdKey keyNamespace, CancellationToken cancellationToken)
    {
        IReadOnlyList<string> names = await auth.GetUserRolesAsync(user, null, cancellationToken);
        if (names.Contains(RootRole))
            return Full;

        List<Role> roles = [];
        foreach (string name in names)
            roles.Add(new(name, await auth.GetPermissionsAsync(name, null, cancellationToken)));

        return new(roles, keyNamespace);
    }

    /// <summary>Whether the user may both read and write, as every conditional write needs.</summary>
    public bool MayChange(EtcdRange range) => Readable.Covers(range) && Writable.Covers(range);

    private KeyRanges RangesWithout(EtcdPermissionType type) => IsRoot
        ? KeyRanges.All
        : new(from role in Roles from permission in role.Permissions where permission.Type != type select permission.Range);
}

internal sealed record Role(string Name, IReadOnlyList<EtcdPermission> Permissions);
