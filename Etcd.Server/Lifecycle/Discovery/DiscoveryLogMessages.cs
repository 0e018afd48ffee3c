using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.Discovery;

/// <summary>Log lines of discovery, with etcd's texts. Event ids 1370-1389.</summary>
internal static partial class DiscoveryLogMessages
{
    [LoggerMessage(1370, LogLevel.Information, "get cluster for etcd-server SRV")]
    public static partial void Records(ILogger log, string serviceScheme, string serviceName, string serverName, string discoverySrv, IEnumerable<string> foundCluster);

    [LoggerMessage(1371, LogLevel.Warning, "failed to resolve during SRV discovery")]
    public static partial void NoRecords(ILogger log, string serviceName, string discoverySrv, string error);

    [LoggerMessage(1372, LogLevel.Information, "Bootstrapping cluster using v3 discovery.")]
    public static partial void Beginning(ILogger log, string discoveryToken, IEnumerable<string> discoveryEndpoints);

    [LoggerMessage(1373, LogLevel.Information, "register member itself successfully")]
    public static partial void Registered(ILogger log, string memberKey, string memberInfo);

    [LoggerMessage(1374, LogLevel.Information, "waiting for peers from discovery service")]
    public static partial void Waiting(ILogger log, int clusterSize, int foundPeers);

    [LoggerMessage(1375, LogLevel.Warning, "retry connecting to discovery service")]
    public static partial void Retrying(ILogger log, string error, string backoff);

    [LoggerMessage(1376, LogLevel.Information, "discovery joined cluster successfully")]
    public static partial void Joined(ILogger log, string cluster);
}
