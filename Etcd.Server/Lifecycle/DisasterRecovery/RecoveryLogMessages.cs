using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>Log lines of the member that recovers a cluster.</summary>
internal static partial class RecoveryLogMessages
{
    [LoggerMessage(1180, LogLevel.Warning, "recovering the cluster")]
    public static partial void Recovering(ILogger log, string source);

    [LoggerMessage(1181, LogLevel.Warning, "recovered the cluster; raised its revision and revoked its leases")]
    public static partial void Recovered(ILogger log, string source, long restoredRevision, long revision, int revokedLeases, string localMemberId);

    [LoggerMessage(1182, LogLevel.Error, "failed to recover the cluster; nothing has changed")]
    public static partial void Failed(ILogger log, string source, string error);

    [LoggerMessage(1183, LogLevel.Warning, "moved the data from before the recovery aside")]
    public static partial void SetAside(ILogger log, string path);

    [LoggerMessage(
        1184, LogLevel.Warning, "failed to record the recovery in the archive; another one from the same point would repeat its revisions")]
    public static partial void NotAnnounced(ILogger log, string error);
}
