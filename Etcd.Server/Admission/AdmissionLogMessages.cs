using Microsoft.Extensions.Logging;

namespace Etcd.Server.Admission;

/// <summary>The log lines for refusals and evictions. Their texts are constant, so that operators can search for them. "caller" is zap's field.</summary>
internal static partial class AdmissionLogMessages
{
    [LoggerMessage(1520, LogLevel.Warning, "a client has reached a limit")]
    public static partial void Refused(ILogger log, string reason, string method, string remote, string client, long total, string advice);

    [LoggerMessage(1521, LogLevel.Warning, "a client has exceeded a limit that is only reported")]
    public static partial void Reported(ILogger log, string reason, string method, string client, long total);

    [LoggerMessage(1522, LogLevel.Warning, "--user-limits names a user that does not exist, or authentication is off")]
    public static partial void UnknownUser(ILogger log, string user);
}
