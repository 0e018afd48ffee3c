using System.Globalization;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Parsing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Mapping;

/// <summary>
/// Warns, once per case, where merging gives the application a result that no single source specifies. .NET merges lists by
/// index, so unless a list was imported, the extra items of a longer one in a lower source remain visible. Not safe for concurrent use.
/// </summary>
internal sealed class MergeWarnings(ILogger log)
{
    private const string ConnectionStrings = "ConnectionStrings";

    private readonly HashSet<Warning> _warned = [];

    public static bool IsInList(string name) => ItemsIn(name).Any();

    /// <summary>Whether a change can alter the outcome of <see cref="CheckSources"/>.</summary>
    public static bool Concerns(SettingsSnapshot settings, SettingsSnapshot before) => settings.ChangedSince(before).Exists(name =>
        (settings.Values.TryGetValue(name, out string? value) != before.Values.ContainsKey(name) && IsInList(name))
        || value is "" || SettingName.Below(ConnectionStrings, name) is not null);

    /// <summary>Compares a layer with the settings of the layers below it.</summary>
    public void CheckLayer(IReadOnlyDictionary<string, EtcdEffectiveSetting> layer, IReadOnlyDictionary<string, EtcdEffectiveSetting> lower)
    {
        if (lower.Count == 0 || layer.Count == 0)
            return;
        Dictionary<string, int> lengths = LengthsIn(layer.Select(static s => KeyValuePair.Create(s.Key, s.Value.Value)));
        foreach ((string name, EtcdEffectiveSetting setting) in lower)
        {
            foreach ((string list, int index) in ItemsIn(name))
            {
                if (lengths.TryGetValue(list, out int length) && index >= length && _warned.Add(new(list, setting.Layer)))
                    ConfigurationLog.ListShowsThrough(log, list, length, $"the layer '{setting.Layer}'");
            }
        }
    }

    /// <summary>Compares a provider's settings with the sources before it.</summary>
    /// <param name="settings">The settings.</param>
    /// <param name="earlier">The sources.</param>
    /// <param name="whole">The configuration with the later sources too; null while more may be added.</param>
    public void CheckSources(IDictionary<string, string?> settings, IEnumerable<IConfigurationProvider> earlier, IConfiguration? whole)
    {
        Dictionary<string, int> lengths = LengthsIn(settings);
        foreach (IConfigurationProvider source in earlier)
        {
            string from = source.ToString() ?? "";
            foreach ((string list, int length) in lengths)
            {
                if (source.GetChildKeys([], list).Any(child => IndexOf(child) >= length) && _warned.Add(new(list, from)))
                    ConfigurationLog.ListShowsThrough(log, list, length, from);
            }

            // By name, so that this package does not depend on that provider's. Aspire passes connection strings in this way.
            if (whole is null || source.GetType().Name != "EnvironmentVariablesConfigurationProvider")
                continue;
            foreach ((string name, string? value) in settings.Where(static s => SettingName.Below(ConnectionStrings, s.Key) is not null))
            {
                if (source.TryGet(name, out string? given) && given != value && whole[name] == value && _warned.Add(new(name, from)))
                    ConfigurationLog.OverridesConnectionString(log, name);
            }
        }
    }

    /// <summary>The lists that begin at index 0. An empty list is stored as an empty value. Flags and whole lists hide what is below them.</summary>
    private static Dictionary<string, int> LengthsIn(IEnumerable<KeyValuePair<string, string?>> settings)
    {
        var lengths = new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase);
        var fromZero = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        var indexed = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        HashSet<string> whole = WholeList.In(settings);
        foreach ((string name, string? value) in settings)
        {
            if (FlagValues.IsFlag(name) || WholeList.Around(name, whole) is not null)
                continue;
            if (string.IsNullOrEmpty(value))
                lengths.TryAdd(name, 0);
            foreach ((string list, int index) in ItemsIn(name))
            {
                lengths[list] = Math.Max(lengths.GetValueOrDefault(list), index + 1);
                (index == 0 ? fromZero : indexed).Add(list);
            }
        }

        foreach (string list in indexed.Except(fromZero, fromZero.Comparer))
            lengths.Remove(list);
        return lengths;
    }

    private static IEnumerable<(string List, int Index)> ItemsIn(string name)
    {
        for (int end = name.Length; name.AsSpan(0, end).LastIndexOf(':') is >= 0 and int colon; end = colon)
        {
            if (IndexOf(name.AsSpan((colon + 1)..end)) is { } index)
                yield return (name[..colon], index);
        }
    }

    private static int? IndexOf(ReadOnlySpan<char> part) =>
        int.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out int index) && index < int.MaxValue ? index : null;

    private sealed record Warning(string Name, string Source);
}
