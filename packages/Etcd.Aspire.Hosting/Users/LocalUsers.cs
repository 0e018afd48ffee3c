using Etcd.Client;
using Etcd.Protocol.Errors;

namespace Aspire.Hosting.Users;

/// <summary>
/// Provisions root and the services' users in a local run, like the server's --initial-root-password and --managed-users. It uses the
/// client API, because local members may run etcd. Safe to repeat after an interruption.
/// </summary>
internal static class LocalUsers
{
    private const string RolePrefix = "managed:";

    // Passwords are hashed slowly on purpose, which takes seconds on a busy machine.
    private static readonly EtcdCallOptions LongTimeout = new() { Timeout = TimeSpan.FromMinutes(1) };

    /// <summary>Enables authentication with this password for root. Does nothing if it is already enabled.</summary>
    public static async Task EnableAuthAsync(IEtcdAuth auth, string password, CancellationToken cancellationToken)
    {
        const string root = EtcdClusterResource.RootUser;
        if ((await auth.GetStatusAsync(LongTimeout, cancellationToken)).IsEnabled)
            return;

        await TryAsync(() => auth.AddRoleAsync(root, LongTimeout, cancellationToken), EtcdErrorId.RoleAlreadyExists);
        await SetUserAsync(auth, root, password, root, cancellationToken);
        await auth.EnableAsync(LongTimeout, cancellationToken);
    }

    public static async Task ProvisionAsync(IEtcdAuth auth, IReadOnlyList<ServiceUser> users, CancellationToken cancellationToken)
    {
        IEnumerable<string> unlisted = (await auth.ListRolesAsync(LongTimeout, cancellationToken))
            .Where(static role => role.StartsWith(RolePrefix, StringComparison.Ordinal))
            .Except(users.Select(static user => RolePrefix + user.UserName));
        foreach (string role in unlisted)
        {
            await TryAsync(() => auth.DeleteUserAsync(role[RolePrefix.Length..], LongTimeout, cancellationToken), EtcdErrorId.UserNotFound);
            await auth.DeleteRoleAsync(role, LongTimeout, cancellationToken);
        }

        foreach (ServiceUser user in users)
        {
            string role = RolePrefix + user.UserName;
            await TryAsync(() => auth.AddRoleAsync(role, LongTimeout, cancellationToken), EtcdErrorId.RoleAlreadyExists);
            EtcdPermission[] wanted = [.. user.Prefixes.Select(static p => new EtcdPermission(p.Value, EtcdRange.Prefix(p.Key)))];
            IReadOnlyList<EtcdPermission> granted = await auth.GetPermissionsAsync(role, LongTimeout, cancellationToken);
            foreach (EtcdPermission surplus in granted.Except(wanted))
                await auth.RevokePermissionAsync(role, surplus.Range, LongTimeout, cancellationToken);

            foreach (EtcdPermission missing in wanted.Except(granted))
                await auth.GrantPermissionAsync(role, missing.Type, missing.Range, LongTimeout, cancellationToken);

            await SetUserAsync(auth, user.UserName, await user.Password.GetValueAsync(cancellationToken) ?? "", role, cancellationToken);
        }
    }

    private static async Task SetUserAsync(IEtcdAuth auth, string user, string password, string role, CancellationToken cancellationToken)
    {
        if (!await TryAsync(() => auth.AddUserAsync(user, password, LongTimeout, cancellationToken), EtcdErrorId.UserAlreadyExists))
            await auth.ChangePasswordAsync(user, password, LongTimeout, cancellationToken);

        await auth.GrantRoleAsync(user, role, LongTimeout, cancellationToken);
    }

    /// <summary>Returns false if the call fails for this reason.</summary>
    private static async Task<bool> TryAsync(Func<ValueTask> call, EtcdErrorId reason)
    {
        try
        {
            await call();
            return true;
        }
        catch (EtcdException e) when (e.ErrorId == reason)
        {
            return false;
        }
    }
}
