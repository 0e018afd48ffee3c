using Microsoft.Extensions.Logging;

namespace Etcd.Server.LiveRestore;

/// <summary>Log lines about restores into the running cluster. Event ids 1380-1389.</summary>
internal static partial class LiveRestoreLogMessages
{
    [LoggerMessage(1380, LogLevel.Information, "prepared a snapshot on all members; a switch will replace all keys and leases")]
    public static partial void Prepared(ILogger log, ulong preparedId, string sha256, long revision, long keys, long bytes);

    [LoggerMessage(1381, LogLevel.Warning, "failed to prepare a snapshot; nothing was changed")]
    public static partial void Failed(ILogger log, ulong preparedId, string error);
}
