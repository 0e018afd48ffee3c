using Etcd.Configuration.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Composition;

/// <summary>
/// Stands in for an optional source that has no connection, as under <c>dotnet ef</c>. It has no settings. A deployment may have lost its
/// connection string by mistake, so the log and the health check report it.
/// </summary>
internal sealed class UnconnectedProvider : ConfigurationProvider, IDisposable
{
    private bool _hasWarned;

    public UnconnectedProvider(EtcdConfigurationSource source)
    {
        Name = string.Join(",", source.Selections.Select(s => s.Name));
        if (source.LoggerFactory is { } logging)
            Warn(logging);
        else
            HostLogging.Await(this);
    }

    /// <summary>The selected keys.</summary>
    public string Name { get; }

    public void Warn(ILoggerFactory logging)
    {
        if (!Interlocked.Exchange(ref _hasWarned, true))
            ConfigurationLog.NoConnection(logging.CreateLogger(EtcdConfigurationTelemetry.LogCategory), Name);
    }

    public void Dispose() => HostLogging.StopAwaiting(this);
}
