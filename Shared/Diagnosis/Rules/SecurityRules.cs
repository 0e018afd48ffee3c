using System.Globalization;
using Etcd.Ctl.Diagnosis.Survey;
using Etcd.Protocol.Usagepb;

namespace Etcd.Ctl.Diagnosis.Rules;

/// <summary>
/// The rules of the security review. A member that cannot be checked is a finding too, so that it never passes unnoticed.
/// </summary>
internal static class SecurityRules
{
    private const int ClientsShownMax = 50;

    // Fewer short connections are taken for an operator's commands.
    private const int ServiceConnectionsMin = 20;

    public static IEnumerable<Finding> Of(ClusterFacts facts) =>
    [
        .. MemberRules.OfEndpoints(facts), .. OfAccess(facts), .. OfUsers(facts), .. OfPlaintext(facts), .. OfRecords(facts), .. DataRules.OfArchive(facts),
        .. MaintenanceRules.OfCertificates(facts), .. OfGaps(facts),
    ];

    private static IEnumerable<Finding> OfAccess(ClusterFacts facts)
    {
        if (facts.Running.Any(static e => e.HasAuthentication == false))
        {
            yield return Finding.Warning(
                "no-authentication", "Authentication is off: every client can read and change everything.", "Add users, and enable it: docs/auth.md");
        }

        if (Members(facts, static e => e.Security is { PeerPortOpen: true }) is { } open)
        {
            yield return Finding.Warning(
                "peer-port-open",
                $"Whoever reaches the peer port of {open} can read and change everything.",
                "Use a join secret or peer certificates: docs/cluster.md#protect-the-peer-port");
        }

        // Over all addresses, because a job may have another one each time.
        bool isFrequent = facts.Running.Sum(static e => e.Security?.RootClients.Sum(static c => c.Closed)) >= ServiceConnectionsMin;
        if (Clients(facts, static s => s.RootClients, open => open > 0 || isFrequent) is { } roots)
            yield return Finding.Warning("root-in-use", $"Clients use keys with the role root: {roots}.", "Give each service its own user: docs/auth.md#a-user-for-each-service");
    }

    private static IEnumerable<Finding> OfUsers(ClusterFacts facts)
    {
        if (Users(facts, static user => user is { IsRoot: true, Name: not "root" }) is { } roots)
        {
            yield return Finding.Warning(
                "further-root-users",
                $"Besides root, these users have the role root: {roots}.",
                "Give them only the keys that they need, and then revoke the role: docs/auth.md#users-and-roles");
        }

        if (Users(facts, static user => user is { IsRoot: false, WritesAllKeys: true }) is { } writers)
        {
            yield return Finding.Warning(
                "unrestricted-users", $"These users may change every key, including all settings and locks: {writers}.", "Limit each to its prefixes: docs/auth.md#a-user-for-each-service");
        }
    }

    private static IEnumerable<Finding> OfPlaintext(ClusterFacts facts)
    {
        if (Clients(facts, static s => s.PlaintextClients, static open => open > 0) is { } connected)
        {
            yield return Finding.Warning(
                "plaintext-clients", $"Clients are connected without TLS: {connected}.", "Give them https endpoints and the CA: docs/tls.md#move-to-tls");
        }

        if (Members(facts, e => e.Security?.AllowsPlaintext ?? UrlsOf(e).Any(static url => url.StartsWith("http://", StringComparison.Ordinal))) is { } members)
        {
            string? earlier = Clients(facts, static s => s.PlaintextClients, static open => open == 0);
            yield return Finding.Warning(
                "plaintext-allowed",
                $"Clients may connect to {members} without TLS.{(earlier is null ? "" : $" These did, and may return: {earlier}.")}",
                "Serve both protocols, move all clients, and then require TLS: docs/tls.md#move-to-tls");
        }

        IEnumerable<string> UrlsOf(EndpointFacts endpoint) => facts.Members.Where(m => m.ID == endpoint.Last.Id).SelectMany(static m => m.ClientURLs);
    }

    private static IEnumerable<Finding> OfRecords(ClusterFacts facts)
    {
        if (Members(facts, static e => e.Security is { HasAuditLog: false } || e.Last.Program == "etcd") is { } silent)
            yield return Finding.Warning("no-audit-log", $"Changes through {silent} are not recorded.", "Run this server with --audit-log: docs/auth.md#audit-log");

        if (facts.Running.Any(static e => e.HasArchive == false) && !facts.Running.Any(static e => e.HasArchive == true))
        {
            yield return Finding.Warning(
                "no-backup", "No member keeps an archive. Snapshots that you save are not seen here.", "Set --archive: docs/backup.md#continuous-archive");
        }
    }

    private static IEnumerable<Finding> OfGaps(ClusterFacts facts)
    {
        string[] unseen =
        [
            .. facts.Members.Where(m => facts.Find(m) is not { Security: not null, HasArchive: not null }).Select(m => facts.NameOf(m.ID)),
        ];
        if (unseen.Length > 0 || facts.Members.Count == 0 || facts.Users is null)
        {
            yield return Finding.Warning(
                "not-checked",
                $"The review of {(unseen.Length > 0 ? string.Join(", ", unseen) : "the cluster")} is incomplete.",
                "Run it as root, with an endpoint for every member. etcd reports too little: review its flags.");
        }
    }

    /// <summary>The names of the members that match; null for none.</summary>
    private static string? Members(ClusterFacts facts, Func<EndpointFacts, bool> matches) =>
        string.Join(", ", facts.Running.Where(matches).Select(facts.NameOf).Order(StringComparer.Ordinal)) is { Length: > 0 } names ? names : null;

    /// <summary>The names of the users that match; null for none.</summary>
    private static string? Users(ClusterFacts facts, Func<UserAccess, bool> matches) =>
        string.Join(", ", (facts.Users ?? []).Where(matches).Select(static user => UserRules.Word(user.Name))) is { Length: > 0 } names ? names : null;

    /// <summary>The clients whose open connections, summed over the members, match; null for none.</summary>
    private static string? Clients(ClusterFacts facts, Func<SecurityResponse, IEnumerable<ExposedClient>> list, Func<long, bool> matches)
    {
        string[] clients =
        [
            .. from client in facts.Running.Select(static e => e.Security).OfType<SecurityResponse>().SelectMany(list)
               group client by client.User.Length > 0 ? $"{client.User} at {client.Address}" : client.Address into same
               let open = same.Sum(static c => c.Open)
               where matches(open)
               let last = DateTimeOffset.FromUnixTimeSeconds(same.Max(static c => c.LastClosed))
               orderby open descending, last descending
               select open > 0 ? same.Key : $"{same.Key} (until {last.ToString("u", CultureInfo.InvariantCulture)})",
        ];
        return clients.Length == 0 ? null : string.Join(", ", clients.Take(ClientsShownMax)) + (clients.Length > ClientsShownMax ? " and more" : "");
    }
}
