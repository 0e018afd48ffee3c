using Etcd.CommandLine.Commands;
using Etcd.Configuration;

namespace Etcd.Ctl.Config;

/// <summary>A plan, and the work of others that it affects.</summary>
/// <param name="Plan">The plan.</param>
/// <param name="Overwritten">The manual edits that it overwrites.</param>
/// <param name="Running">The rollouts in progress.</param>
internal sealed record PlanReview(
    EtcdSettingsPlan Plan, IReadOnlyList<EtcdSettingsHistoryEntry> Overwritten, IReadOnlyList<EtcdRunningRollout> Running)
{
    /// <summary>Reads the review, and prints its warnings. Unless it needs the edits, it works without access to the history.</summary>
    public static async Task<PlanReview> ReadAsync(
        Invocation call, EtcdSettingsStore store, EtcdSettingsPlan plan, bool needsEdits, bool listsRollouts, CancellationToken cancellation)
    {
        ChangeOutput.Warn(call, plan.Warnings.Select(warning => WithInClear(call, warning)).OfType<string>());
        IReadOnlyList<EtcdSettingsHistoryEntry> edits = [];
        try
        {
            edits = await store.GetOverwrittenEditsAsync(plan, cancellation);
        }
        catch (EtcdConfigurationException e) when (e.Failure == EtcdSettingsFailure.Denied && !needsEdits)
        {
            // Only for people: read-only pipelines lack that access by design.
            if (call.Terminal.IsOfProcess && !Console.IsErrorRedirected)
                ChangeOutput.Warn(call, [$"manual edits are not named without read access to {store.HistoryPrefix}"]);
        }

        ChangeOutput.Warn(call, edits.SelectMany(static edit => edit.Changes, WarningOf));
        return new(plan, edits, listsRollouts ? await store.GetRunningRolloutsAsync(cancellation) : []);
    }

    /// <summary>Adds the flag to a warning of a secret; null if the flag names that setting.</summary>
    private static string? WithInClear(Invocation call, string warning)
    {
        if (warning.Split(" looks like a secret") is not [var name, _])
            return warning;

        bool isMarked = call.Get(SettingsFiles.InClear).Contains(name, StringComparer.OrdinalIgnoreCase);
        return isMarked ? null : $"{warning} If it is none, name it in {SettingsFiles.InClear.Name}.";
    }

    private static string WarningOf(EtcdSettingsHistoryEntry edit, EtcdSettingChange change) =>
        $"the file overwrites a manual edit of {change.Key}{(edit.IsOutside ? "" : $" by {edit.Author}")}"
        + $"{(edit.Revision == 0 ? "" : $" at revision {edit.Revision}")}{(string.IsNullOrEmpty(edit.Comment) ? "" : $": {edit.Comment}")}";
}
