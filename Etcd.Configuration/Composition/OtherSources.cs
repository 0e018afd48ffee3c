using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Reporting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Composition;

/// <summary>The configuration sources before and after a provider, as far as it can see them. Safe for concurrent use.</summary>
internal sealed class OtherSources(IConfigurationProvider provider, EtcdConfigurationSource source, IConfigurationBuilder builder, ILoggerFactory logging)
{
    private readonly MergeWarnings _merges = new(logging.CreateLogger(EtcdConfigurationTelemetry.LogCategory));
    private volatile IConfigurationRoot? _whole;

    public IConfigurationBuilder Builder => builder;

    private IConfigurationRoot? Root => _whole ?? builder as IConfigurationRoot;

    /// <summary>Takes the host's configuration, which has all sources.</summary>
    public void Complete(IConfiguration whole) => _whole = whole as IConfigurationRoot;

    public FlagOverrides ReadFlags()
    {
        using var own = InternalReadScope.Begin();
        return FlagOverrides.For(provider, builder);
    }

    public NeighborProviders FindNeighbors()
    {
        IConfigurationProvider[] all = [.. Flatten(Root).Reverse()];
        if (Array.IndexOf(all, provider) is >= 0 and int own)
            return new(all[(own + 1)..], all[..own]);
        // Another source wraps this provider, so it cannot see the later sources, unless it is known to be the last.
        bool isLast = _whole is null && builder.Sources is [.., EtcdConfigurationSource last] && last.Selections.SequenceEqual(source.Selections);
        return new([], isLast ? [] : null);
    }

    public void CheckMerges(SettingsSnapshot settings)
    {
        if (Root is not { } root || (_whole is not null && !root.Providers.Contains(provider)))
            return;
        using var own = InternalReadScope.Begin();
        lock (_merges)
            _merges.CheckSources(settings.Values, [.. root.Providers.TakeWhile(other => other != provider)], _whole);
    }

    private static IEnumerable<IConfigurationProvider> Flatten(IConfigurationRoot? root) => root?.Providers
        .SelectMany(static other => other is ChainedConfigurationProvider { Configuration: IConfigurationRoot inner } ? Flatten(inner) : [other]) ?? [];
}
