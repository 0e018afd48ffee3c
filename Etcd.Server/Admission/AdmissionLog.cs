using Microsoft.Extensions.Logging;

namespace Etcd.Server.Admission;

/// <summary>The log lines for all refusals and evictions. Their text is constant, so that operators can search for it.</summary>
internal static partial class AdmissionLog
{
    [LoggerMessage(1520, LogLevel.Warning, "a client has reached a limit")]
    public static partial void Refused(ILogger log, string reason, string method, string remote, string caller, long total, string advice);

    [LoggerMessage(1521, LogLevel.Warning, "a client has exceeded a limit that is only reported")]
    public static partial void Reported(ILogger log, string reason, string method, string caller, long total);

    [LoggerMessage(1522, LogLevel.Warning, "--user-limits names a user that does not exist, or authentication is off")]
    public static partial void UnknownUser(ILogger log, string user);
}
