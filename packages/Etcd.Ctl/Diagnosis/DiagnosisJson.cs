using Etcd.CommandLine.Output;
using Etcd.Ctl.Diagnosis.Rules;
using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Ctl.Diagnosis;

/// <summary>The report in JSON. IDs are hexadecimal, as the commands take them.</summary>
internal static class DiagnosisJson
{
    public static void Write(GoJson json, DiagnosisReport report, bool hasQuotes) => json.Object(null, () =>
    {
        json.Bool("healthy", report.Findings.Count == 0, always: true);
        if (report.FailureTolerance is { } tolerance)
            json.Number("failure_tolerance", tolerance, always: true);

        json.List("members", [.. report.Members], (_, member) => WriteMember(json, member.Name, member.Id, member.State, member.Seen), always: true);
        CallerJson.Write(json, report.Callers);
        json.List("findings", report.Findings, (_, finding) => WriteFinding(json, hasQuotes ? finding : finding with { Quote = null }), always: true);
        json.Texts("not_checked", report.Gaps);
    });

    private static void WriteMember(GoJson json, string name, ulong id, string state, Observation? seen)
    {
        json.Text("name", name);
        json.Text("id", id == 0 ? "" : Observation.Hex(id));
        json.Text("state", state);
        if (seen is null)
            return;

        json.Text("endpoint", seen.Endpoint);
        json.Text("program", seen.Program ?? "");
        json.Text("version", seen.Version);
        json.Number("revision", seen.Revision);
        json.Number("term", seen.Status?.RaftTerm ?? 0);
        json.Number("committed", seen.Committed);
        json.Number("applied", seen.Applied);
        json.Number("store_bytes", seen.StoreBytes);
        json.Number("quota_bytes", seen.QuotaBytes);
    }

    private static void WriteFinding(GoJson json, Finding finding)
    {
        json.Text("code", finding.Code);
        json.Text("severity", finding.Severity);
        json.Text("summary", finding.Summary);
        json.Text("quote", finding.Quote ?? "");
        json.List("advice", finding.Steps, (_, step) =>
        {
            json.Text("text", step.Text);
            json.Texts("commands", step.Commands);
        });
    }
}
