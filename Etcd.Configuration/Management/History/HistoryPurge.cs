using System.Text.Json;
using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Etcd.Protocol.Errors;

namespace Etcd.Configuration.Management;

/// <summary>
/// Replaces the old values of some settings in the history with placeholders. It first records all outside changes, without
/// their values: otherwise the next writer, of any release, would reconstruct them from earlier revisions. Every step can be
/// repeated. Use each instance once.
/// </summary>
internal sealed class HistoryPurge(IEtcdKv kv, SettingsWriter writer, FolderSnapshot now, IReadOnlyList<string> sections, bool isDryRun)
{
    // Do not search for copies of shorter secrets, which would occur in other values by chance.
    private const int SearchedCharsMin = 6;

    private readonly SortedSet<string> _purged = new(StringComparer.Ordinal);
    private readonly List<string> _denied = [];

    public async Task<EtcdPurgeResult> RunAsync(HistorySnapshot history, EtcdRunningRollout[] running, CancellationToken cancellation)
    {
        if (running.Any(rollout => rollout.Changes.Any(change => IsSelected(change.Key))))
        {
            throw new EtcdConfigurationException("Nothing was purged: a rollout of these settings is in progress. Wait for it, or abort it.")
            {
                Failure = EtcdSettingsFailure.Busy,
            };
        }

        List<EtcdSettingsHistoryEntry> outside = await OutsideChanges.FindAsync(kv, now, history, cancellation).ConfigureAwait(false);
        List<FolderSnapshot> parents = [];
        foreach (string parent in HistoryKeys.ParentsOf(now.Prefix).Select(HistoryKeys.Entries))
        {
            await UnlessDeniedAsync(
                parent, async () => parents.Add(await FolderSnapshot.ReadAsync(kv, parent, now.Revision, cancellation).ConfigureAwait(false)))
                .ConfigureAwait(false);
        }

        EtcdSettingChange[] known =
        [
            .. outside.Concat(parents.Append(history.Stored).SelectMany(static f => f.Items.Values).Select(EntryOf))
                .SelectMany(static e => e?.Changes ?? []),
            .. now.Items.Keys.Select(key => new EtcdSettingChange(key, null, now.TextOf(key))),
        ];
        string[] keys = SelectKeys(known);
        outside = outside.ConvertAll(Purge);
        if (!isDryRun && outside.Count > 0 && !await writer.TryRecordAsync(outside, now.Revision, history, cancellation).ConfigureAwait(false))
            throw new EtcdSettingsConflictException([now.Prefix], now.Revision);

        await RewriteAsync(history.Stored, keys, cancellation).ConfigureAwait(false);
        foreach (FolderSnapshot parent in parents)
            await UnlessDeniedAsync(parent.Prefix, () => RewriteAsync(parent, keys, cancellation)).ConfigureAwait(false);

        EtcdRangeResult end = await kv.GetRangeAsync(EtcdRange.Single(now.Prefix), null, cancellation).ConfigureAwait(false);
        EtcdSettingChange[] current = SecretLabels.Judge(now, [.. keys.Select(key => new EtcdSettingChange(key, null, now.TextOf(key)))]);
        return new(end.Header.Revision, [.. _purged], [.. current.Where(EtcdSecrets.MayBeInClear).Select(static change => change.Key)], _denied)
        {
            KeysWithCopies = FindCopies(known),
        };
    }

    private static EtcdSettingsHistoryEntry? EntryOf(EtcdKeyValue item)
    {
        string key = item.Key.ToString();
        bool isEntry =
            key.EndsWith(HistoryKeys.EntrySuffix, StringComparison.Ordinal) || key.EndsWith(RolloutKeys.RecordSuffix, StringComparison.Ordinal);
        return isEntry ? HistorySnapshot.ParseEntry(item) : null;
    }

    private bool IsIn(string section, string key) => (now.NameOf(key) + ":").StartsWith(section + ":", StringComparison.OrdinalIgnoreCase);

    private bool IsSelected(string key) =>
        RolloutKeys.Covers(now.Prefix, key) && (sections.Count == 0 || sections.Any(section => IsIn(section, key)));

