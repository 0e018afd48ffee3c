using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Reporting;

/// <summary>
/// The other configuration providers around an etcd provider, highest precedence first. Use it within <see cref="InternalReadScope"/>.
/// </summary>
/// <param name="Earlier">The providers that the etcd provider overrides.</param>
/// <param name="Later">The providers that override the etcd provider; null if they are unknown.</param>
internal sealed record NeighborProviders(IConfigurationProvider[] Earlier, IConfigurationProvider[]? Later)
{
    /// <summary>Names the later source that has a setting; null if none is known to.</summary>
    public string? OverriderOf(string name) => Find(Later ?? [], name).Provider switch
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
