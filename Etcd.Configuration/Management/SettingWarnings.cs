namespace Etcd.Configuration.Management;

/// <summary>Names the settings that are stored, but probably do not do what their author expects. A warning never contains a value.</summary>
internal static class SettingWarnings
{
    public static IEnumerable<string> OfFile(string prefix, IReadOnlyDictionary<string, string?> file) =>
    [
        .. (file as FileSettings)?.Warnings ?? [],
        .. from setting in file
           where setting.Value is null
           select $"{setting.Key} is null or an empty object; it gets no key and overrides no other layer.",
        .. OfFlags(prefix, file),
    ];

    public static IEnumerable<string> OfSecrets(FolderSnapshot folder, IEnumerable<EtcdSettingChange> changes) =>
        from change in changes
        where EtcdSecrets.IsInClear(change)
        select $"{folder.NameOf(change.Key)} looks like a secret, and the file stores it in clear, also in the history and in backups. "
            + "Seal it with 'etcdctl config seal'.";

    public static IEnumerable<string> OfPatches(IReadOnlyDictionary<string, string?> file, IEnumerable<string> stored) =>
        from list in ListSections.PatchedBy(file, stored)
        select $"The list {list} keeps its other settings, because the file sets only a part of an item. To replace it, use JSON or YAML.";

    /// <summary>Microsoft.FeatureManagement reads a ':' as a section, and throws if it is asked for such a flag.</summary>
    public static IEnumerable<string> OfFlags(string prefix, IReadOnlyDictionary<string, string?> settings) => settings
        .Where(setting => setting.Value is not null && FlagPart.Of(prefix, setting.Key) is { } part && (part.IsListed
            ? part.Path is ["ID"] && setting.Value.Contains(':', StringComparison.Ordinal)
            : !part.IsKnown))
        .Select(setting => $"{setting.Key} defines no usable feature flag: its name contains ':', or the property is unknown.");
}
