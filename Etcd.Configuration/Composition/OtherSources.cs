using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reporting;
using Etcd.Configuration.Tracking;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Composition;

/// <summary>The configuration sources before and after a provider, as far as it can see them. Safe for concurrent use.</summary>
internal sealed class OtherSources(IConfigurationProvider provider, IConfigurationBuilder builder, ILoggerFactory logging)
{
    private readonly MergeWarnings _merges = new(logging.CreateLogger(EtcdConfigurationTelemetry.LogCategory));
    private volatile IConfigurationRoot? _whole;
    private SettingsSnapshot _checked = SettingsSnapshot.Empty();

    private IConfigurationRoot? Root => _whole ?? builder as IConfigurationRoot;

    /// <summary>The providers of a configuration, with those of chained configurations in their place.</summary>
    public static IEnumerable<IConfigurationProvider> Flatten(IConfiguration? configuration) => (configuration as IConfigurationRoot)?.Providers
        .SelectMany(static other => other is ChainedConfigurationProvider { Configuration: IConfigurationRoot inner } ? Flatten(inner) : [other])
            ?? [];

    /// <summary>Takes the host's configuration, which has all sources.</summary>
    public void Complete(IConfiguration whole) => _whole = whole as IConfigurationRoot;

    public FlagOverrides ReadFlags()
    {
        using var own = new ReadScope(SettingReader.Provider);
        return FlagOverrides.For(provider, builder);
    }

    public NeighborProviders FindNeighbors()
    {
        IConfigurationProvider[] all = [.. Flatten(Root).Reverse()];

        // A provider that another source wraps sees no neighbors.
        return Array.IndexOf(all, provider) is >= 0 and int own ? new(all[(own + 1)..], all[..own]) : new([], []);
    }

    /// <summary>
    /// Whether a list item lacks a property that an earlier source has; see <see cref="ItemAliases"/>. Any source that lists the item
    /// afterwards would add a second one under the other index. So a later source decides, and all sources must be known.
    /// </summary>
    public bool NeedsAlias(ListItem item, SettingsSnapshot settings)
    {
        if (Root?.Providers.Contains(provider) != true)
            return false;
        using var own = new ReadScope(SettingReader.Provider);
        NeighborProviders neighbors = FindNeighbors();
        string[] later = [.. neighbors.Later.SelectMany(other => other.GetChildKeys([], item.List))];
        return later.Contains(item.Alias) || (!later.Contains(item.Index) && neighbors.InheritsBelow(item.Name, settings));
    }

    public void CheckMerges(SettingsSnapshot settings, bool haveSourcesChanged)
    {
        if (Root is not { } root || (_whole is not null && !root.Providers.Contains(provider)))
            return;
        using var own = new ReadScope(SettingReader.Provider);
        lock (_merges)
        {
            if (haveSourcesChanged || MergeWarnings.Concerns(settings, _checked))
                _merges.CheckSources(settings.Values, [.. root.Providers.TakeWhile(other => other != provider)], _whole);
            _checked = settings;
        }
    }
}
