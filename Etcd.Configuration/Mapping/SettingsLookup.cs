using System.Collections.Concurrent;
using Etcd.Configuration.Formats;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Mapping;

/// <summary>Serves a configuration's reads from one snapshot. Its whole lists and flags hide those of earlier sources. Thread-safe.</summary>
/// <param name="settings">The settings.</param>
/// <param name="version">Orders the snapshots that the application has had.</param>
internal sealed class SettingsLookup(SettingsSnapshot settings, long version = 0)
{
    private ConcurrentDictionary<string, string[]>? _earlierChildren;

    public SettingsSnapshot Settings => settings;

    public long Version => version;

    private HashSet<string> WholeLists => field ??= WholeList.In(settings.Values);

    // The children that earlier sources had when a section within a whole list was last listed.
    private ConcurrentDictionary<string, string[]> EarlierChildren =>
        LazyInitializer.EnsureInitialized(ref _earlierChildren, static () => new(StringComparer.OrdinalIgnoreCase));

    /// <summary>The outermost whole list that contains a setting; null if none does.</summary>
    public string? ListAround(string name) => WholeList.Around(name, WholeLists);

    public bool TryGet(string name, out string? value)
    {
        if (!settings.Values.TryGetValue(name, out value))
            return ListAround(name) is not null && MustHide(name);
        bool exists = value is not WholeList.WithItems;
        value = WholeList.AsRead(value);
        return exists;
    }

    public List<string> GetChildKeys(string[] earlier, string? section, bool hasAllEarlier)
    {
        List<string> children = settings.Index.ChildrenOf(section);
        if (section is not null && (WholeLists.Contains(section) || ListAround(section) is not null))
        {
            if (children.Count > 0 && hasAllEarlier)
                EarlierChildren[section] = earlier;
        }
        else
        {
            FlagOverrides.Merge(children, earlier, section, settings.Values);
        }

        return children;
    }

    // Only null hides a value, but the binder assigns null too, over a property's initializer. It lists a section before it reads
    // from it, so by then it is known whether there is anything to hide.
    private bool MustHide(string name) => settings.Index.ChildrenOf(name).Count == 0
        && (!EarlierChildren.TryGetValue(ConfigurationPath.GetParentPath(name)!, out string[]? earlier)
            || earlier.Contains(ConfigurationPath.GetSectionKey(name), StringComparer.OrdinalIgnoreCase));
}
