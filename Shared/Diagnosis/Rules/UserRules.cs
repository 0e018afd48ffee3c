using System.Globalization;
using Etcd.Ctl.Cluster.Restores;
using Etcd.Ctl.Diagnosis.Survey;
using Etcd.Protocol.Authpb;
using Etcd.Protocol.Usagepb;
using Google.Protobuf;
using static Etcd.Protocol.Usagepb.UserDifference.Types;

namespace Etcd.Ctl.Diagnosis.Rules;

/// <summary>Managed users that differ from their declaration, unfinished rotations, and problems with token issuers.</summary>
internal static class UserRules
{
    public static IEnumerable<Finding> OfDeclarations(ClusterFacts facts)
    {
        ILookup<bool, EndpointFacts> superseded = facts.Running.Where(static e => e.ManagedUsers is { Declared: true }).ToLookup(static e => e.ManagedUsers!.Superseded);
        // An older declaration is no guide while the member with the newer one may return.
        EndpointFacts? newest = superseded[superseded[true].Count() >= Math.Max(1, facts.Members.Count)].FirstOrDefault();
        if (superseded[true].Any() && newest is not { ManagedUsers.Superseded: true })
        {
            yield return Finding.Warning(
                "declarations-differ",
                $"The managed users that {(newest is null ? "another member" : facts.NameOf(newest))} declares were applied last. "
                + $"The declaration differs on {string.Join(", ", superseded[true].Select(facts.NameOf))}.",
                "Check which declaration is right, and deploy it to all members.");
        }

        foreach (IGrouping<string, UserDifference> user in newest?.ManagedUsers!.Differences.GroupBy(static d => d.User) ?? [])
        {
            (string Text, string[] Commands)[] differences = [.. user.Select(d => Describe(d, hasRole: user.All(static other => other.Kind != Kind.RoleNotGranted)))];
            string[] commands = [.. differences.SelectMany(static d => d.Commands).Select(static command => "etcdctl " + command)];
            string prompt = user.Any(static d => d is { NoPassword: false, Kind: Kind.UserMissing or Kind.PasswordDiffers })
                ? ", with the declared password at any prompt"
                : "";
            yield return Finding.Warning(
                "managed-user-differs",
                $"The user {Word(user.Key)} differs from its declaration: {string.Join("; ", differences.Select(static d => d.Text))}.",
                commands.Length == 0 ? ["Correct or remove the declared previous password: docs/auth.md#rotate-a-password"] :
                [
                    "If that is intended, as after a leak, change the declaration to match: docs/auth.md#managed-users",
                    new Step($"Otherwise, return to the declaration{prompt}:", commands),
                ]);
        }
    }

    public static IEnumerable<Finding> OfRotations(ClusterFacts facts) =>
        from member in facts.Running
        from overlap in member.ManagedUsers?.Overlaps.AsEnumerable() ?? []
        group overlap by overlap.User into user
        let last = user.MaxBy(static o => o.LastSignIn)
        let used = user.Max(static o => o.LastTokenUse)
        select Finding.Warning(
            "password-overlap",
            $"The previous password of {Word(user.Key)} still works. "
            + (last.LastSignIn == 0 ? "No member has seen a sign-in with it since it started." : $"Its last sign-in was at {Time(last.LastSignIn)}, from {last.Address}.")
            + (used == 0 ? "" : $" A token that it got was last used at {Time(used)}."),
            "Once all instances have the new password, remove the previous one from the members: docs/auth.md#rotate-a-password");

    public static IEnumerable<Finding> OfIssuers(ClusterFacts facts) =>
        from member in facts.Running
        from problem in member.ManagedUsers?.IssuerProblems.AsEnumerable() ?? []
        group facts.NameOf(member) by problem into members
        select Finding.Warning(
            "token-issuer",
            // The cause may quote an issuer's response.
            $"{string.Concat(members.Key.Where(static c => !char.IsControl(c)))} Reported by {string.Join(", ", members)}.",
            "Correct --auth-issuers, restore the issuer, or add the missing user with --no-password: docs/auth.md#external-tokens");

    public static IEnumerable<Finding> OfTokenRules(ClusterFacts facts)
    {
        string[] groups =
        [
            .. from member in facts.Running
               where member.ManagedUsers is { IssuerRulesHash.Length: > 0 }
               group facts.NameOf(member) by member.ManagedUsers!.IssuerRulesHash into members
               select $"{Word(members.Key)} on {string.Join(", ", members)}",
        ];
        if (groups.Length > 1)
        {
            yield return Finding.Warning(
                "token-rules-differ",
                $"The members have different rules for external tokens, so a token works wherever its rule remains: {string.Join("; ", groups)}.",
                "Give all members the same --auth-issuers. To stop a token at once: docs/auth.md#a-credential-has-leaked");
        }
    }

    private static (string Text, string[] Commands) Describe(UserDifference difference, bool hasRole)
    {
        (string user, string role) = (Word(difference.User), Word("managed:" + difference.User));
        Permission permission = difference.Permission ?? new();
        string access = permission.PermType.ToString().ToLowerInvariant();
        string key = Word(permission.Key);
        string range = permission.RangeEnd.Span switch
        {
            [] => $"-- {key}",
            [0] => $"--from-key -- {(permission.Key.Span is [0] ? "''" : key)}",
            _ => $"-- {key} {Word(permission.RangeEnd)}",
        };
        string[] regrant = hasRole ? [$"user grant-role {user} {role}"] : [];
        return difference.Kind switch
        {
            Kind.UserMissing when difference.NoPassword => ("it was deleted", [$"user add {user} --no-password"]),
            Kind.PasswordDiffers when difference.NoPassword => ("it has a password", [$"user delete {user}", $"user add {user} --no-password", .. regrant]),
            Kind.UserMissing => ("it was deleted", [$"user add {user}"]),
            Kind.PasswordDiffers => ("it has another password", [$"user passwd {user}"]),
            Kind.PreviousPasswordDiffers => ("the previous password that still works is not the declared one", []),
            Kind.RoleMissing => ("its role was deleted", [$"role add {role}"]),
            Kind.RoleNotGranted => ("it lacks its role", [$"user grant-role {user} {role}"]),
            Kind.PermissionMissing => ($"its access to {key} is not {access}", [$"role grant-permission {role} {access} --prefix -- {key}"]),
            Kind.PermissionUndeclared => ($"it also has {access} access to {key}", [$"role revoke-permission {role} {range}"]),
            Kind.UserUndeclared => ("it is not declared", [$"user delete {user}"]),
            _ => ("this etcdctl is too old to say how", [$"user get {user} --detail"]),
        };
    }

    private static string Time(long seconds) => DateTimeOffset.FromUnixTimeSeconds(seconds).ToString("u", CultureInfo.InvariantCulture);

    public static string Word(string text) => Word(ByteString.CopyFromUtf8(text));

    /// <summary>Quotes bytes for a shell, and keeps control characters from the terminal.</summary>
    private static string Word(ByteString bytes) => bytes.ToStringUtf8().Any(static c => char.IsControl(c) || c == '\uFFFD')
        ? $"$'{string.Concat(bytes.Select(static b => $"\\x{b:x2}"))}'"
        : ShellQuoting.Of(bytes.ToStringUtf8());
}
