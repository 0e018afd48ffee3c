using System.Collections.Concurrent;
using Etcd.Configuration.Tracking;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Composition;

/// <summary>
/// Ties a source to the host that it was registered with. A source is built again whenever the configuration's sources are
/// rearranged, or the application builds them early to read a value. Only the provider that the host ends up with is validated, so
/// only that one saves and reports.
/// </summary>
internal sealed class SourceRegistration
{
    private readonly ConcurrentQueue<EtcdConfigurationProvider> _built = new();
    private volatile IConfigurationProvider? _latest;

    /// <summary>Shared by all of the source's providers, because the application may keep what it has read from an earlier one.</summary>
    public ReadTracker Reads { get; } = new();

    /// <summary>The host's provider; null until the host is built.</summary>
    public IConfigurationProvider? Connected { get; set; }

    public void OnBuilt(IConfigurationProvider provider)
    {
        _latest = provider;
        if (Connected is null && provider is EtcdConfigurationProvider own)
            _built.Enqueue(own);
    }

    /// <summary>Ends the reports of all but the host's provider. They exist only if the process starts with a rollout's candidate.</summary>
    public void StopSpareReports()
    {
        while (_built.TryDequeue(out EtcdConfigurationProvider? provider))
        {
            if (provider != Connected)
                _ = provider.Components.StopReportingAsync();
        }
    }

    /// <summary>Finds the host's provider. A source that wraps others, for example to resolve placeholders, has built it last.</summary>
    public IConfigurationProvider? FindIn(IConfiguration configuration) =>
        OtherSources.Flatten(configuration).LastOrDefault(found => (found as EtcdConfigurationProvider)?.Components.Source.Registration == this)
            ?? _latest;
}
