using Etcd.Client;
using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Effects;

/// <summary>A setting that a key has or had.</summary>
/// <param name="Name">Its name as stored.</param>
/// <param name="Value">Its value.</param>
/// <param name="VisibleAs">The names by which it can be read: none if another key hides it, and several for some feature flags.</param>
/// <param name="ChangedAt">Orders the changes; 0 if it has not changed.</param>
/// <param name="ShownAt">The provider's version from which the application could see that change.</param>
/// <param name="IsDeleted">Whether the key no longer has it.</param>
internal sealed record Content(string Name, string? Value, string[] VisibleAs, long ChangedAt, long ShownAt, bool IsDeleted = false);

/// <summary>The settings of each key, and when they changed. Immutable.</summary>
internal sealed class KeyContents
{
    private const int DeletedMax = 1_024;

    private readonly Dictionary<(EtcdKey Key, string Name), Content> _all = [];
    private readonly long _generation;

    /// <param name="settings">The settings.</param>
    /// <param name="version">The provider's version that has them.</param>
    /// <param name="before">The contents of earlier settings; null for the first.</param>
    public KeyContents(SettingsSnapshot settings, long version, KeyContents? before)
    {
        Settings = settings;
        _generation = before is null ? 0 : before._generation + 1;
        ILookup<(EtcdKey, string), KeyValuePair<string, EtcdEffectiveSetting>> visible = settings.Winners.ToLookup(static pair => (pair.Value.Item.Key, pair.Value.Name));
        foreach (EtcdEffectiveSetting setting in settings.Stored)
        {
            (EtcdKey, string) id = (setting.Item.Key, setting.Name);
            string[] names = NamesOf(setting, visible[id]);
            _all[id] = before?._all.GetValueOrDefault(id) is { IsDeleted: false } old && old.Value == setting.Value && old.VisibleAs.SequenceEqual(names)
                ? old
                : new(setting.Name, setting.Value, names, _generation, version);
        }

        ((EtcdKey, string) Id, Content Content)[] deleted =
        [
            .. from pair in before?._all ?? []
               where !_all.ContainsKey(pair.Key)
               let content = pair.Value.IsDeleted ? pair.Value : pair.Value with { Value = null, ChangedAt = _generation, ShownAt = version, IsDeleted = true }
               orderby content.ChangedAt descending
               select (pair.Key, content),
        ];
        foreach (((EtcdKey, string) id, Content content) in deleted.Take(DeletedMax))
            _all[id] = content;
        OmitsDeletions = deleted.Length > DeletedMax || before?.OmitsDeletions == true;
        ByKey = _all.ToLookup(static pair => pair.Key.Key, static pair => pair.Value);
    }

    public SettingsSnapshot Settings { get; }

    public ILookup<EtcdKey, Content> ByKey { get; }

    public bool OmitsDeletions { get; }

    public long ChangedAt(EtcdKey key) => ByKey[key].Select(static content => content.ChangedAt).DefaultIfEmpty().Max();

    // A rewritten flag also gets settings such as its id. Reading those says nothing about this value.
    private static string[] NamesOf(EtcdEffectiveSetting setting, IEnumerable<KeyValuePair<string, EtcdEffectiveSetting>> derived) =>
        derived.Where(pair => string.Equals(pair.Value.Value, setting.Value, StringComparison.OrdinalIgnoreCase)).Select(static pair => pair.Key).ToArray() is { Length: > 0 } same
            ? same
            : [.. derived.Select(static pair => pair.Key)];
}
