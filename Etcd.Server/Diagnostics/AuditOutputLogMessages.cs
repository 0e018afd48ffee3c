using Microsoft.Extensions.Logging;

namespace Etcd.Server.Diagnostics;

/// <summary>Log messages about lost audit records. Event ids 1510-1519.</summary>
internal static partial class AuditOutputLogMessages
{
    [LoggerMessage(1510, LogLevel.Error, "failed to write the audit log; dropping records")]
    public static partial void WriteFailed(ILogger logger, string error);

    [LoggerMessage(1511, LogLevel.Error, "timed out flushing the audit log; its last records may be lost")]
    public static partial void NotFlushed(ILogger logger);
}
