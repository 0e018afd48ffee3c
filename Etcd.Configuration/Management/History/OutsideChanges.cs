using System.Text;
using Etcd.Client;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>
/// Reconstructs the changes that bypassed the history, such as plain puts. The latest changes are recovered one by one from
/// earlier revisions. For older changes, and those before the compact revision, only the net change of each key is known.
/// </summary>
internal static class OutsideChanges
{
    // Each step reads the whole folder.
    private const int StepsMax = 20;

    // Leaves room for JSON escapes and the recorded values in a default request of 1.5 MiB.
    private const int BatchBytesMax = 128 * 1024;
    private const int OverheadBytesPerChange = 64;

    /// <summary>Returns the unrecorded changes, oldest first.</summary>
    public static async Task<List<EtcdSettingsHistoryEntry>> FindAsync(
        IEtcdKv kv, FolderSnapshot state, HistorySnapshot history, CancellationToken cancellation)
    {
        HashSet<string> open = [.. history.UnrecordedKeys(state)];
        List<(long Revision, EtcdSettingChange Change)> found = [];
        for (int step = 0; step < StepsMax && open.Count > 0; step++)
        {
            long lastSeen = LastSeen(open, state, history);
            if (await BeforeLastChangeAsync(kv, state, lastSeen, cancellation).ConfigureAwait(false) is not { } before)
                break;
            EtcdSettingChange[] changes = [.. state.KeysChangedSince(before).Select(key => new EtcdSettingChange(key, before.TextOf(key), state.TextOf(key)))];
            found.AddRange(SecretLabels.Judge(before, changes).Where(change => open.Contains(change.Key)).Select(change => (before.Revision + 1, change)));
            open.RemoveWhere(key => history.IsRecorded(key, before));
            state = before;
        }

        long deletedAt = EstimateDeletion(open, state, history);
        foreach (string key in open)
        {
            EtcdKeyValue? item = state.Items.GetValueOrDefault(key);
            string? old = history.LastRecorded(key)?.Value.ToString() ?? (item?.Version > 1 ? SettingText.Unknown : null);
            found.Add((item?.ModRevision ?? deletedAt, new(key, old, state.TextOf(key))));
        }

        return [.. EntriesOf(found)];
    }

    /// <summary>Splits entries into batches that each fit into a request. A large entry continues in the next batch.</summary>
    public static IEnumerable<EtcdSettingsHistoryEntry[]> Batches(IReadOnlyList<EtcdSettingsHistoryEntry> entries)
    {
        List<(long, EtcdSettingChange)> batch = [];
        int bytes = 0;
        foreach ((long revision, EtcdSettingChange change) in entries.SelectMany(e => e.Changes, (e, c) => (e.Revision, c)))
        {
            int size = OverheadBytesPerChange + Encoding.UTF8.GetByteCount(change.Key + change.OldValue + change.NewValue);
            if (batch.Count > 0 && bytes + size > BatchBytesMax)
            {
                yield return [.. EntriesOf(batch)];
                (batch, bytes) = ([], 0);
            }

            batch.Add((revision, change));
            bytes += size;
        }

        yield return [.. EntriesOf(batch)];
    }

    private static IEnumerable<EtcdSettingsHistoryEntry> EntriesOf(IEnumerable<(long Revision, EtcdSettingChange Change)> changes) => changes
        .GroupBy(found => found.Revision, found => HistorySnapshot.Shorten(found.Change))
        .OrderBy(group => group.Key)
        .Select(group => new EtcdSettingsHistoryEntry(group.Key, null, null, null, [.. group]));

    /// <summary>The last revision at which one of the deleted keys is known to have existed.</summary>
    private static long LastSeen(IEnumerable<string> keys, FolderSnapshot state, HistorySnapshot history) =>
        keys.Except(state.Items.Keys).Select(key => history.LastRecorded(key)!.ModRevision).DefaultIfEmpty().Max();

    // The first revision after the keys were last seen that no other change is known to have.
    private static long EstimateDeletion(IEnumerable<string> keys, FolderSnapshot state, HistorySnapshot history)
    {
        HashSet<long> taken = [.. state.Items.Values.Select(item => item.ModRevision), .. history.Entries.Select(e => e.Entry.Revision)];
        long revision = 1 + history.OwnEntries.Select(e => e.Entry.Revision).Append(LastSeen(keys, state, history)).Max();
        while (taken.Contains(revision))
            revision++;
        return Math.Min(revision, state.Revision);
    }

    /// <summary>The folder just before its last change; null if that revision is compacted.</summary>
    private static async Task<FolderSnapshot?> BeforeLastChangeAsync(IEtcdKv kv, FolderSnapshot state, long since, CancellationToken cancellation)
    {
        // A deletion leaves no mod revision. Bisect for the first revision since the last put that has the same number of keys.
        long low = state.Items.Values.Select(item => item.ModRevision).Append(Math.Min(since, state.Revision)).Max();
        long high = state.Revision;
        for (long probe = low; low < high; probe = low + ((high - low) / 2))
        {
            bool isSame = await CountAsync(kv, state.Prefix, probe, cancellation).ConfigureAwait(false) == state.Count;
            (low, high) = isSame ? (low, probe) : (probe + 1, high);
        }

        try
        {
            return low > 1 ? await FolderSnapshot.ReadAsync(kv, state.Prefix, low - 1, cancellation).ConfigureAwait(false) : null;
        }
        catch (EtcdCompactedException)
        {
            return null;
        }
    }

    private static async Task<long?> CountAsync(IEtcdKv kv, string prefix, long revision, CancellationToken cancellation)
    {
        try
        {
            return await kv.CountAsync(EtcdRange.Prefix(prefix), new EtcdGetOptions { Revision = revision }, cancellation).ConfigureAwait(false);
        }
        catch (EtcdCompactedException)
        {
            return null;
        }
    }
}