    // A typo must not look like a purge that found nothing left to do.
    private string[] SelectKeys(EtcdSettingChange[] known)
    {
        string[] keys = [.. known.Select(static change => change.Key).Distinct().Where(IsSelected).Order(StringComparer.Ordinal)];
        string? unknown = sections.FirstOrDefault(section => !keys.Any(key => IsIn(section, key)));
        return unknown is null && keys.Length > 0 ? keys : throw new EtcdConfigurationException(
            $"Nothing was purged: neither '{now.Prefix}' nor its history has {(unknown is null ? "any setting" : $"the setting '{unknown}'")}.");
    }

    private string[] FindCopies(EtcdSettingChange[] known)
    {
        (string Key, string Value)[] values =
            [.. (from c in known
                from value in new[] { c.OldValue, c.NewValue }.OfType<string>()
                where !SettingText.IsPlaceholder(value)
                select (c.Key, value)).Distinct()];
        ILookup<bool, (string Key, string Value)> isPurged = values.ToLookup(found => IsSelected(found.Key) && found.Value != now.TextOf(found.Key));
        (string Key, string Value)[] secrets =
        [
            .. from old in isPurged[true]
               where EtcdSecrets.LooksSecret(old.Key, old.Value)
               from secret in ConnectionStrings.CredentialsOf(old.Value).Append(old.Value)
               where secret.Length >= SearchedCharsMin
               select (old.Key, secret),
        ];
        return
        [
            .. isPurged[false].Where(kept => secrets.Any(old => old.Key != kept.Key && kept.Value.Contains(old.Value, StringComparison.Ordinal)))
                .Select(static kept => kept.Key).Distinct().Order(StringComparer.Ordinal),
        ];
    }

    private async Task UnlessDeniedAsync(string prefix, Func<Task> access)
    {
        try
        {
            await access().ConfigureAwait(false);
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            _denied.Add(prefix);
        }
    }

    // One txn for each key, since an entry can fill a request. A put keeps the create revision, which is the entry's.
    private async Task RewriteAsync(FolderSnapshot stored, string[] keys, CancellationToken cancellation)
    {
        foreach (EtcdKeyValue item in stored.Items.Values)
        {
            if (Rewrite(item, keys) is not { } value || isDryRun)
                continue;
            EtcdTxn put = new EtcdTxn().If(EtcdCompare.ModRevision(item.Key).EqualTo(item.ModRevision)).Then(EtcdOp.Put(item.Key, value));
            if (!(await kv.CommitAsync(put, null, cancellation).ConfigureAwait(false)).Succeeded)
                throw new EtcdSettingsConflictException([item.Key.ToString()], now.Revision);
        }
    }

    /// <summary>
    /// The new value of a history key; null to keep it. Hashes are removed too, because they could confirm a guessed password.
    /// </summary>
    private byte[]? Rewrite(EtcdKeyValue item, string[] keys)
    {
        if (EntryOf(item) is { } entry)
        {
            EtcdSettingsHistoryEntry purged = Purge(entry);
            return purged.Changes.SequenceEqual(entry.Changes)
                ? null
                : JsonSerializer.SerializeToUtf8Bytes(purged, SettingsJson.Stored.EtcdSettingsHistoryEntry);
        }

        string folder = HistoryKeys.FolderOf(item.Key.ToString());
        IEnumerable<(string, string?)> current = keys.Where(key => RolloutKeys.Covers(folder, key))
            .Select(key => (KeyPath.ToName(key[folder.Length..]), now.Settings.GetValueOrDefault(now.NameOf(key))));
        return item.Key == HistoryKeys.Seed(folder) ? SeedMerge.Purge(item, current)
            : item.Key == HistoryKeys.Import(folder) ? ManualEdits.Purge(item, current)
            : null;
    }

    private EtcdSettingsHistoryEntry Purge(EtcdSettingsHistoryEntry entry) =>
        entry with { Changes = [.. entry.Changes.Select(change => IsSelected(change.Key) ? Purge(change) : change)] };

    private EtcdSettingChange Purge(EtcdSettingChange change)
    {
        string? current = SettingText.ForHistory(now.TextOf(change.Key));
        string? old = Replace(change.OldValue, SettingText.PurgedOld);
        EtcdSettingChange purged =
            change with { OldValue = old, NewValue = change.NewValue == change.OldValue ? old : Replace(change.NewValue, SettingText.PurgedNew) };
        if (purged != change)
            _purged.Add(change.Key);
        return purged;

        string? Replace(string? value, string placeholder) => value is null or SettingText.Unknown || value == current ? value : placeholder;
    }
}
