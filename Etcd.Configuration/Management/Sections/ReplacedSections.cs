using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Management;

/// <summary>
/// Finds the lists and feature flags that new settings replace whole. Merged key by key, a shorter list would keep its old items, and a flag
/// that gains filters would keep the <c>true</c> that bypasses them.
/// </summary>
internal static class ReplacedSections
{
    private const string FirstFilter = ":EnabledFor:0:Name";

    private static readonly StringComparer Names = StringComparer.OrdinalIgnoreCase;

    /// <summary>The sections that a file replaces.</summary>
    /// <param name="prefix">The prefix of the settings.</param>
    /// <param name="file">The new settings.</param>
    /// <param name="stored">The settings that they are written over.</param>
    public static IEnumerable<string> OfFile(string prefix, IReadOnlyDictionary<string, string?> file, IReadOnlyDictionary<string, string?> stored) =>
    [
        .. ListSections.DefinedBy(file, stored.Keys),
        .. ListSections.In(stored.Keys).Where(file.ContainsKey),
        .. FlagsOf(prefix, file, stored),
        .. BypassingSwitches(prefix, file, stored),
        .. UnmarkedFlagsIn(file.Keys),
        .. UnmarkedFlagsIn(stored.Keys).Where(file.ContainsKey),
    ];

    /// <summary>The stored settings that would contradict an edit. An edit of one item or property leaves its siblings alone.</summary>
    public static SectionSet OfEdit(string prefix, IReadOnlyDictionary<string, string?> edit, IReadOnlyDictionary<string, string?> stored) => new(
    [
        .. ListSections.In(stored.Keys).Where(list => edit.GetValueOrDefault(list) is "" or WholeList.Empty),
        .. UnmarkedFlagsIn(stored.Keys).Where(flag => edit.GetValueOrDefault(flag) is not null),
        .. from setting in edit
           where setting.Value is not null
           let part = FlagPart.Of(prefix, setting.Key)
           where part is { Path: [], HasIndex: false }
           select part.Flag,
    ]);

    /// <summary>The flags that an edit gives a filter, but whose stored true or false would bypass it.</summary>
    public static IEnumerable<string> BypassingSwitches(
        string prefix, IReadOnlyDictionary<string, string?> edit, IReadOnlyDictionary<string, string?> stored) =>
        from setting in edit
        where setting.Value is not null
        let part = FlagPart.Of(prefix, setting.Key)
        where part is { Path: ["ENABLEDFOR", _, "NAME"] } && FlagValues.ParseSwitch(stored.GetValueOrDefault(part.Flag) ?? "") is not null
        select part.Flag;

    // Both schemas can define a flag, so its entry in the other schema is replaced too.
    private static IEnumerable<string> FlagsOf(string prefix, IReadOnlyDictionary<string, string?> file, IReadOnlyDictionary<string, string?> stored)
    {
        (string Flag, string Id)[] defined = [.. DefinitionsIn(prefix, file)];
        var ids = defined.Select(flag => flag.Id).ToHashSet(Names);
        return defined.Concat(DefinitionsIn(prefix, stored).Where(flag => ids.Contains(flag.Id))).Select(flag => flag.Flag);
    }

    private static IEnumerable<(string Flag, string Id)> DefinitionsIn(string prefix, IReadOnlyDictionary<string, string?> settings) =>
        from setting in settings
        let part = FlagPart.Of(prefix, setting.Key)
        // In a flat file, a lone property is a patch, as it is in a provider's higher layer.
        where part is not null && (FileSettings.IsFlat(settings, setting.Key) ? part.IsDefining : part is { IsKnown: true, IsParameter: false })
        let id = part.IdOf(setting.Value)
        where id is not null
        select (part.Flag, id);

    // An application can mount a whole prefix as FeatureManagement. Then only its filters identify a flag.
    private static IEnumerable<string> UnmarkedFlagsIn(IEnumerable<string> names) =>
        from name in names
        let end = name.IndexOf(':', StringComparison.Ordinal)
        where end > 0 && Names.Equals(name[end..], FirstFilter)
        select name[..end];
}
