using Etcd.Configuration.Mapping;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Reporting;

/// <summary>
/// The other configuration providers around an etcd provider, highest precedence first. Use it within the provider's own read scope.
/// </summary>
/// <param name="Earlier">The providers that the etcd provider overrides.</param>
/// <param name="Later">The providers that override the etcd provider.</param>
internal sealed record NeighborProviders(IConfigurationProvider[] Earlier, IConfigurationProvider[] Later)
{
    /// <summary>Names the later source that has a setting; null if none is known to.</summary>
    public string? OverriderOf(string name) => Find(Later, name).Provider switch
    {
        null => null,
        IKeySource etcd => etcd.KeyOf(name),
        // Use ToString only for Microsoft's providers. That of an unknown provider may contain credentials.
        var other => other.GetType().Namespace?.StartsWith("Microsoft.Extensions.Configuration", StringComparison.Ordinal) == true
            ? other.ToString()
            : other.GetType().Name,
    };

    /// <summary>The value that the application gets if no later source has one.</summary>
    public string? ValueOf(string name, SettingsSnapshot settings) => settings.Values.TryGetValue(name, out string? own) ? own : Inherited(name);

    public string? Inherited(string name) => Find(Earlier, name).Value;

    /// <summary>The names with a value that earlier sources have below a section.</summary>
    public IEnumerable<string> InheritedBelow(string section) =>
        from child in Earlier.SelectMany(provider => provider.GetChildKeys([], section)).Distinct(StringComparer.OrdinalIgnoreCase)
        let path = ConfigurationPath.Combine(section, child)
        from name in InheritedBelow(path).DefaultIfEmpty(path)
        select name;

    /// <summary>Whether earlier sources have a name below a section that the settings lack.</summary>
    public bool InheritsBelow(string section, SettingsSnapshot settings) => Earlier
        .SelectMany(provider => provider.GetChildKeys([], section))
        .Select(child => ConfigurationPath.Combine(section, child))
        .Any(name => settings.Index.ChildrenOf(name).Count > 0 ? InheritsBelow(name, settings) : !settings.Values.ContainsKey(name));

    private static (IConfigurationProvider? Provider, string? Value) Find(IConfigurationProvider[] providers, string name)
    {
        foreach (IConfigurationProvider provider in providers)
        {
            if (provider.TryGet(name, out string? value))
                return (provider, value);
        }

        return default;
    }
}

/// <summary>A provider of this package.</summary>
internal interface IKeySource
{
    /// <summary>The key that a setting comes from, or else all selected ones.</summary>
    string KeyOf(string name);
}
