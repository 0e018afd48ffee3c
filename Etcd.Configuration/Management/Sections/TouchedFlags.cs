namespace Etcd.Configuration.Management;

/// <summary>
/// The feature flags of which a change touches a part. The change depends on all of their settings, including those that are added later:
/// a flag that is turned off while someone adds a filter would be on for everyone whom that filter matches.
/// </summary>
internal sealed class TouchedFlags
{
    private static readonly string[] FilterLists = [":EnabledFor:", ":conditions:client_filters:"];

    private readonly string _prefix;
    private readonly SectionSet _sections;
    private readonly HashSet<string> _ids;

    /// <param name="stored">The settings that the change is compared with.</param>
    /// <param name="names">The settings that it specifies.</param>
    /// <param name="changes">Its changes.</param>
    public TouchedFlags(FolderSnapshot stored, IReadOnlyCollection<string> names, IEnumerable<EtcdSettingChange> changes)
    {
        _prefix = stored.Prefix;
        var all = new SectionSet(names.Concat(stored.Settings.Keys).Select(SectionOf).OfType<string>());
        _sections = new(names.Select(all.OutermostOf).OfType<string>());
        _ids = new(changes.Select(change => IdOf(stored.NameOf(change.Key), change.NewValue)).OfType<string>(), StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>Whether a setting is part of one of the flags, or defines a flag of the same name elsewhere.</summary>
    public bool Contains(string name, string? value) => _sections.Contains(name) || (IdOf(name, value) is { } id && _ids.Contains(id));

    private string? IdOf(string name, string? value) =>
        value is not null && FlagPart.Of(_prefix, name) is { IsKnown: true } part ? part.IdOf(value) : null;

    // An application can mount any folder as FeatureManagement. Then only its filters identify a flag.
    private string? SectionOf(string name) => FlagPart.Of(_prefix, name) is { IsKnown: true } part ? part.Flag
        : FilterLists.Max(list => $"{name}:".IndexOf(list, StringComparison.OrdinalIgnoreCase)) is > 0 and int end ? name[..end] : null;
}
