using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// The client's log messages. They never contain keys, values, passwords or tokens. Event ids: 1-19 calls and connections, 20-39 watches, 40-59
/// leases, 60-79 locks, elections and copies.
/// </summary>
internal static partial class ClientLog
{
    [LoggerMessage(1, LogLevel.Debug, "{Operation} at {Endpoint} failed in attempt {Attempt}; retrying: {Reason}")]
    public static partial void Retrying(ILogger log, string operation, string? endpoint, int attempt, string reason);

    [LoggerMessage(2, LogLevel.Warning, "A changed certificate file cannot be read; still using the previous certificate.")]
    public static partial void CertificateNotReloaded(ILogger log, Exception error);

    [LoggerMessage(3, LogLevel.Information, "The endpoints are now {Endpoints}, as advertised by the cluster's members.")]
    public static partial void EndpointsChanged(ILogger log, string endpoints);

    [LoggerMessage(EventId = 4, Message = "Failed to read the endpoints from the cluster; keeping the current ones: {Reason}")]
    public static partial void EndpointSyncFailed(ILogger log, LogLevel level, string reason);

    [LoggerMessage(5, LogLevel.Warning, "The cluster is unavailable; watches and leases resume when it is back: {Reason}")]
    public static partial void ClusterLost(ILogger log, string reason);

    [LoggerMessage(6, LogLevel.Information, "The cluster is available again, through {Endpoint}.")]
    public static partial void ClusterBack(ILogger log, string endpoint);

    [LoggerMessage(7, LogLevel.Information, "{Endpoint} does not respond; using the other endpoints until it does.")]
    public static partial void EndpointHung(ILogger log, string endpoint);

    [LoggerMessage(8, LogLevel.Information, "{Endpoint} is in use again.")]
    public static partial void EndpointBack(ILogger log, string endpoint);

    [LoggerMessage(9, LogLevel.Warning, "DNS is slow or failing; using the last known addresses of {Host}.")]
    public static partial void StaleAddresses(ILogger log, string host);

    [LoggerMessage(10, LogLevel.Warning, "The password file {Path} {Problem}; still using the previous password.")]
    public static partial void PasswordFileNotUsed(ILogger log, string path, string problem);

    [LoggerMessage(12, LogLevel.Warning, "The restore cannot keep all schedules as they were. Check their pauses and last runs.")]
    public static partial void SchedulesRestored(ILogger log);

    [LoggerMessage(11, LogLevel.Warning, "Failed to renew the token; calls, watches and locks will fail when it expires at {Expires:u}: {Reason}")]
    public static partial void TokenNotRenewed(ILogger log, DateTimeOffset expires, string reason);

    [LoggerMessage(14, LogLevel.Debug, "{Endpoint} is {Verdict} among the nearest endpoints; its round trip takes {Milliseconds:0.0} ms.")]
    public static partial void EndpointDistance(ILogger log, string endpoint, string verdict, double milliseconds);

    [LoggerMessage(20, LogLevel.Debug, "The watch stream to {Endpoint} broke; resuming {Watches} watches: {Reason}")]
    public static partial void WatchStreamBroke(ILogger log, string endpoint, int watches, string reason);

    [LoggerMessage(21, LogLevel.Debug, "A watch's reader is too slow; "
        + "the watch is canceled on the server until the reader catches up, and then resumes at revision {Revision}.")]
    public static partial void WatchPaused(ILogger log, long revision);

    [LoggerMessage(22, LogLevel.Warning, "A watch at revision {Revision} found history compacted up to {CompactRevision}; reading its range again.")]
    public static partial void WatchListsAgain(ILogger log, long revision, long? compactRevision);

    [LoggerMessage(23, LogLevel.Warning, "A watch at revision {Revision} found that the data was replaced; reading its range again: {Reason}")]
    public static partial void WatchMetAnotherCluster(ILogger log, long revision, string reason);

    [LoggerMessage(40, LogLevel.Debug, "The keep-alive stream to {Endpoint} broke; renewing {Leases} leases elsewhere: {Reason}")]
    public static partial void KeepAliveStreamBroke(ILogger log, string endpoint, int leases, string reason);

    [LoggerMessage(41, LogLevel.Warning, "Lease {Lease} is lost: {Reason}")]
    public static partial void LeaseLost(ILogger log, EtcdLeaseId lease, string reason);

    [LoggerMessage(42, LogLevel.Warning, "Failed to revoke lease {Lease} of a session; it will expire: {Reason}")]
    public static partial void RevokeFailed(ILogger log, EtcdLeaseId lease, string reason);

    [LoggerMessage(43, LogLevel.Error, "A callback of a LostToken failed.")]
    public static partial void LossCallbackFailed(ILogger log, Exception error);

    [LoggerMessage(60, LogLevel.Warning, "Failed to release what lease {Lease} holds; retrying until that succeeds or the lease expires.")]
    public static partial void ReleaseFailed(ILogger log, EtcdLeaseId lease);

    [LoggerMessage(61, LogLevel.Warning, "Lease {Lease} lost the lock or candidacy that it created at revision {Revision}: {Reason}")]
    public static partial void KeyLost(ILogger log, EtcdLeaseId lease, long revision, string reason);

    [LoggerMessage(63, LogLevel.Warning, "The waiters of a lock cannot read its line, and keep trying: {Reason}")]
    public static partial void LineUnreadable(ILogger log, string reason);

    [LoggerMessage(64, LogLevel.Warning, "A lock cannot be requested because of the server's limit {Limit}; retrying: {Reason}")]
    public static partial void LockRefused(ILogger log, string limit, string reason);

    [LoggerMessage(70, LogLevel.Warning, "A key contains [service] literally. Only IEtcdLocks and the names of hosted elections, schedules "
        + "and partitions expand it; elsewhere, write the service's name. Ignore this if you have written [[service]] in a name or a prefix.")]
    public static partial void PlaceholderInKey(ILogger log);

    [LoggerMessage(EventId = 80, Message = "Failed to watch the endpoints of '{Service}'; keeping the known ones and retrying: {Reason}")]
    public static partial void ResolverFailed(ILogger log, LogLevel level, EtcdKey service, string reason);
}
