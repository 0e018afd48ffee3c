using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Aspire.Hosting.Users;
using Etcd.Client;
using Etcd.Server.Tls.Trust;

namespace Aspire.Hosting.Publish;

/// <summary>The members' settings for <see cref="EtcdSingleSignOn"/>.</summary>
/// <param name="Groups">The groups of each user. These users have no password.</param>
/// <param name="Issuers">The value of --auth-issuers, in base64 because publishers expand braces.</param>
internal sealed record PublishedSignOn(ILookup<string, EtcdUserGroup> Groups, string Issuers)
{
    public IEnumerable<string> Users => Groups.Select(static user => user.Key);

    public static PublishedSignOn Of(EtcdSingleSignOn signOn)
    {
        // Validate here: a mistake that only the members detect would stop them all.
        string tokenIssuer = signOn.AccessTokenIssuer ?? signOn.Issuer;
        if (!IsIssuer(signOn.Issuer) || !IsIssuer(tokenIssuer))
            throw new ArgumentException("The issuer must be an https URL, without credentials or a query.", nameof(signOn));
        if (signOn is { AccessTokenIssuer: not null, Audience: null })
            throw new ArgumentException("AccessTokenIssuer needs an Audience: without one, the members get ID tokens.", nameof(signOn));
        if (signOn.Groups.Count == 0 || signOn.Groups.Any(static g => g.Owns.Count + g.Views.Count + g.Read.Count + g.ReadWrite.Count + g.EditSettings.Count == 0))
            throw new ArgumentException("Single sign-on needs a group, and each group a service or a prefix.", nameof(signOn));

        string audience = signOn.Audience ?? signOn.ClientId;
        IEnumerable<string> ofGroups = signOn.Groups.SelectMany(static g => (string[])[g.UserName, g.Claim, g.Value, .. g.Read, .. g.ReadWrite, .. g.EditSettings]);
        string[] ofProvider = [signOn.ClientId, audience, signOn.NameClaim, .. signOn.Scopes, .. signOn.Parameters.Keys, .. signOn.Parameters.Values];
        if (ofGroups.Concat(ofProvider).Any(string.IsNullOrWhiteSpace))
            throw new ArgumentException("No client ID, audience, scope, parameter, name, claim, value or prefix may be empty.", nameof(signOn));

        var issuer = new JsonObject
        {
            ["issuer"] = tokenIssuer,
            ["audience"] = audience,
            ["nameClaim"] = signOn.NameClaim,
            ["rules"] = new JsonArray([.. signOn.Groups.Select(g => new JsonObject { ["claims"] = new JsonObject { [g.Claim] = g.Value }, ["user"] = NameOf(g) })]),
        };
        if (CaOf(signOn) is { } ca)
            issuer["caFile"] = ca;

        return new PublishedSignOn(
            signOn.Groups.ToLookup(NameOf),
            "base64:" + Convert.ToBase64String(Encoding.UTF8.GetBytes(new JsonObject { ["issuers"] = new JsonArray(issuer) }.ToJsonString())));

        static bool IsIssuer(string text) =>
            Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url is { Scheme: "https", UserInfo: "", Query: "", Fragment: "" };

        static string NameOf(EtcdUserGroup group) => ServiceUser.NameFrom(group.UserName, nameof(signOn));
    }

    /// <summary>The provider's CA, as members and the browser take it in place of a file.</summary>
    public static string? CaOf(EtcdSingleSignOn? signOn)
    {
        try
        {
            return signOn?.CaData is { Length: > 0 } data
                ? "base64:" + Convert.ToBase64String(Encoding.UTF8.GetBytes(PemFiles.Inline(data).ExportCertificatePems()))
                : null;
        }
        catch (CryptographicException e)
        {
            throw new ArgumentException(e.Message, nameof(signOn), e);
        }
    }

    /// <summary>Returns why a group would get access to the wrong keys; null if all groups are fine.</summary>
    public string? FindProblem(EtcdClusterResource cluster)
    {
        if (cluster.Users.Find(user => Groups.Contains(user.UserName)) is { } shared)
            return $"'{shared.UserName}' is the user of both a service and a group of people.";

        IEnumerable<string> problems =
            from user in Groups
            from name in user.SelectMany(static g => g.Owns.Concat(g.Views))
            let problem = Teams.FindProblem(name ?? "", cluster.Services)
            where problem is not null
            select $"The group '{user.Key}' cannot own or view '{name}': that {problem}.";
        return problems.FirstOrDefault();
    }

    /// <summary>The users' entries in --managed-users.</summary>
    public IEnumerable<string> Grants(IReadOnlyList<DeclaredService> services) => Groups.SelectMany(user => GrantsOf(user, services));

    /// <summary>A prefix of <see cref="EtcdUserGroup.EditSettings"/>, with its final slash.</summary>
    public static string AsFolder(string prefix) => prefix.EndsWith('/') ? prefix : prefix + "/";

    private static IEnumerable<string> GrantsOf(IGrouping<string, EtcdUserGroup> user, IReadOnlyList<DeclaredService> services)
    {
        TeamKeys[] owned = [.. user.SelectMany(static g => g.Owns).SelectMany(name => Teams.KeysOf(name, services))];
        TeamKeys[] viewed = [.. user.SelectMany(static g => g.Views).SelectMany(name => Teams.KeysOf(name, services))];
        string[] write =
        [
            .. user.SelectMany(static g => g.ReadWrite.Concat(g.EditSettings.Select(AsFolder).SelectMany(TeamKeys.WithRecords)))
                .Union(owned.SelectMany(static keys => keys.Owned)),
        ];
        return user.SelectMany(static g => g.EditSettings.Count > 0 ? g.Read.Append("config-status/") : g.Read)
            .Concat(owned.Concat(viewed).SelectMany(static keys => keys.Read.Concat(keys.Owned)))
            .Except(write)
            .Select(prefix => ServiceUser.Grant(user.Key, EtcdPermissionType.Read, prefix))
            .Concat(write.Select(prefix => ServiceUser.Grant(user.Key, EtcdPermissionType.ReadWrite, prefix)));
    }
}
