using Etcd.Configuration.Parsing;
using Microsoft.Extensions.Configuration;
using static Etcd.Configuration.Mapping.FlagValues;
using Layer = System.Collections.Generic.Dictionary<string, Etcd.Configuration.EtcdEffectiveSetting>;

namespace Etcd.Configuration.Mapping;

/// <summary>
/// Makes a flag in etcd replace the flag of the same name in lower layers and earlier sources. One instance serves one revision.
/// <para>Ordinary merging does not achieve that. Microsoft.FeatureManagement prefers the Microsoft schema regardless of source order, and lists
/// merge by index, which mixes unrelated flags. But the library uses the last entry with a given id, and names sort after indexes. So a flag
/// that must win gets a named entry in the Microsoft schema's list.</para>
/// </summary>
/// <param name="earlierIds">The ids in the lists of earlier sources; null if they are unknown.</param>
internal sealed class FlagOverrides(IReadOnlySet<string>? earlierIds)
{
    private const string Named = "etcd-";

    // An entry that is needed only if an earlier source turns out to have a list; see Merge.
    private const string Tentative = "etcd?";

    private static readonly StringComparer Names = StringComparer.OrdinalIgnoreCase;

    private readonly HashSet<string> _listedIds = new(Names);

    // Lets a higher layer change one property of an entry by its original index.
    private readonly Dictionary<string, string> _moved = new(Names);

    public IReadOnlySet<string>? EarlierIds => earlierIds;

    /// <summary>Inspects the sources before a provider. Only a <see cref="ConfigurationManager"/> exposes them.</summary>
    public static FlagOverrides For(IConfigurationProvider provider, IConfigurationBuilder builder)
    {
        if (builder is not IConfigurationRoot root)
            return new(builder.Sources.Count > 1 ? null : new HashSet<string>());
        var ids = new HashSet<string>(Names);
        foreach (IConfigurationProvider earlier in root.Providers.TakeWhile(other => other != provider))
        {
            foreach (string entry in earlier.GetChildKeys([], MicrosoftSection))
            {
                if (earlier.TryGet($"{MicrosoftSection}:{entry}:id", out string? id) && id is not null)
                    ids.Add(id);
            }
        }

        return new(ids);
    }

    /// <summary>Adds the children that earlier sources have in a section to those of the settings.</summary>
    public static void Merge(List<string> children, string[] earlier, string? section, IDictionary<string, string?> settings)
    {
        if (Names.Equals(section, MicrosoftSection) && earlier.Length == 0)
            children.RemoveAll(static entry => entry.StartsWith(Tentative, StringComparison.Ordinal));
        // The library would evaluate inherited filters even if the flag itself is false.
        bool replacesFilters = SettingName.Below(DotnetSection, section ?? "")?.Split(':') is [string flag, string property]
            && Names.Equals(property, "EnabledFor") && settings.ContainsKey($"{DotnetSection}:{flag}");
        if (!replacesFilters)
            children.AddRange(earlier);
    }

    /// <summary>
    /// For a setting within a flag's filters, the names of the switches that can turn those filters off. The flag's own false value
    /// does so only if the filters are deleted.
    /// </summary>
    public static string[] SwitchesOf(string name, bool isDeleted)
    {
        if (SettingName.Below(MicrosoftSection, name)?.Split(':') is [string entry, string part, ..] && Names.Equals(part, "conditions"))
            return [$"{MicrosoftSection}:{entry}:enabled"];
        return isDeleted && SettingName.Below(DotnetSection, name)?.Split(':') is [string id, _, ..]
            ? [$"{MicrosoftSection}:{Named}{id}:enabled", $"{DotnetSection}:{id}"]
            : [];
    }

    public bool HasEarlier(IReadOnlySet<string>? ids) => ids is null ? earlierIds is null : earlierIds?.SetEquals(ids) == true;

