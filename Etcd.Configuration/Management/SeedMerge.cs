using System.Text.Json;
using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Parsing;

namespace Etcd.Configuration.Management;

/// <summary>
/// Seeds settings by a three-way merge of the previous seed, the new seed and the store. The previous seed is stored as one
/// hash per setting. A list or a feature flag is merged as one value, because mixing parts of the file with parts of an edit
/// would produce a value that nobody wrote.
/// </summary>
internal static class SeedMerge
{
    private static readonly StringComparer Names = StringComparer.OrdinalIgnoreCase;

    public static SettingsWrite Merge(FileSettings seed, FolderSnapshot now, HistorySnapshot history)
    {
        seed = ListMarkers.AddTo(seed, now);
        Dictionary<string, string> previous = Parse(history.Seed);
        Dictionary<string, string> next = HashesOf(seed), stored = HashesOf(now.Settings);
        var wanted = new Dictionary<string, string?>(Names);
        List<string> kept = [];
        foreach (IGrouping<string, string> unit in UnitsOf(seed, previous.Keys, now))
        {
            Versions[] parts =
                [.. unit.Select(n => new Versions(n, previous.GetValueOrDefault(n), stored.GetValueOrDefault(n), next.GetValueOrDefault(n)))];
            if (parts.All(part => !part.IsEdited) || parts.All(part => part.KeepsItsPlace))
            {
                foreach (Versions part in parts.Where(part => !part.IsEdited))
                    wanted[part.Name] = seed.GetValueOrDefault(part.Name);
            }

            if (parts.Any(part => part.Stored != part.Next && !wanted.ContainsKey(part.Name)))
                kept.Add($"{unit.Key} was changed in etcd, so it does not follow the seed.");
        }

        bool isSame = next.Count == previous.Count && next.All(pair => previous.GetValueOrDefault(pair.Key) == pair.Value);
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(next, SettingsJson.Stored.DictionaryStringString);
        EtcdSettingChange[] changes = now.Diff(wanted);
        return new(changes, isSame ? [] : [EtcdOp.Put(HistoryKeys.Seed(now.Prefix), json)])
        {
            IsFromFile = true,
            Warnings = [.. SettingWarnings.OfFile(now.Prefix, seed), .. SettingWarnings.OfSecrets(now, changes), .. kept],
        };
    }

    /// <summary>The stored seed, with an empty text for the hashes that are not of the current values; null if there are none.</summary>
    public static byte[]? Purge(EtcdKeyValue stored, IEnumerable<(string Name, string? Value)> current)
    {
        Dictionary<string, string> hashes = Parse(stored);
        string[] old =
        [
            .. from setting in current
               where hashes.GetValueOrDefault(setting.Name) is [_, ..] hash && (setting.Value is null || hash != SettingText.Hash(setting.Value))
               select setting.Name,
        ];
        foreach (string name in old)
            hashes[name] = "";
        return old.Length == 0 ? null : JsonSerializer.SerializeToUtf8Bytes(hashes, SettingsJson.Stored.DictionaryStringString);
    }

    private static Dictionary<string, string> Parse(EtcdKeyValue? stored) =>
        new(StoredJson.TryRead(stored, SettingsJson.Stored.DictionaryStringString) ?? [], Names);

    /// <summary>The names that the seed concerns, grouped by their list or flag; any other setting is a group of its own.</summary>
    private static IEnumerable<IGrouping<string, string>> UnitsOf(FileSettings seed, IReadOnlyCollection<string> previous, FolderSnapshot now)
    {
        var named = seed.Keys.SelectMany(SettingName.ParentsOf).ToHashSet(Names);
        var previousNames = previous.ToDictionary(name => name, string? (_) => null, Names);
        IEnumerable<string> dropped = ReplacedSections.OfFile(now.Prefix, previousNames, previousNames).Where(section => !named.Contains(section));
        var whole = new SectionSet([.. ReplacedSections.OfFile(now.Prefix, seed, now.Settings), .. dropped]);
        return seed.Keys.Concat(previous).Concat(now.Settings.Keys.Where(whole.Contains)).Distinct(Names)
            .GroupBy(name => whole.OutermostOf(name) ?? name, Names);
    }

    private static Dictionary<string, string> HashesOf(IReadOnlyDictionary<string, string?> settings) =>
        settings.Where(pair => pair.Value is not null).ToDictionary(pair => pair.Key, pair => SettingText.Hash(pair.Value!), Names);

    /// <summary>A setting's hashes; null where it is absent.</summary>
    private readonly record struct Versions(string Name, string? Previous, string? Stored, string? Next)
    {
        public bool IsEdited => Stored != Previous;

        /// <summary>
        /// Whether the setting keeps its position in its list. If this holds for a whole list, edits have only changed values and the
        /// seed only adds values, so every index keeps its meaning.
        /// </summary>
        public bool KeepsItsPlace => Previous is null ? Stored is null : Stored is not null && Next == Previous;
    }
}
