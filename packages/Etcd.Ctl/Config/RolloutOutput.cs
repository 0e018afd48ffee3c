using Etcd.CommandLine.Output;
using Etcd.Configuration;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Config;

/// <summary>Prints which instances applied the settings.</summary>
internal static class RolloutOutput
{
    public static Answer Of(EtcdRollout rollout, bool listsApplied) => new()
    {
        Simple = output =>
        {
            foreach (EtcdInstanceReport report in listsApplied ? rollout.Applied : [])
                output.WriteLine(LineOf(report));
            foreach (EtcdInstanceReport report in rollout.Pending)
                output.WriteLine($"{LineOf(report)}, pending");
            foreach (EtcdInstanceReport report in rollout.Rejected)
                output.WriteLine($"{LineOf(report)}, rejected {report.RejectedRevision}: {ReasonOf(report)}");
            foreach (EtcdInstanceReport report in rollout.Failing)
                output.WriteLine($"{LineOf(report)}, and fails with it: {KeyText.Of(report.Problem!)}");
            output.WriteLine($"{rollout.Applied.Count} of {rollout.Total} instances applied");
        },
        Json = json => json.Object(null, () =>
        {
            json.List("applied", rollout.Applied, WriteReport, always: true);
            json.List("pending", rollout.Pending, WriteReport, always: true);
            json.List("rejected", rollout.Rejected, WriteReport, always: true);
            json.List("failing", rollout.Failing, WriteReport);
        }),
    };

    public static string FailureOf(EtcdRollout rollout) => rollout switch
    {
        { Failing: [var first, ..] } => $"{rollout.Failing.Count} of {rollout.Total} instances use the settings, and fail with them: {KeyText.Of(first.Problem!)}",
        { Rejected: [var first, ..] } => $"{rollout.Rejected.Count} of {rollout.Total} instances rejected the settings: {ReasonOf(first)}",
        { Total: 0 } => "no instance reports these settings; check the prefix, and set ReportStatus in the application",
        _ => $"timed out waiting for {rollout.Pending.Count} of {rollout.Total} instances",
    };

    private static string LineOf(EtcdInstanceReport report) =>
        $"{KeyText.Of(report.Service)} {KeyText.Of(report.Instance)}: runs revision {report.Revision}";

    private static string ReasonOf(EtcdInstanceReport report) => KeyText.Of(report.Reason ?? "");

    private static void WriteReport(GoJson json, EtcdInstanceReport report)
    {
        json.Text("service", report.Service);
        json.Text("instance", report.Instance);
        json.Texts("layers", report.Layers);
        json.Number("revision", report.Revision, always: true);
        json.Number("rejected_revision", report.RejectedRevision ?? 0);
        json.Text("reason", report.Reason ?? "");
        json.Text("problem", report.Problem ?? "");
    }
}
