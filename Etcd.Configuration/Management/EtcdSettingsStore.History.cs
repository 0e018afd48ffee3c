using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Management;
using Etcd.Protocol.Errors;

namespace Etcd.Configuration;

public sealed partial class EtcdSettingsStore
{
    /// <summary>The prefix of the history. Whoever changes settings needs to read and write it; applications need no access.</summary>
    public string HistoryPrefix => HistoryKeys.Of(Prefix);

    /// <summary>
    /// Returns the changes below the prefix, newest first, including outside changes such as plain puts. Each prefix keeps its last
    /// 100 changes, or fewer if they exceed 2 MiB. Changes made through a parent folder are included if the user may read that
    /// folder's history. The last 20 aborted rollouts are included too; see <see cref="EtcdSettingsHistoryEntry.AbortReason"/>.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">The user may not read the settings or their history.</exception>
    public async Task<IReadOnlyList<EtcdSettingsHistoryEntry>> GetHistoryAsync(CancellationToken cancellationToken = default)
    {
        (FolderSnapshot now, HistorySnapshot history) = await HistorySnapshot.ReadAsync(_kv, Prefix, cancellationToken).ConfigureAwait(false);
        List<EtcdSettingsHistoryEntry> entries = await OutsideChanges.FindAsync(_kv, now, history, cancellationToken).ConfigureAwait(false);
        entries.AddRange(history.Entries.Concat(RolloutRecords.AbortedIn(history.Stored)).Select(stored => stored.Entry));
        foreach (string parent in Parents.Readable)
            entries.AddRange(await EntriesOfParentAsync(parent, cancellationToken).ConfigureAwait(false));

        // An outside change may be stored in parts, and by several writers.
        return
        [
            .. entries.GroupBy(entry => (entry.Revision, entry.Time))
                .OrderByDescending(parts => parts.Key)
                .Select(parts => parts.First() with { Changes = [.. OwnChanges(parts)] })
                .Where(entry => entry.Changes.Count > 0),
        ];
    }

