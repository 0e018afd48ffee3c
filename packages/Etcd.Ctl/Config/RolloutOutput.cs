using Etcd.CommandLine.Output;
using Etcd.Configuration;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Config;

/// <summary>Prints which instances applied the settings, and what the keys do there.</summary>
internal static class RolloutOutput
{
    private static readonly ChangeOutput Masked = new(showsSecrets: false);

    public static CommandOutput OfWait(EtcdRollout rollout) => Of(rollout, [], [], listsApplied: false, FaultOf(rollout)
        ?? (rollout.IsComplete ? null : rollout.Total == 0 ? EtcdSettingsFailure.NoInstances : EtcdSettingsFailure.Timeout));

    public static CommandOutput OfStatus(EtcdRollout rollout, IReadOnlyList<EtcdRunningRollout> running, IReadOnlyList<EtcdSealingKeyUse> keys) =>
        Of(rollout, running, keys, listsApplied: true, FaultOf(rollout, keys));

    public static EtcdSettingsFailure? FaultOf(EtcdRollout rollout, IReadOnlyList<EtcdSealingKeyUse> keys) =>
        FaultOf(rollout) ?? (keys.Any(static key => key.MissingOn > 0) ? EtcdSettingsFailure.Unhealthy : null);

    private static EtcdSettingsFailure? FaultOf(EtcdRollout rollout) =>
        rollout.Failing.Count + rollout.Abandoned.Count > 0 ? EtcdSettingsFailure.Unhealthy
            : rollout.Rejected.Count > 0 ? EtcdSettingsFailure.Rejected
            : null;

    private static CommandOutput Of(
        EtcdRollout rollout, IReadOnlyList<EtcdRunningRollout> running,
        IReadOnlyList<EtcdSealingKeyUse> keys, bool listsApplied, EtcdSettingsFailure? failure) => new()
        {
            Simple = output =>
            {
                foreach (EtcdRunningRollout gradual in running)
                    Masked.Print(output, gradual, "not committed yet");
                foreach (EtcdInstanceReport report in listsApplied ? rollout.Applied : [])
                    output.WriteLine(LineOf(report));
                foreach (EtcdInstanceReport report in listsApplied ? rollout.NeedsRestart : [])
                    output.WriteLine($"{LineOf(report)}, but still has an old value");
                foreach (EtcdInstanceReport report in rollout.Canaries)
                    output.WriteLine($"{LineOf(report)} with a rollout's candidate");
                foreach (EtcdInstanceReport report in rollout.Pending)
                    output.WriteLine($"{LineOf(report)}, pending");
                foreach (EtcdInstanceReport report in rollout.Rejected)
                    output.WriteLine(LineOf(report) + RejectionOf(report));
                foreach (EtcdInstanceReport report in rollout.Failing)
                    output.WriteLine($"{LineOf(report)}, and fails with it: {KeyText.Of(report.Problem!)}");
                foreach (EtcdInstanceReport report in rollout.Abandoned)
                {
                    output.WriteLine($"{NameOf(report)}: started with the candidate of rollout {KeyText.Of(report.AbandonedRolloutId!)}, "
                        + "which was not committed; restart it");
                }
                foreach (EtcdInstanceReport report in rollout.Stopped)
                    output.WriteLine($"{NameOf(report)}: stopped");
                foreach (EtcdInstanceReport report in rollout.Vanished)
                    output.WriteLine($"{NameOf(report)}: vanished, and may still run revision {report.Revision}");
                foreach (EtcdInstanceReport report in rollout.OtherReaders)
                    output.WriteLine($"{LineOf(report)}{RejectionOf(report)}; not counted, because the settings belong to another service");
                foreach (EtcdKeyEffect effect in rollout.Total == 0 ? [] : rollout.Effects)
                    output.WriteLine(EffectOutput.LineOf(effect));
                foreach (EtcdSealingKeyUse key in keys)
                    output.WriteLine(SealingKeyOutput.LineOf(key, rollout.Total));
                string waiting = rollout.NeedsRestart.Count == 0 ? "" : $", {rollout.NeedsRestart.Count} with an old value";
                string trying = rollout.Canaries.Count == 0 ? "" : $", {rollout.Canaries.Count} running a candidate";
                output.WriteLine($"{rollout.Applied.Count} of {rollout.Total} instances applied{waiting}{trying}");
            },
            Json = json => json.Object(null, () =>
            {
                json.List("applied", rollout.Applied, WriteReport, always: true);
                json.List("pending", rollout.Pending, WriteReport, always: true);
                json.List("rejected", rollout.Rejected, WriteReport, always: true);
                json.List("failing", rollout.Failing, WriteReport);
                json.List("needs_restart", rollout.NeedsRestart, WriteReport);
                json.List("canaries", rollout.Canaries, WriteReport);
                json.List("abandoned", rollout.Abandoned, WriteReport);
                json.List("stopped", rollout.Stopped, WriteReport);
                json.List("vanished", rollout.Vanished, WriteReport);
                json.List("other_readers", rollout.OtherReaders, WriteReport);
                json.List("sealing_keys", keys, SealingKeyOutput.Write);
                json.List("effects", rollout.Effects, EffectOutput.Write);
                json.List("running_rollouts", running, Masked.WriteRollout);
                FailureOutput.Write(json, failure);
            }),
        };

    public static string FailureOf(EtcdRollout rollout) => rollout switch
    {
        { Failing: [var first, ..] } =>
            $"{rollout.Failing.Count} of {rollout.Total} instances use the settings, and fail with them: {KeyText.Of(first.Problem!)}",
        { Rejected: [var first, ..] } => $"{rollout.Rejected.Count} of {rollout.Total} instances rejected the settings: {ReasonOf(first)}",
        { Abandoned.Count: > 0 } =>
            $"{rollout.Abandoned.Count} of {rollout.Total} instances started with a candidate that was not committed; restart them",
        { Vanished.Count: > 0 } =>
            $"{rollout.Vanished.Count} of {rollout.Total} instances vanished, and may still use the earlier settings. A retry will not see them",
        { Total: 0 } => "no instance reports these settings; check the prefix and the application's permission to write its reports, "
            + "and set ReportStatus in the application's AddEtcdConfiguration",
        _ => $"timed out waiting for {rollout.Pending.Count} of {rollout.Total} instances",
    };

    private static string NameOf(EtcdInstanceReport report) => $"{KeyText.Of(report.Service)} {KeyText.Of(report.Instance)}";

    private static string LineOf(EtcdInstanceReport report) => $"{NameOf(report)}: runs revision {report.Revision}";

    private static string RejectionOf(EtcdInstanceReport report) =>
        report is { RejectedRevision: null, Reason: null } ? "" : $", rejected {report.RejectedRevision}: {ReasonOf(report)}";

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
