using Etcd.Client;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;

namespace Etcd.Configuration.Reporting;

/// <summary>A setting that a key has or had.</summary>
/// <param name="Name">Its name as stored.</param>
/// <param name="Value">Its value.</param>
/// <param name="VisibleAs">The names by which it can be read: none if another key hides it, and several for some feature flags.</param>
/// <param name="ChangedAt">Orders the changes; 0 if it has not changed.</param>
/// <param name="ShownAt">The <see cref="SettingsVersion"/> from which the application could see that change.</param>
/// <param name="IsDeleted">Whether the key no longer has it.</param>
internal sealed record KeySetting(string Name, string? Value, string[] VisibleAs, long ChangedAt, long ShownAt, bool IsDeleted = false)
{
    /// <summary>The version from which the setting has existed.</summary>
    public long AddedAt { get; init; } = ShownAt;
}

/// <summary>The settings of each key, and when they changed. Immutable, and shares unchanged keys with the earlier contents.</summary>
internal sealed class KeyContents
{
    private const int DeletedMax = 1_024;

    private readonly Dictionary<EtcdKey, KeySetting[]> _byKey;
    private readonly long _generation;

    /// <param name="settings">The settings.</param>
    /// <param name="version">The provider's version that has them.</param>
    /// <param name="before">The contents of earlier settings; null for the first.</param>
    public KeyContents(SettingsSnapshot settings, long version, KeyContents? before)
    {
        Settings = settings;
        _generation = before is null ? 0 : before._generation + 1;
        _byKey = before is null ? [] : new(before._byKey);
        HashSet<EtcdKey> changed = KeysThatMayDiffer(settings, before?.Settings ?? SettingsSnapshot.Empty());
        ILookup<EtcdKey, EtcdEffectiveSetting> stored = settings.Stored.Where(s => changed.Contains(s.Item.Key)).ToLookup(static s => s.Item.Key);
        ILookup<(EtcdKey, string), KeyValuePair<string, EtcdEffectiveSetting>> visible = settings.Winners
            .Where(pair => changed.Contains(pair.Value.Item.Key)).ToLookup(static pair => (pair.Value.Item.Key, pair.Value.Name));
        foreach (EtcdKey key in changed)
            _byKey[key] = Merge(this[key], stored[key].Select(s => new KeySetting(s.Name, s.Value, NamesOf(s, visible[(key, s.Name)]), _generation, version)), version);
        OmitsDeletions = DropOldestDeletions() || before?.OmitsDeletions == true;
    }

    public SettingsSnapshot Settings { get; }

    public IReadOnlyCollection<EtcdKey> Keys => _byKey.Keys;

    public bool OmitsDeletions { get; }

    public KeySetting[] this[EtcdKey key] => _byKey.TryGetValue(key, out KeySetting[]? all) ? all : [];

    public long ChangedAt(EtcdKey key)
    {
        long latest = 0;
        foreach (KeySetting keySetting in this[key])
            latest = Math.Max(latest, keySetting.ChangedAt);
        return latest;
    }

    // Compares by position, which needs no index. After an insertion, all later keys are included too, which is harmless.
    private static HashSet<EtcdKey> KeysThatMayDiffer(SettingsSnapshot one, SettingsSnapshot other)
    {
        HashSet<EtcdKey> keys = [];
        for (int i = 0; i < Math.Max(one.Stored.Count, other.Stored.Count); i++)
            Compare(one.Stored.ElementAtOrDefault(i), other.Stored.ElementAtOrDefault(i), isSameName: true);
        using IEnumerator<KeyValuePair<string, EtcdEffectiveSetting>> left = one.Winners.GetEnumerator(), right = other.Winners.GetEnumerator();
        while ((left.MoveNext() ? left.Current : default, right.MoveNext() ? right.Current : default) is var (a, b) && (a.Key ?? b.Key) is not null)
            Compare(a.Value, b.Value, a.Key == b.Key);
        return keys;

        void Compare(EtcdEffectiveSetting? a, EtcdEffectiveSetting? b, bool isSameName)
        {
            if (!isSameName || a is null || b is null || (a.Item.Key, a.Name, a.Value) != (b.Item.Key, b.Name, b.Value))
                keys.UnionWith([(a ?? b)!.Item.Key, (b ?? a)!.Item.Key]);
        }
    }

    private KeySetting[] Merge(KeySetting[] earlier, IEnumerable<KeySetting> current, long version)
    {
        Dictionary<string, KeySetting> all = [];
        foreach (KeySetting keySetting in current)
            all[keySetting.Name] = keySetting;
        foreach (KeySetting old in earlier)
        {
            if (!all.TryGetValue(old.Name, out KeySetting? now))
                all[old.Name] = old.IsDeleted ? old : old with { Value = null, ChangedAt = _generation, ShownAt = version, IsDeleted = true };
            else if (!old.IsDeleted && old.VisibleAs.SequenceEqual(now.VisibleAs))
                all[old.Name] = old.Value == now.Value ? old : now with { AddedAt = old.AddedAt };
        }

        return [.. all.Values];
    }

    private bool DropOldestDeletions()
    {
        if (_byKey.Values.Sum(static all => all.Count(static keySetting => keySetting.IsDeleted)) <= DeletedMax)
            return false;
        IEnumerable<(EtcdKey Key, KeySetting Content)> deleted =
            from pair in _byKey from content in pair.Value where content.IsDeleted orderby content.ChangedAt descending select (pair.Key, content);
        foreach (IGrouping<EtcdKey, KeySetting> dropped in deleted.Skip(DeletedMax).ToLookup(static d => d.Key, static d => d.Content))
        {
            if ((_byKey[dropped.Key] = [.. this[dropped.Key].Except(dropped)]).Length == 0)
                _byKey.Remove(dropped.Key);
        }

        return true;
    }

    // A rewritten flag also gets settings such as its id. Reading those says nothing about this value.
    private static string[] NamesOf(EtcdEffectiveSetting setting, IEnumerable<KeyValuePair<string, EtcdEffectiveSetting>> derived) =>
        derived.Where(pair => string.Equals(pair.Value.Value, setting.Value, StringComparison.OrdinalIgnoreCase)).Select(static pair => pair.Key).ToArray() is { Length: > 0 } same
            ? same
            : [.. derived.Select(static pair => pair.Key)];
}