    /// <summary>
    /// Returns the manual edits that an import overwrites, newest first: edits, reverts, and plain puts and deletes that no import has adopted.
    /// An edit after the plan was made conflicts with it, so none slips through. Empty for other plans.
    /// </summary>
    /// <returns>History entries with only the overwritten changes. An edit that has expired from the history has no author.</returns>
    /// <exception cref="EtcdConfigurationException">The user may not read the settings or their history.</exception>
    public async Task<IReadOnlyList<EtcdSettingsHistoryEntry>> GetOverwrittenEditsAsync(
        EtcdSettingsPlan plan, CancellationToken cancellationToken = default)
    {
        RequireOwn(plan);
        return plan.Imported is null || plan.Changes.Count == 0 ? [] : ManualEdits.OverwrittenBy(
            plan,
            await GetHistoryAsync(cancellationToken).ConfigureAwait(false),
            await _kv.GetAsync(HistoryKeys.Import(Prefix), null, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>
    /// Plans to undo one change, as far as it is below the prefix. Later changes of other settings stay. A flag counts as one setting.
    /// </summary>
    /// <param name="revision">The change's revision in the history.</param>
    /// <param name="force">Whether to restore the old value of a setting that has changed again since.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="EtcdSettingsConflictException">A setting has changed again.</exception>
    /// <exception cref="EtcdConfigurationException">The history does not have the change or one of its old values.</exception>
    public async Task<EtcdSettingsPlan> PlanRevertAsync(long revision, bool force = false, CancellationToken cancellationToken = default)
    {
        // Read first, so that the history has every change that the plan does not conflict with.
        FolderSnapshot now = await FolderSnapshot.ReadAsync(_kv, Prefix, 0, cancellationToken).ConfigureAwait(false);
        IReadOnlyList<EtcdSettingsHistoryEntry> history = await GetHistoryAsync(cancellationToken).ConfigureAwait(false);
        if (history.Any(aborted => aborted.Revision == revision && aborted.AbortReason is not null))
            throw new EtcdConfigurationException($"Revision {revision} is an aborted rollout. It changed nothing, so there is nothing to revert.");

        EtcdSettingsHistoryEntry? entry = history.FirstOrDefault(candidate => candidate.Revision <= revision && candidate.AbortReason is null);
        if (entry?.Revision != revision)
        {
            // An instance reports the store revision that it read, which can be later than the change it rejected.
            string hint = entry is null ? "" : $" The last one before it is at revision {entry.Revision}.";
            throw new EtcdConfigurationException($"The history of '{Prefix}' has no change at revision {revision}.{hint}");
        }

        // The rest of a flag must also be as it was then, which is the old value of its first later change.
        string[] names = [.. entry.Changes.Select(change => now.NameOf(change.Key))];
        var flags = new TouchedFlags(now, names, []);
        IEnumerable<EtcdSettingChange> restOfFlags =
            from later in history.Reverse()
            where later.Revision > revision && later.AbortReason is null
            from change in later.Changes
            where flags.Contains(now.NameOf(change.Key), null)
            select change with { NewValue = change.OldValue };
        EtcdSettingChange[] undone =
        [
            .. entry.Changes.Concat(restOfFlags).DistinctBy(static change => change.Key)
                .Where(change => now.TextOf(change.Key) != change.OldValue).OrderBy(static change => new EtcdKey(change.Key)),
        ];
        if (entry.Changes.Concat(undone).FirstOrDefault(change => SettingText.IsPlaceholder(change.OldValue)) is { Key: var lost })
            throw new EtcdConfigurationException($"Cannot revert: the old value of '{lost}' was not recorded, or was purged.") { Key = lost };

        string[] conflicts = [.. undone.Where(c => SettingText.ForHistory(now.TextOf(c.Key)) != c.NewValue).Select(c => c.Key)];
        if (conflicts.Length > 0 && !force)
            throw new EtcdSettingsConflictException(conflicts, revision);

        EtcdSettingChange[] changes = [.. undone.Select(change => new EtcdSettingChange(change.Key, now.TextOf(change.Key), change.OldValue))];
        // Also keep the old value's secret label from that time, because the label may have changed since.
        changes = [.. SecretLabels.Judge(now, changes)
            .Zip(undone, static (undo, done) => undo with { IsLabeledSecret = undo.IsLabeledSecret | done.IsLabeledSecret })];
        return new(now, changes, names.Concat(changes.Select(change => now.NameOf(change.Key))));
    }

    /// <summary>
    /// Removes old values from the history permanently, including those of aborted rollouts and of changes made through other
    /// folders. Current values, authors and comments stay. Copies remain in earlier revisions, data directories and backups. If it
    /// fails, call it again.
    /// </summary>
    /// <param name="settings">The names of settings or sections; null (the default) or empty for all below the prefix.</param>
    /// <param name="dryRun">Whether to write nothing.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="EtcdSettingsConflictException">Someone has changed the settings meanwhile.</exception>
    /// <exception cref="EtcdConfigurationException">
    /// A name is unknown, a rollout of the settings is running, or a permission is missing.
    /// </exception>
    public async Task<EtcdPurgeResult> PurgeAsync(
        IEnumerable<string>? settings = null, bool dryRun = false, CancellationToken cancellationToken = default)
    {
        (FolderSnapshot now, HistorySnapshot history) = await HistorySnapshot.ReadAsync(_kv, Prefix, cancellationToken).ConfigureAwait(false);
        EtcdRunningRollout[] running = await FindRolloutsAsync(now, history.Stored, cancellationToken).ConfigureAwait(false);
        return await new HistoryPurge(_kv, _writer, now, [.. settings ?? []], dryRun)
            .RunAsync(history, running, cancellationToken).ConfigureAwait(false);
    }

    private IEnumerable<EtcdSettingChange> OwnChanges(IEnumerable<EtcdSettingsHistoryEntry> parts) => parts
        .SelectMany(part => part.Changes)
        .Where(change => change.Key.StartsWith(Prefix, StringComparison.Ordinal) && change.OldValue != change.NewValue)
        .DistinctBy(change => change.Key)
        .OrderBy(change => new EtcdKey(change.Key));

    private async Task<IEnumerable<EtcdSettingsHistoryEntry>> EntriesOfParentAsync(string parent, CancellationToken cancellation)
    {
        try
        {
            FolderSnapshot stored = await FolderSnapshot.ReadAsync(_kv, HistoryKeys.Entries(parent), 0, cancellation).ConfigureAwait(false);
            return HistorySnapshot.EntriesIn(stored).Concat(RolloutRecords.AbortedIn(stored)).Select(found => found.Entry);
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            Parents.NoteDenied(parent);
            return [];
        }
    }
}
