using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Tracking;
using static Etcd.Configuration.EtcdSettingFactKind;

namespace Etcd.Configuration.Reporting;

/// <summary>Turns facts about visible names into facts about keys, including deleted ones. Use one instance per report.</summary>
internal sealed class KeySettings
{
    private const int FactsMax = 8;

    private readonly SettingsSnapshot _settings;
    private readonly ReadTracker _reads;
    private readonly NeighborProviders _neighbors;
    private readonly FactFinder _finder;

    // For each key, the settings that it has or had. Each has the names by which it is read: none if it is hidden, several for some flags.
    private readonly Dictionary<EtcdKey, Dictionary<string, List<string>>> _byKey = [];

    public KeySettings(SettingsSnapshot settings, ReadTracker reads, NeighborProviders neighbors)
    {
        (_settings, _reads, _neighbors, _finder) = (settings, reads, neighbors, new(settings, reads, neighbors));
        foreach (EtcdEffectiveSetting stored in settings.Layers.SelectMany(static layer => layer))
            NamesOf(stored.Item.Key, stored.Name);
        foreach ((string name, EtcdEffectiveSetting winner) in settings.Winners)
            NamesOf(winner.Item.Key, winner.Name).Add(name);
        foreach ((string name, SettingChange change) in reads.Changes.All)
        {
            foreach (EtcdKey key in change.Keys.Where(key => key != settings.KeyOf(name) && _byKey.GetValueOrDefault(key)?.ContainsKey(name) != true))
                NamesOf(key, name).Add(name);
        }
    }

    public IEnumerable<EtcdKey> Keys => _byKey.Keys;

    private string[] ReadNames => field ??= [.. _reads.ReadNames];

    private HashSet<string> WholeLists => field ??= WholeList.In(_settings.Values);

    /// <summary>The version of a key's latest visible change; 0 for none.</summary>
    public long ChangedAt(EtcdKey key) => SettingsOf(key).Values.Select(ChangedAt).DefaultIfEmpty().Max();

    public KeyFacts Of(EtcdKey key)
    {
        EtcdSettingFact[] facts =
        [
            .. Relevant(key).SelectMany(setting => setting.Facts.Select(fact =>
                    SettingsOf(key).Count > 1 && fact.Kind is not (StartedWith or Rebuilt or ReadAgain)
                        ? fact with { Setting = setting.Name }
                        : fact))
                .DistinctBy(static fact => (fact.Kind, fact.Detail)).OrderBy(static fact => fact.Kind)
                .ThenBy(static fact => fact.Detail, StringComparer.Ordinal),
        ];

        // A document is in effect only as a whole.
        bool hasNews = facts.Any(static fact => fact.Kind is not (StartedWith or NotRead or Overridden));
        if (hasNews || (ChangedAt(key) > 0 && Relevant(key).Any(static s => s.Facts[0].Kind != StartedWith)))
            facts = [.. facts.Where(static fact => fact.Kind != StartedWith)];
        return facts.Length == 0
            ? KeyFacts.InEffect
            : new([.. facts.GroupBy(static fact => fact.Kind).SelectMany(static same => same.Take(FactsMax))]);
    }

    public KeyFacts WithSuggestions(EtcdKey key, KeyFacts facts) => new(
    [
        .. facts.All.Select(fact => fact.Kind == NotRead && (fact.Setting ?? SettingsOf(key).Keys.First()) is var name
            && _settings.Values.ContainsKey(name) && _reads[name].Length == 0
                ? fact with { Detail = SpellingSuggestion.Of(name, ReadNames) }
                : fact),
    ]);

    /// <summary>Why a running candidate's key was not tried; <see cref="EtcdSettingEffect.InEffect"/> if it was.</summary>
    public EtcdSettingEffect TrialOf(EtcdKey key) => Relevant(key)
        .Select(setting => TrialOf(new KeyFacts(setting.Facts)) is var trial && trial is EtcdSettingEffect.NotRead or EtcdSettingEffect.Unknown
            && OffSwitchOf(setting.Name) is { } off ? TrialOf(new KeyFacts(_finder.Of(off))) : trial)
        .DefaultIfEmpty(EtcdSettingEffect.InEffect).MaxBy(KeyFacts.Severity);

    // Libraries such as YARP and Serilog read a setting at startup, and again after each change. So startup code is known to keep a value
    // only if no code outside options has read the new one.
    private static EtcdSettingEffect TrialOf(KeyFacts facts)
    {
        bool isKept = facts.All.Any(fact => fact.Kind == OldValue && (fact.Detail is not null || !facts.Has(ReadAgain)));
        return isKept ? EtcdSettingEffect.NeedsRestart : facts.HasNewValue ? EtcdSettingEffect.InEffect : facts.Effect;
    }

    // The feature manager does not read the filters of a flag that is off, so trying its switch tries them too.
    private string? OffSwitchOf(string setting)
    {
        string winner = _settings.Winners.FirstOrDefault(pair => pair.Value.Name == setting).Key ?? setting;
        return FlagOverrides.SwitchesOf(winner, !_settings.Values.ContainsKey(setting))
            .FirstOrDefault(name => bool.TryParse(_neighbors.ValueOf(name, _settings), out bool isOn) && !isOn && _reads[name].Length > 0);
    }

    private Dictionary<string, List<string>> SettingsOf(EtcdKey key) => _byKey.GetValueOrDefault(key) ?? [];

    private long ChangedAt(List<string> names) => names.Select(name => _reads.Changes[name]?.Last ?? 0).DefaultIfEmpty().Max();

    /// <summary>
    /// The settings that have changed, or else all. Correcting a misspelt name deletes a setting that nothing has read, which is omitted.
    /// </summary>
    private IEnumerable<SettingFacts> Relevant(EtcdKey key)
    {
        bool hasChanged = ChangedAt(key) > 0;
        return from setting in SettingsOf(key)
               where !hasChanged || ChangedAt(setting.Value) > 0
               let facts = FactsOf(setting.Key, setting.Value)
               where SettingsOf(key).Count == 1 || facts[^1].Kind != NotRead || setting.Value.Exists(_settings.Values.ContainsKey)
               orderby setting.Key
               select new SettingFacts(setting.Key, facts);
    }

    private List<EtcdSettingFact> FactsOf(string setting, List<string> names)
    {
        if (names is [string only])
            return _finder.Of(only);
        if (names.Count == 0)
        {
            string? winner = _settings.KeyOf(WholeList.Around(setting, WholeLists) ?? setting);
            return [new(Overridden, winner ?? (FlagValues.IsFlag(setting) ? "another definition of the flag" : null))];
        }

        // The feature manager reads only one of a flag's names, and the others include derived ones, such as its id.
        List<string> changed = ChangedAt(names) == 0 ? names : names.FindAll(name => _reads.Changes[name]?.Last == ChangedAt(names));
        List<EtcdSettingFact>[] all = [.. changed.Select(_finder.Of)];
        List<EtcdSettingFact>[] read = Array.FindAll(all, static facts => facts[^1].Kind != NotRead);
        return read is [] ? all[0] : [.. read.SelectMany(static facts => facts)];
    }

    private List<string> NamesOf(EtcdKey key, string setting)
    {
        if (!_byKey.TryGetValue(key, out Dictionary<string, List<string>>? settings))
            _byKey[key] = settings = new(1, StringComparer.OrdinalIgnoreCase);
        return settings.TryGetValue(setting, out List<string>? names) ? names : settings[setting] = [];
    }

    private sealed record SettingFacts(string Name, List<EtcdSettingFact> Facts);
}
