using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Etcd.Client;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>
/// Distinguishes values that were imported from files from values that people have edited. The history alone cannot do that: it
/// expires, and it does not show that a file has adopted an edit. So each import also stores the settings that it contained, as
/// eight bytes of each name's hash and eight bytes of its value's hash.
/// </summary>
internal static class ManualEdits
{
    private const int PairBytes = 2 * sizeof(ulong);

    // A reserved name hash. Its entry holds the revision of the import, once a purge has rewritten the key.
    private const ulong RevisionSlot = 0;

    // The hashes must fit into the import's request. With more settings than this, only the history is used.
    private const int SettingsMax = 8192;

    /// <summary>The operations that record a plan's imported values, for the plan's transaction.</summary>
    public static EtcdOp[] RecordImport(EtcdSettingsPlan plan, HistorySnapshot history)
    {
        string key = HistoryKeys.Import(plan.Prefix);
        EtcdKeyValue? stored = history.Stored.Items.GetValueOrDefault(key);
        if (plan.Imported is null || (stored is null && plan.Changes.Count == 0 && !AdoptsEdit(plan, history)))
            return [];

        SortedDictionary<ulong, ulong> hashes = Parse(plan.Prunes ? null : stored);
        hashes.Remove(RevisionSlot);
        foreach ((string name, string? value) in plan.Imported)
        {
            if (value is null)
                hashes.Remove(HashOfName(name));
            else
                hashes[HashOfName(name)] = HashOf(value);
        }

        if (hashes.Count > SettingsMax)
            return stored is null ? [] : [EtcdOp.Delete(key)];
        byte[] bytes = Format(hashes);
        return plan.Changes.Count == 0 && stored is not null && stored.Value.Span.SequenceEqual(bytes) ? [] : [EtcdOp.Put(key, bytes)];
    }

    /// <summary>The edits that an import overwrites, newest first, each with only the keys concerned.</summary>
    /// <param name="plan">The import.</param>
    /// <param name="history">The history, newest first.</param>
    /// <param name="imported">The hashes, if there are any.</param>
    public static EtcdSettingsHistoryEntry[] OverwrittenBy(
        EtcdSettingsPlan plan, IEnumerable<EtcdSettingsHistoryEntry> history, EtcdKeyValue? imported)
    {
        SortedDictionary<ulong, ulong> hashes = Parse(imported);
        long importedAt = hashes.TryGetValue(RevisionSlot, out ulong revision) ? (long)revision : imported?.ModRevision ?? 0;
        ILookup<string, EtcdSettingsHistoryEntry> edits = history.Where(static entry => entry.AbortReason is null)
            .SelectMany(static entry => entry.Changes, static (entry, change) => entry with { Changes = [change] })
            .ToLookup(static entry => entry.Changes[0].Key, StringComparer.OrdinalIgnoreCase);
        return
        [
            .. plan.Changes.Where(IsManual).Select(change => edits[change.Key].FirstOrDefault() ?? Expired(change))
                .GroupBy(static edit => edit.Revision).OrderByDescending(static parts => parts.Key)
                .Select(static parts => parts.First() with { Changes = [.. parts.SelectMany(static part => part.Changes).Distinct()] }),
        ];

        bool IsManual(EtcdSettingChange change)
        {
            EtcdSettingsHistoryEntry? last = edits[change.Key].FirstOrDefault();
            if (last is not null && IsFromFile(last))
                return false;
            // .NET reads JSON's false as "False", which adopts a put of "false".
            if (bool.TryParse(change.OldValue, out bool before) && bool.TryParse(change.NewValue, out bool after) && before == after)
                return false;
            // The hashes do not cover seeds, imports of other prefixes, or entries without IsFromFile.
            if (imported is null || edits[change.Key].Any(edit => edit.Revision > importedAt && IsFromFile(edit)))
                return last is not null;
            return hashes.TryGetValue(HashOfName(plan.Basis.NameOf(change.Key)), out ulong hash)
                ? change.OldValue is null || HashOf(change.OldValue) != hash
                : change.OldValue is not null || last?.Revision > importedAt;
        }

        EtcdSettingsHistoryEntry Expired(EtcdSettingChange change) =>
            new(plan.Basis.ModRevisionOf(change.Key), null, null, null, [new(change.Key, SettingText.Unknown, change.OldValue)]);
    }

    /// <summary>The stored hashes, with zero for those that are not of the current values; null if there are none.</summary>
    public static byte[]? Purge(EtcdKeyValue stored, IEnumerable<(string Name, string? Value)> current)
    {
        SortedDictionary<ulong, ulong> hashes = Parse(stored);
        foreach ((string name, string? value) in current)
        {
            if (hashes.TryGetValue(HashOfName(name), out ulong hash) && (value is null || hash != HashOf(value)))
                hashes[HashOfName(name)] = 0;
        }

        if (stored.Value.Span.SequenceEqual(Format(hashes)))
            return null;
        hashes.TryAdd(RevisionSlot, (ulong)stored.ModRevision);
        return Format(hashes);
    }

    private static bool AdoptsEdit(EtcdSettingsPlan plan, HistorySnapshot history) => history.Entries.Select(static stored => stored.Entry)
        .Where(static entry => entry.AbortReason is null).OrderByDescending(static entry => entry.Revision)
        .SelectMany(static entry => entry.Changes, static (entry, change) => (change.Key, IsManual: !IsFromFile(entry)))
        .DistinctBy(static last => last.Key).Where(static last => last.IsManual).Select(static last => last.Key)
        .Concat(history.UnrecordedKeys(plan.Basis)).Any(key => key.StartsWith(plan.Prefix, StringComparison.Ordinal) && plan.Decides(key));

    private static bool IsFromFile(EtcdSettingsHistoryEntry entry) => entry.IsFromFile ?? HasDefaultImportComment(entry);

    // Entries stored before release 0.3.0 have no such flag, so imports and seeds are recognized by their default comments.
    private static bool HasDefaultImportComment(EtcdSettingsHistoryEntry entry) =>
        entry.Comment?.Split(' ') is ["Import", _, ..] or ["Seed", "from", ..];

    private static ulong HashOfName(string name) => HashOf(name.ToUpperInvariant());

    private static ulong HashOf(string text) => BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    private static SortedDictionary<ulong, ulong> Parse(EtcdKeyValue? stored)
    {
        SortedDictionary<ulong, ulong> hashes = [];
        for (ReadOnlySpan<byte> rest = stored is null ? [] : stored.Value.Span; rest.Length >= PairBytes; rest = rest[PairBytes..])
            hashes[BinaryPrimitives.ReadUInt64BigEndian(rest)] = BinaryPrimitives.ReadUInt64BigEndian(rest[sizeof(ulong)..]);
        return hashes;
    }

    private static byte[] Format(SortedDictionary<ulong, ulong> hashes)
    {
        byte[] bytes = new byte[hashes.Count * PairBytes];
        foreach ((int index, (ulong name, ulong value)) in hashes.Index())
            BinaryPrimitives.WriteUInt128BigEndian(bytes.AsSpan(index * PairBytes), new UInt128(name, value));
        return bytes;
    }
}
