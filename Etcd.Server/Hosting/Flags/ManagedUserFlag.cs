using System.Text;
using Etcd.Server.Auth;
using Etcd.Server.Primitives;
using static Etcd.Server.Hosting.Flags.FlagChecks;

namespace Etcd.Server.Hosting.Flags;

/// <summary>
/// Parses --managed-users, such as <c>orders:read:config/,orders:readwrite:orders/</c>. Prefixes are percent-encoded. Each password has its
/// own variable, because deployment tools substitute secrets without escaping them.
/// </summary>
internal static class ManagedUserFlag
{
    private const string PasswordPrefix = "ETCD_MANAGED_PASSWORD_";
    private const string PreviousPasswordPrefix = "ETCD_MANAGED_PREVIOUS_PASSWORD_";

    /// <summary>The variables that hold a user's secrets.</summary>
    public static string[] VariablesOf(string user) => [Variable(PasswordPrefix, user), Variable(PreviousPasswordPrefix, user)];

    /// <exception cref="FlagException">A grant is malformed, a password is missing, or a previous one has no user.</exception>
    public static ManagedUser[] Parse(string grants, IReadOnlyDictionary<string, string> environment, string tokenUsers = "")
    {
        string[] passwordless = tokenUsers.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        ManagedUser[] users =
        [
            .. grants.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                .Select(ParseGrant)
                .GroupBy(static grant => grant.User, static grant => grant.Permission)
                .Select(user => Declare(user.Key, [.. Widest(user)], !passwordless.Contains(user.Key), environment)),
        ];
        string? undeclared = passwordless.Except(users.Select(static user => user.Name)).FirstOrDefault();
        Require(undeclared is null, $"--managed-token-users: {undeclared} is not in --managed-users");

        // If the previous password's variable is misspelled, the new password would lock out every running instance.
        string? misspelled = environment.Keys.Except(users.SelectMany(static user => VariablesOf(user.Name)))
            .FirstOrDefault(name => name.StartsWith("ETCD_MANAGED_PREV", StringComparison.Ordinal) && environment[name].Length > 0);
        Require(misspelled is null, $"{misspelled} is not {PreviousPasswordPrefix}<USER> for a user in --managed-users; correct or remove it");
        return users;
    }

    private static (string User, KeyPermission Permission) ParseGrant(string grant)
    {
        if (grant.Split(':', 3) is not [{ Length: > 0 } user, ("read" or "readwrite") and var access, { Length: > 0 } prefix])
            throw new FlagException($"--managed-users: expected USER:read:PREFIX or USER:readwrite:PREFIX, but got {grant}");

        Require(
            user != AuthUser.Root && user.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-'),
            $"--managed-users: a name consists of lowercase letters, digits and hyphens, and is not root, but got {user}");
        byte[] key = Encoding.UTF8.GetBytes(Uri.UnescapeDataString(prefix));
        // UTF-8 has no byte 0xFF, so this cannot overflow.
        byte[] end = [.. key[..^1], (byte)(key[^1] + 1)];
        return (user, new KeyPermission(access == "read" ? PermissionKind.Read : PermissionKind.ReadWrite, key, end));
    }

    // A role has one permission per range.
    private static IEnumerable<KeyPermission> Widest(IEnumerable<KeyPermission> permissions) =>
        permissions.OrderByDescending(static p => p.Kind).DistinctBy(static p => Convert.ToHexString(p.Key));

    private static ManagedUser Declare(string name, KeyPermission[] permissions, bool hasPassword, IReadOnlyDictionary<string, string> environment)
    {
        if (!hasPassword)
        {
            string? given = VariablesOf(name).FirstOrDefault(secret => environment.GetValueOrDefault(secret, "").Length > 0);
            Require(given is null, $"{name} is in --managed-token-users, so it has no password, but {given} is set");
            return new ManagedUser(name, ManagedUser.NoPassword, permissions);
        }

        var user = new ManagedUser(name, Password(Variable(PasswordPrefix, name), environment), permissions);
        string variable = Variable(PreviousPasswordPrefix, name);
        string previous = environment.GetValueOrDefault(variable, "");
        return previous.Length == 0 || previous == user.Password.Value ? user : user with { PreviousPassword = Password(variable, environment) };
    }

    private static string Variable(string prefix, string user) => prefix + user.ToUpperInvariant().Replace('-', '_');

    private static Secret Password(string variable, IReadOnlyDictionary<string, string> environment)
    {
        string password = environment.GetValueOrDefault(variable, "");
        Require(password.Length > 0 && !PasswordHash.IsTooLong(password), $"{variable} must have 1 to {PasswordHash.PasswordBytesMax} bytes");
        return new Secret(password);
    }
}
