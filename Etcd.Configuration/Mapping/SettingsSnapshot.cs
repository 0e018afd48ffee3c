namespace Etcd.Configuration.Mapping;

/// <summary>The settings of one revision. Nothing may modify its collections.</summary>
/// <param name="Origin">Where they were read.</param>
/// <param name="Revision">Their revision.</param>
/// <param name="Values">The values by setting name.</param>
internal sealed record SettingsSnapshot(EtcdConfigurationOrigin Origin, long Revision, IDictionary<string, string?> Values)
{
    public NameIndex Index { get; init; } = new(Values.Keys);

    /// <summary>For each selection, the settings of its keys as they are stored, in the order of the keys.</summary>
    public List<EtcdEffectiveSetting>[] Layers { get; init; } = [];

    /// <summary>For each visible name, the stored setting that it derives from. Empty for settings from a file without their keys.</summary>
    public Dictionary<string, EtcdEffectiveSetting> Winners { get; init; } = [];

    /// <summary>The ids of the earlier sources' flags when the settings were built; null if they are unknown.</summary>
    public IReadOnlySet<string>? EarlierFlags { get; init; }

    /// <summary>The settings that are named like feature flags, but are not valid ones.</summary>
    public IReadOnlyList<InvalidFlag> InvalidFlags { get; init; } = [];

    /// <summary>
    /// The stored text of each setting that was decoded, such as a sealed value. Only <see cref="Values"/> has the decoded value.
    /// </summary>
    public IReadOnlyList<(string Name, string Text)> Encoded { get; init; } = [];

    /// <summary>The keys from which the settings were built; null for settings that were loaded from a file without their keys.</summary>
    public StoreView? View { get; init; }

    /// <summary>The overlay that is part of <see cref="View"/>, because the process started with it; null for stored settings.</summary>
    public string? InitialOverlayId { get; init; }

    public static SettingsSnapshot Empty() =>
        new(EtcdConfigurationOrigin.None, 0, new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase));

    /// <summary>The key that a setting comes from; null if it is unknown.</summary>
    public string? KeyOf(string name) => Winners.GetValueOrDefault(name)?.Item.Key.ToString();

    public bool DiffersFrom(SettingsSnapshot other) => Values.Count != other.Values.Count || ChangedSince(other).Count > 0;

    /// <summary>Returns the names of the settings that were added, changed or removed.</summary>
    public List<string> ChangedSince(SettingsSnapshot other)
    {
        List<string> changed = [];
        if (Values == other.Values)
            return changed;

        int kept = 0;
        using IEnumerator<KeyValuePair<string, string?>> others = other.Values.GetEnumerator();
        foreach ((string name, string? value) in Values)
        {
            // Settings that were patched from the others have most names in the same places, which saves hashing them.
            bool isInPlace = others.MoveNext() && others.Current.Key == name;
            string? before = isInPlace ? others.Current.Value : null;
            bool existed = isInPlace || other.Values.TryGetValue(name, out before);
            kept += existed ? 1 : 0;
            if (!existed || before != value)
                changed.Add(name);
        }

        if (kept < other.Values.Count)
            changed.AddRange(other.Values.Keys.Where(name => !Values.ContainsKey(name)));
        return changed;
    }
}

internal sealed record InvalidFlag(string Name, string Rule);
