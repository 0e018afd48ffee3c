using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Config;

/// <summary>Prints diffs and the history. Secrets are masked by default, because this output ends up in CI logs.</summary>
internal sealed class ChangeOutput(bool showsSecrets)
{
    public static Flag<bool> NewShowSecretsFlag() => Flag.Switch("show-secrets", "do not mask values that look like secrets");

    /// <summary>A masked value as people see it. Only a mask for a whole value has no quotes.</summary>
    public static string TextOf(string? value) =>
        value is null ? "(none)" : value is EtcdSecrets.Hidden or EtcdSecrets.Sealed ? value : GoText.Quote(value);

    public static void Warn(Invocation call, IEnumerable<string> warnings)
    {
        foreach (string warning in warnings)
            call.Terminal.Error.WriteLine($"Warning: {KeyText.Of(warning)}");
    }

    public CommandOutput Of(PlanReview review) => Of(review, new(review.Plan.Revision, review.Plan.Changes), "would change, compared with");

    public CommandOutput Of(PlanReview review, EtcdSettingsResult result) => Of(review, result, "changed at");

    public CommandOutput Of(EtcdSettingsResult result) => Of(null, result, "changed at");

    public CommandOutput Of(IReadOnlyList<EtcdSettingsHistoryEntry> history, IReadOnlyList<EtcdRunningRollout> running) => new()
    {
        Simple = output =>
        {
            foreach (EtcdRunningRollout rollout in running)
                Print(output, rollout, "not committed yet");
            foreach (EtcdSettingsHistoryEntry entry in history)
            {
                string origin = entry.IsOutside ? "made outside"
                    : $"{TimeText.Of(entry.Time)}  {KeyText.Of(entry.Author!)}  {KeyText.Of(entry.Comment ?? "")}";
                output.WriteLine($"revision {entry.Revision}  {origin}".TrimEnd());
                if (entry.AbortReason is { } reason)
                    output.WriteLine($"  ABORTED, nothing changed: {ProgressOutput.Plain(reason)}");
                foreach (EtcdSettingChange change in entry.Changes)
                    output.WriteLine("  " + LineOf(change));
            }
        },
        Json = json => json.Object(null, () =>
        {
            json.List("history", history, WriteEntry, always: true);
            json.List("running_rollouts", running, WriteRollout);
        }),
    };

    private CommandOutput Of(PlanReview? review, EtcdSettingsResult result, string verb) => new()
    {
        Simple = output =>
        {
            (long revision, IReadOnlyList<EtcdSettingChange> changes) = result;
            foreach (EtcdRunningRollout rollout in review?.Running ?? [])
                Print(output, rollout, review!.Plan.Ends(rollout) ? "and storing these settings would end it" : "not committed yet");
            foreach (EtcdSettingChange change in changes)
                output.WriteLine(LineOf(change));
            if (result.Unchecked is { } gap)
                output.WriteLine($"Stored unchecked. {ProgressOutput.Plain(gap)}");
            output.WriteLine($"{changes.Count} {(changes.Count == 1 ? "setting" : "settings")} {verb} revision {revision}");
        },
        Json = json => json.Object(null, () =>
        {
            json.Number("revision", result.Revision);
            json.List("changes", result.Changes, WriteChange, always: true);
            json.List("manual_edits", review?.Overwritten ?? [], WriteEntry);
            json.List("running_rollouts", review?.Running ?? [], WriteRollout);
            json.Texts("ended_rollouts", result.EndedRollouts);
            json.Text("unchecked", result.Unchecked ?? "");
        }),
    };

    public void Print(ByteOutput output, EtcdRunningRollout rollout, string note)
    {
        EtcdRolloutProgress progress = rollout.Progress;
        output.WriteLine(ProgressOutput.Plain($"{rollout}  {progress.Comment}").TrimEnd());
        output.WriteLine($"  RUNNING{(progress.Stage == 0 ? "" : $" in stage {progress.Stage} of {progress.Stages.Count}")}, {note}");
        foreach (EtcdSettingChange change in rollout.Changes)
            output.WriteLine("  " + LineOf(change));
    }

    public void WriteRollout(GoJson json, EtcdRunningRollout rollout)
    {
        ProgressOutput.Write(json, rollout.Progress);
        json.Text("prefix", rollout.Prefix ?? "");
        json.Text("author", rollout.Progress.Author);
        json.Text("comment", rollout.Progress.Comment ?? "");
        json.List("changes", rollout.Changes, WriteChange);
    }

    private string LineOf(EtcdSettingChange change)
    {
        EtcdSettingChange shown = Shown(change);
        return $"{KeyText.Of(change.Key)}: {TextOf(shown.OldValue)} -> {TextOf(shown.NewValue)}";
    }

    private EtcdSettingChange Shown(EtcdSettingChange change) => showsSecrets ? change : change.Mask();

    private void WriteEntry(GoJson json, EtcdSettingsHistoryEntry entry)
    {
        json.Number("revision", entry.Revision);
        json.Bool("outside", entry.IsOutside);
        json.Text("time", TimeText.Of(entry.Time));
        json.Text("author", entry.Author ?? "");
        json.Text("comment", entry.Comment ?? "");
        json.Text("rollout", entry.RolloutId ?? "");
        json.Text("abort_reason", entry.AbortReason ?? "");
        json.List("changes", entry.Changes, WriteChange);
    }

    private void WriteChange(GoJson json, EtcdSettingChange change)
    {
        EtcdSettingChange shown = Shown(change);
        bool isMasked = shown != change;
        json.Text("key", change.Key);
        json.Bool("masked", isMasked);
        if (change.OldValue is not null)
            json.Text("old", isMasked ? "" : change.OldValue, always: true);
        if (change.NewValue is not null)
            json.Text("new", isMasked ? "" : change.NewValue, always: true);
        // In fields of their own, so that no script takes them for values.
        if (isMasked && shown.OldValue is not (null or EtcdSecrets.Hidden))
            json.Text("old_masked", shown.OldValue);
        if (isMasked && shown.NewValue is not (null or EtcdSecrets.Hidden))
            json.Text("new_masked", shown.NewValue);
    }
}
