using Etcd.Client;
using Etcd.Ctl.Diagnosis.Rules;
using Etcd.Ctl.Diagnosis.Survey;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Diagnosis;

/// <summary>
/// The findings about a cluster. Etcd.Aspire.Hosting and the key browser compile this file too, with the survey and the rules.
/// </summary>
internal sealed class DiagnosisReport
{
    private const int CallersMax = 5;

    private DiagnosisReport(ClusterFacts facts, bool isAboutSecurity)
    {
        Facts = facts;
        // The members of different clusters would be compared with each other.
        IEnumerable<Finding> all = facts.HasSeveralClusters ? MemberRules.OfEndpoints(facts) : isAboutSecurity ? SecurityRules.Of(facts) :
        [
            .. MemberRules.OfQuorum(facts), .. MemberRules.OfEndpoints(facts), .. HistoryRules.Of(facts), .. MemberRules.OfMembers(facts),
            .. DataRules.OfIntegrity(facts),
            .. ResourceRules.OfSpace(facts), .. ResourceRules.OfMembers(facts), .. DataRules.OfArchive(facts), .. MaintenanceRules.OfVersions(facts),
            .. MaintenanceRules.OfCertificates(facts), .. UserRules.OfDeclarations(facts), .. UserRules.OfRotations(facts), .. UserRules.OfIssuers(facts),
            .. UserRules.OfTokenRules(facts),
            .. DataRules.OfSettings(facts),
        ];
        Findings = [.. all.OrderByDescending(static finding => finding.IsError)];
        Gaps =
        [
            .. facts.Gaps,
            .. facts.Members.Where(m => facts.Find(m) is not { Last.Responds: true } && facts.IsUp(m))
                .Select(m => $"{facts.NameOf(m.ID)}, which {(facts.LacksPeerReports ? "may be down: it" : "is connected to its peers, but")} cannot be reached from here at {string.Join(',', m.ClientURLs)}"),
        ];
    }

    public ClusterFacts Facts { get; }

    /// <summary>Errors first.</summary>
    public IReadOnlyList<Finding> Findings { get; }

    /// <summary>What could not be checked, and why.</summary>
    public IReadOnlyList<string> Gaps { get; }

    /// <summary>Null if unknown.</summary>
    public int? FailureTolerance => Facts.HasSeveralClusters ? null : Facts.FailureTolerance();

    /// <summary>The heaviest callers. A caller whose load is as small as this survey's is left out.</summary>
    public IReadOnlyList<CallerLoad> Callers =>
        [.. Facts.Callers.Where(static c => c.Calls >= 20 || c.WrittenBytes + c.Refused + c.Watches + c.Leases > 0).Take(CallersMax)];

    public string Conclusion => Findings.Count == 0
        ? (Gaps.Count == 0 ? "No findings." : "No findings, but not everything was checked.")
        : string.Join(", ", Findings.CountBy(static f => f.Severity).Select(static c => $"{c.Value} {c.Key}{(c.Value == 1 ? "" : "s")}")) + ".";

    /// <summary>The listed members, or else the endpoints that responded.</summary>
    public IEnumerable<(string Name, ulong Id, string State, Observation? Seen)> Members => Facts.Members.Count > 0 && !Facts.HasSeveralClusters
        ? Facts.Members.OrderBy(static m => m.Name, StringComparer.Ordinal).Select(RowOf)
        : Facts.Endpoints.Where(static e => e.Last.Responds).Select(e => (Facts.NameOf(e), e.Last.Id, StateOf(e.Last), (Observation?)e.Last));

    public static async Task<DiagnosisReport> CreateAsync(EtcdClient client, EtcdClientOptions options, CancellationToken cancellation)
    {
        await using var clients = new SurveyClients(client, options);
        return new(await new ClusterSurvey(clients, options).RunAsync(cancellation), isAboutSecurity: false);
    }

    /// <summary>The findings that are cheap enough to repeat every few seconds. After a denial, it reads only metrics.</summary>
    public static async Task<DiagnosisReport> CreateBriefAsync(
        EtcdClient client, EtcdClientOptions options, bool isRoot, EtcdException? denial, CancellationToken cancellation)
    {
        await using var clients = new SurveyClients(client, options);
        return new(await new ClusterSurvey(clients, options).RunBrieflyAsync(isRoot, denial, cancellation), isAboutSecurity: false);
    }

    /// <summary>Creates a report with the findings of a security review.</summary>
    public static async Task<DiagnosisReport> CreateForSecurityAsync(EtcdClient client, EtcdClientOptions options, CancellationToken cancellation)
    {
        await using var clients = new SurveyClients(client, options);
        return new(await new ClusterSurvey(clients, options).RunForSecurityAsync(cancellation), isAboutSecurity: true);
    }

    /// <summary>The report as text. Names and reasons come from other machines, so control characters are replaced.</summary>
    public IEnumerable<string> Lines() => RawLines().Select(static line => string.Concat(line.Select(static c => char.IsControl(c) ? ' ' : c)).TrimEnd());

    private static string StateOf(Observation member) =>
        member.IdleState ?? (member.Stall is not null ? "stalled" : !member.HasLeader ? "no leader" : member.IsLeader ? "leader" : member.IsLearner ? "learner" : "follower");

    private (string, ulong, string, Observation?) RowOf(Member member) => Facts.Find(member) is { Last: { Responds: true } seen } found
        ? (Facts.NameOf(member.ID), member.ID, Facts.Outsiders.Contains(found) ? "conflicting" : StateOf(seen), seen)
        : (Facts.NameOf(member.ID), member.ID, Facts.IsUp(member) ? "not checked" : "down", null);

    private IEnumerable<string> RawLines()
    {
        int width = Members.Select(static m => m.Name.Length).DefaultIfEmpty().Max();
        foreach ((string name, ulong id, string state, Observation? seen) in Members)
        {
            string details = seen is { IsRunning: true } ? $"{seen.Version}  revision {seen.Revision}  {ResourceRules.Size(seen.StoreBytes)}" : "";
            yield return $"{name.PadRight(width)}  {(id == 0 ? "" : Observation.Hex(id)),-16}  {state,-11}  {details}";
        }

        if (FailureTolerance >= 0)
            yield return $"Failure tolerance: {FailureTolerance}";

        foreach (string line in Callers.Count == 0 ? [] : CallerText.Table(Callers).Prepend(""))
            yield return line;

        foreach (Finding finding in Findings)
        {
            yield return "";
            yield return $"{finding.Severity.ToUpperInvariant()} {finding.Code}: {finding.Summary}";
            if (finding.Quote is { } quote)
                yield return $"  > {quote}";

            foreach (string line in finding.Steps.SelectMany(static step => step.Commands.Select(static c => $"      {c}").Prepend($"  {step.Text}")))
                yield return line;
        }

        yield return "";
        foreach (string gap in Gaps)
            yield return $"Not checked: {gap}";

        yield return Conclusion;
    }
}
