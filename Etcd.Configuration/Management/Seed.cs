using System.Text.Json;
using Etcd.Client;

namespace Etcd.Configuration.Management;

/// <summary>A three-way merge of the previous seed, the new seed and the store. The previous seed is kept as a hash per setting.</summary>
internal static class Seed
{
    public static SettingsWrite Merge(IReadOnlyDictionary<string, string?> seed, FolderSnapshot now, HistorySnapshot history)
    {
        var previous = new Dictionary<string, string>(
            SettingsJson.TryRead(history.Seed, SettingsJson.Stored.DictionaryStringString) ?? [], StringComparer.OrdinalIgnoreCase);
        var untouched = seed.Keys.Union(previous.Keys, StringComparer.OrdinalIgnoreCase)
            .Where(name => HashOf(name, now) == previous.GetValueOrDefault(name))
            .ToDictionary(name => name, name => seed.GetValueOrDefault(name));

        var hashes = seed.Where(pair => pair.Value is not null).ToDictionary(pair => pair.Key, pair => SettingText.Hash(pair.Value!));
        bool isSame = hashes.Count == previous.Count && hashes.All(pair => previous.GetValueOrDefault(pair.Key) == pair.Value);
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(hashes, SettingsJson.Stored.DictionaryStringString);
        return new(now.Diff(untouched), isSame ? [] : [EtcdOp.Put(HistoryKeys.Seed(now.Prefix), json)]);
    }

    private static string? HashOf(string name, FolderSnapshot now) =>
        now.KeysByName[name].LastOrDefault() is { } key ? SettingText.Hash(now.TextOf(key)!) : null;
}
