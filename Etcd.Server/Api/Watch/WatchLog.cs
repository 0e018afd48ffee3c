using Microsoft.Extensions.Logging;

namespace Etcd.Server.Api.Watch;

/// <summary>Log lines about watch calls.</summary>
internal static partial class WatchLog
{
    [LoggerMessage(1520, LogLevel.Warning, "closed a stalled watch stream to free memory")]
    public static partial void Evicted(ILogger log, string remote);
}
