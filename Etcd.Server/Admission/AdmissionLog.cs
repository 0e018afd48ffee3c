using Microsoft.Extensions.Logging;

namespace Etcd.Server.Admission;

/// <summary>The log line for all refusals and evictions. Its text is constant, so that operators can search for it.</summary>
internal static partial class AdmissionLog
{
    [LoggerMessage(1520, LogLevel.Warning, "a client has reached a limit")]
    public static partial void Refused(ILogger log, string reason, string method, string remote, long total, string advice);
}
