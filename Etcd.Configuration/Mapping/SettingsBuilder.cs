using System.Text;
using System.Text.Unicode;
using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Parsing;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Mapping;

/// <summary>Builds settings from a view. No setting carries over from one revision to the next. Not safe for concurrent use.</summary>
internal sealed class SettingsBuilder(IReadOnlyList<SettingNameMapper> selections, Func<string, string?>? mapName, ILogger log, ParserLock? checkTurns = null)
{
    private readonly HashSet<string> _warnedAbout = [];
    private readonly MergeWarnings _merges = new(log);

    /// <summary>Builds all settings of a view.</summary>
    /// <exception cref="EtcdConfigurationException">A value cannot be read.</exception>
    public SettingsSnapshot Build(StoreView view, ParsedValues parsed, FlagOverrides flags)
    {
        var settings = new Dictionary<string, EtcdEffectiveSetting>(StringComparer.OrdinalIgnoreCase);
        List<EtcdEffectiveSetting> stored = [];
        foreach (SettingNameMapper selection in selections)
        {
            int below = stored.Count;
            stored.AddRange(view.In(selection.Range).SelectMany(item => Read(selection, item, parsed)));
            Dictionary<string, EtcdEffectiveSetting> layer = ToLayer(stored.Skip(below));
            _merges.CheckLayer(layer, settings);
            flags.Apply(layer, settings);
            foreach ((string name, EtcdEffectiveSetting setting) in layer)
                settings[name] = setting;
        }

        // A loop, because every application pays at startup for compiling LINQ over pairs.
        Dictionary<string, string?> values = new(settings.Count, settings.Comparer);
        Dictionary<string, string> keys = new(settings.Count, settings.Comparer);
        List<InvalidFlag> invalidFlags = [];
        foreach ((string name, EtcdEffectiveSetting setting) in settings)
        {
            (values[name], keys[name]) = (setting.Value, setting.Item.Key.ToString());
            if (setting.Problem is { } rule)
                invalidFlags.Add(new(name, rule));
        }

        return new(EtcdConfigurationOrigin.Etcd, view.Revision, values) { Keys = keys, View = view, Stored = stored, Winners = settings, InvalidFlags = invalidFlags };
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
            foreach ((string below, string? value) in selection.HasParser ? parsed.Of(selection, item, checkTurns) : Parse(selection, key, above, item))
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
