using System.Text.Json;
using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Protocol.Errors;

namespace Etcd.Configuration.Management;

/// <summary>The stored history of a prefix and its subfolders at one revision, and the operations that extend it.</summary>
internal sealed class HistorySnapshot(string prefix, FolderSnapshot stored)
{
    public const int ChangesMax = 100;

    private const int BytesMax = 2 * 1024 * 1024;

    public FolderSnapshot Stored => stored;

    public EtcdKeyValue? Seed => stored.Items.GetValueOrDefault(HistoryKeys.Seed(prefix));

    public IReadOnlyList<(string Key, EtcdSettingsHistoryEntry Entry)> Entries => field ??= [.. EntriesIn(stored)];

    /// <summary>The entries written for this very prefix. Each subfolder has its own retention.</summary>
    public IEnumerable<(string Key, EtcdSettingsHistoryEntry Entry)> OwnEntries => Entries.Where(e => e.Key.IndexOf('/', stored.Prefix.Length) < 0);

    /// <summary>Reads the settings and their history at the same revision.</summary>
    public static async Task<(FolderSnapshot Settings, HistorySnapshot History)> ReadAsync(
        IEtcdKv kv, string prefix, CancellationToken cancellation)
    {
        string history = HistoryKeys.Of(prefix);
        while (true)
        {
            try
            {
                FolderSnapshot now = await FolderSnapshot.ReadAsync(kv, prefix, 0, cancellation).ConfigureAwait(false);
                return (now, new(prefix, await FolderSnapshot.ReadAsync(kv, history, now.Revision, cancellation).ConfigureAwait(false)));
            }
            catch (EtcdCompactedException)
            {
                // Compacted between the reads; retry at a newer revision.
            }
            catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
            {
                throw new EtcdConfigurationException(
                    $"Permission denied: this needs access to '{prefix}' and '{history}'. A rollout also needs '{RolloutKeys.Mirror(prefix)}'.", e);
            }
        }
    }

    /// <summary>Reads an entry or a rollout's record; null if it is malformed.</summary>
    public static EtcdSettingsHistoryEntry? ParseEntry(EtcdKeyValue item) =>
        StoredJson.TryRead(item, SettingsJson.Stored.EtcdSettingsHistoryEntry) is { } entry && !entry.Changes.Contains(null) ? entry : null;

    public static IEnumerable<(string Key, EtcdSettingsHistoryEntry Entry)> EntriesIn(FolderSnapshot stored) =>
        from pair in stored.Items
        where pair.Key.EndsWith(HistoryKeys.EntrySuffix, StringComparison.Ordinal)
        let entry = ParseEntry(pair.Value)
        where entry is not null
        select (pair.Key, entry.Revision == 0 ? entry with { Revision = pair.Value.CreateRevision } : entry);

    /// <summary>The last recorded value of a key; null if it was deleted or never seen.</summary>
    public EtcdKeyValue? LastRecorded(string key) => stored.Items.GetValueOrDefault(HistoryKeys.Value(key));

    public bool IsRecorded(string key, FolderSnapshot settings) => LastRecorded(key) is { } recorded
        ? settings.ModRevisionOf(key) <= recorded.ModRevision && SettingText.ForHistory(settings.TextOf(key)) == recorded.Value.ToString()
        : !settings.Items.ContainsKey(key);

    /// <summary>The keys that were put or deleted from outside.</summary>
    public IEnumerable<string> UnrecordedKeys(FolderSnapshot settings) => stored.Items.Keys
        .Where(key => key.EndsWith(HistoryKeys.ValueSuffix, StringComparison.Ordinal))
        .Select(key => prefix + key[stored.Prefix.Length..^HistoryKeys.ValueSuffix.Length])
        .Union(settings.Items.Keys)
        .Where(key => !IsRecorded(key, settings));

    /// <summary>The operations that store the last value of each key, and the entries from a revision on. Entries come oldest first.</summary>
    public IEnumerable<EtcdOp> Record(IReadOnlyList<EtcdSettingsHistoryEntry> entries, long from = 0)
    {
        foreach (EtcdSettingChange change in entries.SelectMany(entry => entry.Changes).Reverse().DistinctBy(change => change.Key))
        {
            EtcdKey key = HistoryKeys.Value(change.Key);
            yield return SettingText.ForHistory(change.NewValue) is { } value ? EtcdOp.Put(key, value) : EtcdOp.Delete(key);
        }

        foreach (EtcdSettingsHistoryEntry entry in entries.Where(e => e.Revision >= from && e.Changes.Any(c => c.OldValue != c.NewValue)))
        {
            EtcdSettingsHistoryEntry shortened = entry with { Changes = [.. entry.Changes.Select(Shorten)] };
            byte[] json = JsonSerializer.SerializeToUtf8Bytes(shortened, SettingsJson.Stored.EtcdSettingsHistoryEntry);
            yield return EtcdOp.Put(HistoryKeys.NewEntry(prefix), json);
        }
    }

    /// <summary>The deletions that make room for one more change. All parts of a change expire together.</summary>
    public IEnumerable<EtcdOp> Expire()
    {
        long bytes = 0;
        int count = 1;
        foreach (IGrouping<long, string> change in OwnEntries.GroupBy(e => e.Entry.Revision, e => e.Key).OrderByDescending(g => g.Key))
        {
            bytes += change.Sum(key => stored.Items[key].Value.Length);
            if (++count <= ChangesMax && bytes <= BytesMax)
                continue;
            foreach (string key in change)
                yield return EtcdOp.Delete(key);
        }
    }

    public static EtcdSettingChange Shorten(EtcdSettingChange change) =>
        change with { OldValue = SettingText.ForHistory(change.OldValue), NewValue = SettingText.ForHistory(change.NewValue) };
}
