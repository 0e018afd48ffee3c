namespace Etcd.Configuration.Mapping;

/// <summary>The settings of one revision. Their values must not be modified.</summary>
/// <param name="Origin">Where they were read.</param>
/// <param name="Revision">Their revision.</param>
/// <param name="Values">The values by setting name.</param>
internal sealed record SettingsSnapshot(EtcdConfigurationOrigin Origin, long Revision, IDictionary<string, string?> Values)
{
    /// <summary>The key that each setting comes from. Empty for settings from the last known good file.</summary>
    public IReadOnlyDictionary<string, string> Keys { get; init; } = new Dictionary<string, string>();

    /// <summary>The settings of all keys as they are stored, including overridden ones.</summary>
    public IReadOnlyList<EtcdEffectiveSetting> Stored { get; init; } = [];

    /// <summary>For each visible name, the stored setting that it derives from.</summary>
    public IEnumerable<KeyValuePair<string, EtcdEffectiveSetting>> Winners { get; init; } = [];

    /// <summary>The settings that are named like feature flags, but are not valid ones.</summary>
    public IReadOnlyList<InvalidFlag> InvalidFlags { get; init; } = [];

    /// <summary>
    /// The stored text of each setting that was decoded, such as a sealed value. Only <see cref="Values"/> has the decoded value.
    /// </summary>
    public IReadOnlyList<(string Name, string Text)> Encoded { get; init; } = [];

    /// <summary>The keys from which the settings were built; null for settings that were loaded from a file without their keys.</summary>
    public StoreView? View { get; init; }

    public static SettingsSnapshot Empty() =>
        new(EtcdConfigurationOrigin.None, 0, new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase));

    public bool HasKeysIn(Client.EtcdRange range) => Keys.Values.Any(key => range.Contains(key));

    public bool DiffersFrom(SettingsSnapshot other) => ChangedSince(other).Any();

    /// <summary>Returns the names of the settings that were added, changed or removed.</summary>
    public IEnumerable<string> ChangedSince(SettingsSnapshot other) => Values
        .Where(setting => !other.Values.TryGetValue(setting.Key, out string? value) || value != setting.Value)
        .Select(setting => setting.Key)
        .Concat(other.Values.Keys.Where(name => !Values.ContainsKey(name)));
}

internal sealed record InvalidFlag(string Name, string Rule);
