using System.Text.Json.Nodes;
using Etcd.Browser.Keys;
using Etcd.Configuration;

namespace Etcd.Browser.Settings.Flags;

/// <summary>A feature flag that the editor can change: one layer holds all of it, either as a key per setting or in one JSON value.</summary>
/// <param name="Section">The name under which it is stored, such as <c>feature_management:feature_flags:0</c>.</param>
/// <param name="Settings">Its settings.</param>
public sealed record StoredFlag(string Section, IReadOnlyList<EtcdEffectiveSetting> Settings)
{
    internal const string DotnetSection = "FeatureManagement";
    internal const string MicrosoftSection = "feature_management:feature_flags";

    private const StringComparison AnyCase = StringComparison.OrdinalIgnoreCase;

    public string Name => (IsListed ? Settings.FirstOrDefault(s => s.Name.Equals($"{Section}:id", AnyCase))?.Value : null) ?? Section.Split(':')[^1];

    public string Layer => Settings[0].Layer;

    public bool IsListed => Section.StartsWith(MicrosoftSection + ":", AnyCase);

    /// <summary>False if only its filters show that it is a flag, because applications mount its prefix as the section of flags.</summary>
    public bool IsMarked => Section.Contains(':', StringComparison.Ordinal);

    /// <summary>Whether each of its settings is a key.</summary>
    public bool IsFlat => !Settings.Any(SettingDraft.IsInDocument) && !IsUnexpanded(Settings[0]);

    /// <summary>Whether its key holds other settings too.</summary>
    public bool IsInDocument => !IsFlat && JsonText.SectionOf(Settings[0]) != Section;

    public FlagDefinition Definition => field ??= new(Node, IsListed);

    private JsonNode? Node => Settings is [var only] && IsUnexpanded(only)
        ? Nodes.Parse(only.Value!)
        : Nodes.Build(Settings.Select(static s => KeyValuePair.Create(s.Name, s.Value)), Section);

    /// <summary>Finds the flags. One that is invalid, in YAML, or patched by another layer or key is left to the table of settings.</summary>
    public static IReadOnlyList<StoredFlag> In(IEnumerable<EtcdEffectiveSetting> settings) =>
    [
        .. settings.GroupBy(static s => SectionOf(s.Name), StringComparer.OrdinalIgnoreCase)
            .Select(static section => section.GroupBy(static s => s.Layer).Select(layer => new StoredFlag(section.Key, [.. layer])).ToArray())
            // Each layer has its own list, so indexes repeat.
            .Where(static flags => flags.Length == 1 || flags.All(static flag => flag.IsListed && flag.IsDefinition()))
            .SelectMany(static flags => flags)
            .Where(static flag => flag.IsDefinition() && flag.IsEditable())
            .OrderBy(static flag => flag.Name, StringComparer.OrdinalIgnoreCase),
    ];

    /// <summary>Whether a value in a section of flags is a whole flag, rather than a patch of a lower layer's.</summary>
    internal static bool Defines(JsonNode? node) => IsDotnet(node) || Nodes.SwitchOf(node) is not null
        || Nodes.Find(node, "EnabledFor") is JsonValue || (Nodes.Find(node, "enabled") ?? Nodes.Find(node, "id")) is not null;

    private static bool IsDotnet(JsonNode? node) => Nodes.Find(node, "EnabledFor") is { } filters
        && (Nodes.SwitchOf(filters) is not null || Nodes.ItemsOf(filters).Any(static filter => Nodes.Find(filter, "Name") is not null));

    private static string SectionOf(string name) => string.Join(':', name.Split(':').Take(
        name.StartsWith(MicrosoftSection + ":", AnyCase) ? 3 : name.StartsWith(DotnetSection + ":", AnyCase) ? 2 : 1));

    // Outside the sections of flags, the page reads a JSON value as text.
    private static bool IsUnexpanded(EtcdEffectiveSetting setting) => !setting.Name.Contains(':', StringComparison.Ordinal) && setting.Value.AsSpan().TrimStart() is ['{', ..];

    private bool IsDefinition()
    {
        // This runs for every section at every poll, so most must not get a tree.
        if (!IsMarked && !Settings.Any(static s => s.Name.EndsWith(":Name", AnyCase) || s.Name.EndsWith(":EnabledFor", AnyCase) || IsUnexpanded(s)))
            return false;

        JsonNode? node = Node;
        if (!IsMarked)
            return IsDotnet(node) || (Nodes.Find(node, "enabled") is not null && Nodes.Find(node, "conditions:client_filters") is not null);
        if (IsListed && Section.Split(':')[^1].All(char.IsAsciiDigit))
            return Nodes.Find(node, "id") is JsonValue;
        return Defines(node);
    }

    private bool IsEditable() => Layers.FolderOf(Layer) != ""
        && Settings.All(static s => s.Problem is null && KeyText.IsText(s.Item.Key.Span) && EtcdSettingsFile.FormatOf(s.Item.Key.ToString()) != EtcdSettingsFormat.Yaml)
        && (IsFlat || (Settings.All(s => s.Item.Key == Settings[0].Item.Key) && JsonText.SectionOf(Settings[0]).Length <= Section.Length))
        // A true or false bypasses the filters beside it.
        && (Settings.Count == 1 || !Settings.Any(s => s.Name.Length == Section.Length));
}
