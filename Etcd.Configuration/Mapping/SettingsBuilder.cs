using System.Text;
using System.Text.Unicode;
using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Parsing;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Mapping;

/// <summary>Builds settings from a view. Not safe for concurrent use.</summary>
internal sealed class SettingsBuilder(
    IReadOnlyList<SettingNameMapper> selections, Func<string, string?>? mapName, ILogger log, ParserLock? checkTurns = null)
{
    private readonly HashSet<string> _warnedAbout = [];
    private readonly MergeWarnings _merges = new(log);

    /// <summary>Builds all settings of a view.</summary>
    /// <param name="view">The keys.</param>
    /// <param name="parsed">The results of the asynchronous parsers.</param>
    /// <param name="flags">The flags of earlier sources.</param>
    /// <param name="previous">Any earlier result, or empty settings. What it has in common with the view is not built again.</param>
    /// <exception cref="EtcdConfigurationException">A value cannot be read.</exception>
    public SettingsSnapshot Build(StoreView view, ParsedValues parsed, FlagOverrides flags, SettingsSnapshot previous)
    {
        List<EtcdEffectiveSetting> changed = [];
        var layers = new List<EtcdEffectiveSetting>[selections.Count];
        for (int i = 0; i < layers.Length; i++)
            layers[i] = ReadLayer(selections[i], view, parsed, previous.View is null ? [] : previous.Layers[i], changed);

        SettingsSnapshot? next = previous.View is null || !flags.HasEarlier(previous.EarlierFlags)
            ? null
            : TryPatch(previous, layers, changed, flags);
        return (next ?? Merge(layers, flags)) with { Revision = view.Revision, View = view, Layers = layers, EarlierFlags = flags.EarlierIds };
    }

    /// <summary>Lists the settings of a view with their layers, including keys that cannot be read.</summary>
    public IReadOnlyList<EtcdEffectiveSetting> Explain(StoreView view, ParsedValues parsed)
    {
        var settings = new Dictionary<string, EtcdEffectiveSetting>(StringComparer.OrdinalIgnoreCase);
        var stored = new Dictionary<(string Name, EtcdKey Key), EtcdEffectiveSetting>();
        var flags = new FlagOverrides(earlierIds: null);
        foreach (SettingNameMapper selection in selections)
        {
            Dictionary<string, EtcdEffectiveSetting> layer = ToLayer(view.In(selection.Range).SelectMany(item => TryRead(selection, item, parsed)));
            var lower = settings.ToDictionary(s => s.Key, s => stored[Identity(s.Value)], settings.Comparer);
            foreach (EtcdEffectiveSetting setting in layer.Values)
                stored[Identity(setting)] = setting;
            HideReplacedLists(layer, settings);
            flags.Apply(layer, settings);
            foreach ((string name, EtcdEffectiveSetting setting) in layer)
            {
                settings[name] = setting;
                if (stored[Identity(setting)] is { Overrides: null } original)
                    stored[Identity(setting)] = original with { Overrides = lower.GetValueOrDefault(name) };
            }
        }

        // Show flags as they are stored, not as they were rewritten.
        return [.. settings.Values.Select(Identity).Distinct().Select(id => stored[id]).OrderBy(s => s.Name, StringComparer.OrdinalIgnoreCase)];
    }

    private static (string Name, EtcdKey Key) Identity(EtcdEffectiveSetting setting) => (setting.Name, setting.Item.Key);

    private static void HideReplacedLists(Dictionary<string, EtcdEffectiveSetting> layer, Dictionary<string, EtcdEffectiveSetting> lower)
    {
        var lists = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach ((string name, EtcdEffectiveSetting setting) in layer)
        {
            if (WholeList.IsMarker(setting.Value))
                lists.Add(name);
            // An empty list that is not whole adds nothing, and must not uncover what a lower list has replaced.
            else if (setting.Value is "" && WholeList.IsMarker(lower.GetValueOrDefault(name)?.Value))
                layer.Remove(name);
        }

        foreach (string name in lower.Keys)
        {
            if (WholeList.Around(name, lists) is not null)
                lower.Remove(name);
        }
    }

    /// <summary>
    /// Reads a selection's keys, and adds the settings of those that were put or deleted since an earlier read to <paramref name="changed"/>.
    /// </summary>
    private List<EtcdEffectiveSetting> ReadLayer(
        SettingNameMapper selection, StoreView view, ParsedValues parsed, List<EtcdEffectiveSetting> before, List<EtcdEffectiveSetting> changed)
    {
        // The application's code may return something else each time.
        bool isRepeatable = mapName is null && !selection.HasParser;
        var layer = new List<EtcdEffectiveSetting>(before.Count);
        int next = 0;
        foreach (EtcdKeyValue item in view.AllIn(selection.Range))
        {
            while (next < before.Count && !IsOf(before[next], item) && before[next].Item.Key.CompareTo(item.Key) <= 0)
                changed.Add(before[next++]);
            int first = layer.Count;
            while (next < before.Count && IsOf(before[next], item))
                layer.Add(before[next++]);
            if (layer.Count == first && !BookkeepingKeys.Contains(item.Key) && Read(selection, item, parsed) is var settings)
            {
                layer.AddRange(settings);
                changed.AddRange(settings);
            }
        }

        changed.AddRange(before[next..]);
        return layer;

        bool IsOf(EtcdEffectiveSetting setting, EtcdKeyValue item) => isRepeatable && ReferenceEquals(setting.Item, item);
    }

    private SettingsSnapshot Merge(List<EtcdEffectiveSetting>[] layers, FlagOverrides flags)
    {
        Dictionary<string, EtcdEffectiveSetting> winners = WinnersOf(layers, flags, warns: true);

        // A loop, because every application pays at startup for compiling LINQ over pairs.
        Dictionary<string, string?> values = new(winners.Count, winners.Comparer);
        List<InvalidFlag> invalidFlags = [];
        foreach ((string name, EtcdEffectiveSetting setting) in winners)
        {
            values[name] = setting.Value;
            if (setting.Problem is { } rule)
                invalidFlags.Add(new(name, rule));
        }

        return new(EtcdConfigurationOrigin.Etcd, 0, values) { Winners = winners, InvalidFlags = invalidFlags };
    }

    /// <summary>Merges only the names of changed settings. Returns null if those affect others, as a flag does.</summary>
    private SettingsSnapshot? TryPatch(
        SettingsSnapshot previous, List<EtcdEffectiveSetting>[] layers, List<EtcdEffectiveSetting> changed, FlagOverrides flags)
    {
        if (changed.Exists(static setting => FlagValues.IsFlag(setting.Name) || WholeList.IsMarker(setting.Value) || setting.Value is ""))
            return null;

        var names = new HashSet<string>(changed.Select(static setting => setting.Name), StringComparer.OrdinalIgnoreCase);
        Dictionary<string, EtcdEffectiveSetting> merged = WinnersOf(
            Array.ConvertAll(layers, layer => layer.FindAll(setting => names.Contains(setting.Name) || WholeList.IsMarker(setting.Value))),
            flags, warns: false);
        Dictionary<string, EtcdEffectiveSetting> winners = new(previous.Winners, names.Comparer);
        Dictionary<string, string?> values = new(previous.Values, winners.Comparer);
        List<string> resized = [];
        foreach (string name in names)
        {
            // As in a full merge, the lowest layer decides how a name is spelled.
            winners.GetAlternateLookup<ReadOnlySpan<char>>().Remove(name, out string? oldSpelling, out EtcdEffectiveSetting? old);
            values.Remove(name);
            if (merged.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(name, out string? spelling, out EtcdEffectiveSetting? winner))
                (winners[spelling], values[spelling]) = (winner, winner.Value);
            if (spelling != oldSpelling)
                resized.Add(spelling ?? name);

            // A list's length in a layer may have changed, which can deserve a warning.
            if (layers.Length > 1 && winner?.Layer != old?.Layer && MergeWarnings.IsInList(name))
                return null;
        }

        return previous with
        {
            Values = values,
            Winners = winners,
            Index = resized.Count == 0 ? previous.Index : previous.Index.With(resized, values),
        };
    }

    private Dictionary<string, EtcdEffectiveSetting> WinnersOf(List<EtcdEffectiveSetting>[] layers, FlagOverrides flags, bool warns)
    {
        var winners = new Dictionary<string, EtcdEffectiveSetting>(StringComparer.OrdinalIgnoreCase);
        foreach (List<EtcdEffectiveSetting> stored in layers)
        {
            Dictionary<string, EtcdEffectiveSetting> layer = ToLayer(stored);
            HideReplacedLists(layer, winners);
            if (warns)
                _merges.CheckLayer(layer, winners);
            flags.Apply(layer, winners);
            foreach ((string name, EtcdEffectiveSetting setting) in layer)
                winners[name] = setting;
        }

        return winners;
    }

    // Two keys may map to one setting: names are case-insensitive, and a document's entry may also exist as a key. The newest wins.
    private Dictionary<string, EtcdEffectiveSetting> ToLayer(IEnumerable<EtcdEffectiveSetting> settings)
    {
        var layer = new Dictionary<string, EtcdEffectiveSetting>(StringComparer.OrdinalIgnoreCase);
        foreach (EtcdEffectiveSetting setting in settings)
        {
            if (layer.TryGetValue(setting.Name, out EtcdEffectiveSetting? other) && other.Item != setting.Item)
            {
                bool isNewer = setting.Item.ModRevision >= other.Item.ModRevision;
                ConfigurationLog.SameSetting(log, setting.Name, (isNewer ? setting : other).Item.Key, (isNewer ? other : setting).Item.Key);
                if (!isNewer)
                    continue;
            }

            layer[setting.Name] = setting;
        }

        return layer;
    }

    private List<EtcdEffectiveSetting> TryRead(SettingNameMapper selection, EtcdKeyValue item, ParsedValues parsed)
    {
        try
        {
            return Read(selection, item, parsed);
        }
        catch (EtcdConfigurationException e)
        {
            return [new(selection.NameOf(Encoding.UTF8.GetString(item.Key.Span)), null, selection.Layer, item) { Problem = e.Message }];
        }
    }

    private List<EtcdEffectiveSetting> Read(SettingNameMapper selection, EtcdKeyValue item, ParsedValues parsed)
    {
        try
        {
            string key = Utf8.IsValid(item.Key.Span) ? Encoding.UTF8.GetString(item.Key.Span) : throw new FormatException("the name is not UTF-8");
            string above = selection.NameOf(key);
            WarnOfMisplacedFile(selection, key, above);
            var settings = new List<EtcdEffectiveSetting>();
            foreach ((string below, string? value) in
                selection.HasParser ? parsed.Of(selection, item, checkTurns) : Parse(selection, key, above, item))
            {
                string? name = SettingName.Join(above, below);
                if (mapName is not null)
                    name = checkTurns is null ? mapName(name) : checkTurns.RunForCheck(mapName, name);
                if (string.IsNullOrEmpty(name))
                    continue;
                foreach (EtcdEffectiveSetting setting in ReadFlag(new(name, value, selection.Layer, item)))
                {
                    settings.Add(MustOpen(selection, key, setting.Value)
                        ? setting with { SealedNames = NamesInLayers(key, below, setting.Name[name.Length..]) }
                        : setting);
                }
            }

            return settings;
        }
        catch (FormatException e)
        {
            throw EtcdConfigurationException.Unreadable(item, e.Message);
        }
    }

    // If one selection reads a document as plain text while another parses it, only the parsed settings need their sealed values
    // opened.
    private bool MustOpen(SettingNameMapper selection, string key, string? value) => SealedValue.OccursIn(value)
        && !(selection.Misreads(key) && selection.FormatOf(key) == EtcdValueFormat.Raw && !EtcdSealingKey.IsSealed(value)
            && selections.Any(other => other.Range.Contains(key) && other.FormatOf(key) != EtcdValueFormat.Raw));

    private string[] NamesInLayers(string key, string inDocument, string inFlag) =>
        [.. selections.Where(s => s.Range.Contains(key)).Select(s => SettingName.Join(s.NameInLayer(key), inDocument) + inFlag)];

    // An application may keep other settings in a flag section, so only validation rejects them.
    private EtcdEffectiveSetting[] ReadFlag(EtcdEffectiveSetting setting)
    {
        if (!FlagValues.IsFlag(setting.Name))
            return [setting];
        try
        {
            return [.. FlagValues.Read(setting.Name, setting.Value).Select(s => setting with { Name = s.Key, Value = s.Value })];
        }
        catch (FormatException e)
        {
            string key = setting.Item.Key.ToString();
            if (_warnedAbout.Add(key))
                ConfigurationLog.InvalidFlag(log, key, e.Message);
            return [setting with { Problem = $"{e.Message}." }];
        }
    }

    private IEnumerable<KeyValuePair<string, string?>> Parse(SettingNameMapper selection, string key, string name, EtcdKeyValue item)
    {
        string text = TextInput.Decode(item.Value.Span) ?? throw new FormatException($"the value {TextInput.Refusal}");
        DocumentRoot top = selection.AllowedRootOf(key);
        return selection.FormatOf(key) switch
        {
            _ when WholeList.IsMarker(text) => [new("", text)],
            EtcdValueFormat.Json when FlagValues.IsSwitch(name) && FlagValues.ParseSwitch(text) is { } on => [new("", on.ToString())],
            // JSON has no False, but that is how .NET, PowerShell and Python print it.
            EtcdValueFormat.Json when top == DocumentRoot.Any && bool.TryParse(text, out bool on) => [new("", on.ToString())],
            EtcdValueFormat.Json => JsonValues.Read(text, top),
            EtcdValueFormat.Yaml => WarnOfTags(key, YamlValues.Read(text, top)),
            _ => [new("", SettingText.WithoutLineEnd(text))],
        };
    }

    // Only warn, whereas an import rejects such values, because applications already run with them.
    private DocumentSettings WarnOfTags(string key, DocumentSettings settings)
    {
        if (settings.IgnoredTags is [var first, ..] && _warnedAbout.Add(key + "!"))
            ConfigurationLog.TagIgnored(log, key, first);
        return settings;
    }

    private void WarnOfMisplacedFile(SettingNameMapper selection, string key, string name)
    {
        if (selection.Misreads(key) && selections.All(other => !other.Range.Contains(key) || other.Misreads(key)) && _warnedAbout.Add(key))
            ConfigurationLog.MisplacedFile(log, key, name);
    }
}