    /// <summary>
    /// Rewrites the flags of a layer, and removes the entries that they replace from the layers below it. A setting that is moved or added keeps
    /// the <see cref="EtcdEffectiveSetting.Name"/> and <see cref="EtcdEffectiveSetting.Item"/> of the one that it derives from.
    /// </summary>
    public void Apply(Layer layer, Layer lower)
    {
        bool sharesList = earlierIds is not { Count: 0 } || _listedIds.Count != 0;
        foreach ((string entry, Layer flag) in FlagsIn(layer, MicrosoftSection))
        {
            bool isIndex = entry.All(char.IsAsciiDigit);
            string? id = flag.GetValueOrDefault("id")?.Value ?? (isIndex ? null : entry);
            if (id is not null)
                _listedIds.Add(id);
            if (id is not null && (sharesList || !isIndex))
            {
                Remove(layer, entry);
                Define(Named, id, flag, layer, lower);
                _moved[entry] = Named + id;
            }
            else if (id is null && _moved.TryGetValue(entry, out string? moved))
            {
                Remove(layer, entry);
                Add(layer, moved, flag);
            }
        }

        foreach ((string id, Layer flag) in FlagsIn(layer, DotnetSection))
            ApplyDotnetFlag(id, flag, layer, lower);
    }

    private void ApplyDotnetFlag(string id, Layer flag, Layer layer, Layer lower)
    {
        string name = $"{DotnetSection}:{id}";
        bool isMicrosoft = flag.ContainsKey("enabled") || flag.ContainsKey("id");
        if (!isMicrosoft && !flag.ContainsKey("") && !flag.ContainsKey("EnabledFor") && !flag.ContainsKey("EnabledFor:0:Name"))
        {
            // Not a whole definition, but a change to an inherited one, such as a filter's parameter.
            foreach (string entry in new[] { Named + id, Tentative + id }.Where(entry => lower.ContainsKey($"{MicrosoftSection}:{entry}:id")))
                Add(layer, entry, flag);
            return;
        }

        Remove(lower, id, DotnetSection);
        // An inherited true would bypass this flag's filters.
        layer.TryAdd(name, flag.Values.First() with { Value = null });
        if (isMicrosoft)
            _listedIds.Add(id);
        if (_listedIds.Contains(id) || earlierIds?.Contains(id) == true)
            Define(Named, id, flag, layer, lower);
        else if (earlierIds is null)
            Define(Tentative, id, flag, layer, lower);
    }

    private static void Define(string kind, string id, Layer flag, Layer layer, Layer lower)
    {
        Remove(lower, id, DotnetSection);
        Remove(lower, Named + id);
        Remove(lower, Tentative + id);
        Remove(layer, Named + id);
        EtcdEffectiveSetting origin = flag.Values.First();
        if ((flag.GetValueOrDefault("") ?? flag.GetValueOrDefault("EnabledFor")) is { Value.Length: > 0 } plain)
            flag = new Layer(Names) { ["enabled"] = plain with { Value = ParseSwitch(plain.Value)?.ToString() } };
        flag.TryAdd("enabled", origin with { Value = flag.ContainsKey("EnabledFor:0:Name").ToString() });
        flag["id"] = flag.GetValueOrDefault("id", origin) with { Value = id };
        Add(layer, kind + id, flag);
    }

    private static void Add(Layer layer, string entry, Layer flag)
    {
        foreach ((string property, EtcdEffectiveSetting setting) in flag)
            layer[SettingName.Join($"{MicrosoftSection}:{entry}", InMicrosoftSchema(property))] = setting;
    }

    private static string InMicrosoftSchema(string property) => SettingName.Below("EnabledFor", property) is { } filter
        ? "conditions:client_filters:" + filter
        : Names.Equals(property, "RequirementType") ? "conditions:requirement_type" : property;

    private static void Remove(Layer layer, string entry, string schema = MicrosoftSection)
    {
        string section = $"{schema}:{entry}";
        layer.Remove(section);
        foreach (string name in layer.Keys.Where(name => SettingName.Below(section, name) is not null).ToList())
            layer.Remove(name);
    }

    /// <summary>Groups a section's settings by flag. Their names become relative to the flag.</summary>
    private static Dictionary<string, Layer> FlagsIn(Layer layer, string section)
    {
        var flags = new Dictionary<string, Layer>(Names);
        foreach ((string name, EtcdEffectiveSetting setting) in layer)
        {
            if (SettingName.Below(section, name)?.Split(':', 2) is not { } path)
                continue;
            flags.TryAdd(path[0], new Layer(Names));
            flags[path[0]][path.Length == 1 ? "" : path[1]] = setting;
        }

        return flags;
    }
}
