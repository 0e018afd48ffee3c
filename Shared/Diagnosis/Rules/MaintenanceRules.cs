using System.Globalization;
using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Ctl.Diagnosis.Rules;

/// <summary>Rules for pending maintenance: unfinished upgrades and certificate renewals.</summary>
internal static class MaintenanceRules
{
    private static readonly TimeSpan CertificateNotice = TimeSpan.FromDays(14);

    // Earlier releases of etcd permit transactions that later ones and this server deny.
    private static readonly Version SamePermissionsSince = new(3, 5, 30);

    public static IEnumerable<Finding> OfVersions(ClusterFacts facts)
    {
        Observation[] members = [.. facts.Running.Select(static e => e.Last)];
        if (members.DistinctBy(static o => o.Version).Count() < 2 && members.Select(static o => o.Program).OfType<string>().Distinct().Count() < 2)
            yield break;

        IEnumerable<string> groups = members.GroupBy(static o => $"{o.Program} {o.Version}".Trim(), o => facts.NameOf(o.Id))
            .Select(static group => $"{group.Key} on {string.Join(", ", group)}");
        // The version alone is not enough, because this server may claim such a version too.
        string[] lenient =
        [
            .. members.Where(static o => o.Program == "etcd" && Version.TryParse(o.Version, out Version? version) && version < SamePermissionsSince)
                .Select(o => facts.NameOf(o.Id)),
        ];
        string risk = lenient.Length == 0 || lenient.Length == members.Length
            ? ""
            : $" With authentication enabled, their data can diverge while etcd older than {SamePermissionsSince} runs on {string.Join(", ", lenient)}.";
        yield return Finding.Warning(
            "mixed-versions", $"The members run different versions: {string.Join("; ", groups)}.{risk}", "Finish the upgrade, one member at a time: docs/upgrade.md");
    }

    public static IEnumerable<Finding> OfCertificates(ClusterFacts facts) =>
        from endpoint in facts.Running
        from file in ExpiriesOf(endpoint.Last)
        where file.Seconds < (facts.Time + CertificateNotice).ToUnixTimeSeconds()
        group file.Flag by (Endpoint: endpoint, file.Seconds) into due
        let time = DateTimeOffset.FromUnixTimeSeconds(due.Key.Seconds)
        let state = due.Key.Seconds == 0 ? "is unreadable or does not match its key"
            : $"{(time < facts.Time ? "expired" : "expires")} at {time.ToString("u", CultureInfo.InvariantCulture)}"
        select new Finding(
            "certificate-expiring",
            IsError: time < facts.Time,
            $"A certificate of {facts.NameOf(due.Key.Endpoint)} {state}: {string.Join(", ", due.Select(static flag => "--" + flag.TrimStart('-')))}.",
            [
                due.Key.Seconds != 0 && due.Any(static flag => flag.StartsWith("issuing-ca", StringComparison.Ordinal))
                    ? "Make the clients trust a new CA, and then give it to the members: docs/tls.md#rotate-the-ca"
                    : "Replace the files. No restart is needed: docs/tls.md#renewal",
            ]);

    // etcd has no such metric, so only the certificate that it presents is known.
    private static IEnumerable<(string Flag, long Seconds)> ExpiriesOf(Observation member) =>
        member.Metrics?["etcd_server_certificate_expiry_timestamp_seconds"].ToArray() is { Length: > 0 } files ? files.Select(static s => (s["flag"], (long)s.Value))
        : member.CertificateExpiry is { } expiry ? [("cert-file", expiry.ToUnixTimeSeconds())]
        : [];
}
