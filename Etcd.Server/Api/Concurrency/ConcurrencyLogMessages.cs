using Microsoft.Extensions.Logging;

namespace Etcd.Server.Api.Concurrency;

/// <summary>Log messages about locks and elections. Event ids 1540-1549.</summary>
internal static partial class ConcurrencyLogMessages
{
    [LoggerMessage(1540, LogLevel.Warning, "failed to remove a waiter that gave up, so its lease may still get the lock or leadership; its client should revoke the lease")]
    public static partial void WaiterStays(ILogger log, string leaseId, string error);
}
