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

    public FlagOverrides ReadFlags() => FlagOverrides.For(context.Provider, builder);

    public void CheckMerges(SettingsSnapshot settings)
    {
        if (Root is not { } root)
            return;
        lock (_merges)
            _merges.CheckSources(settings.Values, [.. root.Providers.TakeWhile(other => other != context.Provider)], _whole);
    }
}
