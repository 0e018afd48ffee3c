using Etcd.Configuration.Effects;
using Etcd.Configuration.Flags;
using Etcd.Configuration.Mapping;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Reloading;

/// <summary>The configuration sources before and after a provider, as far as it can see them. Safe for concurrent use.</summary>
internal sealed class OtherSources(ProviderContext context, IConfigurationBuilder builder)
{
    private readonly MergeWarnings _merges = new(context.Log);
    private volatile IConfigurationRoot? _whole;

    private IConfigurationRoot? Root => _whole ?? builder as IConfigurationRoot;

    /// <summary>Takes the host's configuration, which has all sources.</summary>
    public void Complete(IConfiguration whole) => _whole = whole as IConfigurationRoot;

    public FlagOverrides ReadFlags()
    {
        using var own = OwnReads.Begin();
        return FlagOverrides.For(context.Provider, builder);
    }

    public Neighbors FindNeighbors()
    {
        IConfigurationProvider[] all = [.. Flatten(Root).Reverse()];
        if (Array.IndexOf(all, context.Provider) is >= 0 and int own)
            return new(all[(own + 1)..], all[..own]);
        bool isLast = builder.Sources is [.., EtcdConfigurationSource last] && last.Selections.SequenceEqual(context.Source.Selections);
        return new([], isLast ? [] : null);
    }

    public void CheckMerges(SettingsSnapshot settings)
    {
        if (Root is not { } root)
            return;
        using var own = OwnReads.Begin();
        lock (_merges)
            _merges.CheckSources(settings.Values, [.. root.Providers.TakeWhile(other => other != context.Provider)], _whole);
    }

    private static IEnumerable<IConfigurationProvider> Flatten(IConfigurationRoot? root) => root?.Providers
        .SelectMany(static provider => provider is ChainedConfigurationProvider { Configuration: IConfigurationRoot inner } ? Flatten(inner) : [provider]) ?? [];
}
