using System.Text.Unicode;
using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Management;

/// <summary>The keys below a prefix at one revision, and the settings that a provider with default options reads from them.</summary>
internal sealed class FolderSnapshot(string prefix, long revision, long count, IReadOnlyDictionary<string, EtcdKeyValue> items)
{
    public string Prefix => prefix;

    public long Revision => revision;

    /// <summary>The number of keys, including those that <see cref="Items"/> omits because they are not UTF-8.</summary>
    public long Count => count;

    public IReadOnlyDictionary<string, EtcdKeyValue> Items => items;

    /// <summary>The keys of each setting. Names ignore case, so there may be several; the last one is in effect.</summary>
    public ILookup<string, string> KeysByName => field ??= items.Keys
        .Where(key => key != prefix)
        .OrderBy(key => (items[key].ModRevision, items[key].Key))
        .ToLookup(NameOf, StringComparer.OrdinalIgnoreCase);

    /// <summary>The text of each setting, or a placeholder for a binary value.</summary>
    public IReadOnlyDictionary<string, string?> Settings =>
        field ??= KeysByName.ToDictionary(keys => keys.Key, keys => TextOf(keys.Last()), StringComparer.OrdinalIgnoreCase);

    /// <summary>Reads a prefix at a revision, or at the current one for 0.</summary>
    public static async Task<FolderSnapshot> ReadAsync(IEtcdKv kv, string prefix, long revision, CancellationToken cancellation)
    {
        List<EtcdKeyValue> all = [];
        var options = new EtcdListOptions { Revision = revision };
        await foreach (EtcdPage page in kv.ListPagesAsync(EtcdRange.Prefix(prefix), options, cancellation).ConfigureAwait(false))
        {
            revision = page.Revision;
            all.AddRange(page.Items);
        }

        return new(prefix, revision, all.Count, all.Where(item => Utf8.IsValid(item.Key.Span)).ToDictionary(item => item.Key.ToString()));
    }

    public string NameOf(string key) => KeyPath.ToName(key[prefix.Length..]);

    public string? TextOf(string key) => items.TryGetValue(key, out EtcdKeyValue? item) ? SettingText.Describe(item.Value) : null;

    public long ModRevisionOf(string key) => items.GetValueOrDefault(key)?.ModRevision ?? 0;

    public IEnumerable<string> KeysChangedSince(FolderSnapshot before) =>
        items.Keys.Union(before.Items.Keys).Where(key => ModRevisionOf(key) != before.ModRevisionOf(key)).Order(StringComparer.Ordinal);

    /// <summary>The changes that give settings these values; null deletes a setting. Existing keys keep their spelling.</summary>
    public EtcdSettingChange[] Diff(IReadOnlyDictionary<string, string?> settings) => SecretLabels.Judge(this,
    [
        .. from setting in settings
           from key in setting.Value is null ? KeysByName[setting.Key] : [KeysByName[setting.Key].LastOrDefault() ?? KeyOf(setting.Key)]
           let change = new EtcdSettingChange(key, TextOf(key), setting.Value)
           where change.OldValue != change.NewValue
           orderby new EtcdKey(key)
           select change,
    ]);

    private string KeyOf(string name) => name.Length == 0 ? throw new EtcdConfigurationException("A setting has an empty name.")
        : KeyPath.ToName(KeyPath.Of(name)) == name ? prefix + KeyPath.Of(name)
        : throw new EtcdConfigurationException($"The setting '{name}' cannot be a key: applications would read '{KeyPath.Slash}' as '/'.");
}
