using Etcd.Configuration.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration;

/// <summary>
/// Stands in for an optional source that has no connection, as under <c>dotnet ef</c>. It has no settings. A deployment may have lost its
/// connection string by mistake, so the log and the health check report it.
/// </summary>
internal sealed class UnconnectedProvider : ConfigurationProvider
{
    private bool _hasWarned;

    public UnconnectedProvider(EtcdConfigurationSource source)
    {
        Name = string.Join(",", source.Selections.Select(s => s.Name));
        HostLogging.ObserveHosts();
        if (source.LoggerFactory is { } logging)
            Warn(logging);
    }

    /// <summary>The selected keys.</summary>
    public string Name { get; }

    public static IEnumerable<UnconnectedProvider> In(IConfiguration configuration) =>
        configuration is not IConfigurationRoot root ? [] : root.Providers.SelectMany(provider => provider switch
        {
            UnconnectedProvider unconnected => [unconnected],
            ChainedConfigurationProvider chained => In(chained.Configuration),
            _ => [],
        });

    public void Warn(ILoggerFactory logging)
    {
        if (!Interlocked.Exchange(ref _hasWarned, true))
            ConfigurationLog.NoConnection(logging.CreateLogger(EtcdConfigurationTelemetry.LogCategory), Name);
    }
}
