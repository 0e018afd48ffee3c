using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting;

/// <summary>
/// Log messages about a member's lifecycle. They are constant texts, some of which operators and test suites search for; values are
/// separate fields. Event ids 1000-1099.
/// </summary>
internal static partial class HostingLogMessages
{
    private static readonly EventId StartingId = new(1000, nameof(Starting));

    /// <summary>
    /// The first line of a start, with the settings in force. Written by hand, because a generated method cannot take this many values.
    /// </summary>
    public static void Starting(ILogger log, IReadOnlyList<KeyValuePair<string, object?>> settings) =>
        log.Log(LogLevel.Information, StartingId, settings, exception: null, static (_, _) => "starting an etcd server");

    [LoggerMessage(1009, LogLevel.Information, "serving client traffic insecurely; this is strongly discouraged!")]
    public static partial void ServingInsecurely(ILogger log, string traffic, string address);

    [LoggerMessage(1010, LogLevel.Information, "serving client traffic securely")]
    public static partial void ServingSecurely(ILogger log, string traffic, string address);

    [LoggerMessage(1011, LogLevel.Information, "serving peer traffic")]
    public static partial void ServingPeers(ILogger log, string address);

    [LoggerMessage(1060, LogLevel.Information, "serving metrics")]
    public static partial void ServingMetrics(ILogger log, string address);

    [LoggerMessage(1012, LogLevel.Information, "received signal; shutting down...")]
    public static partial void SignalReceived(ILogger log, string signal);

    [LoggerMessage(1013, LogLevel.Information, "closed etcd server")]
    public static partial void Closed(ILogger log, string name, string dataDir);

    [LoggerMessage(1014, LogLevel.Critical, "the member failed; stopping, because its state can no longer be trusted")]
    public static partial void MemberFailed(ILogger log, Exception error);

    [LoggerMessage(1015, LogLevel.Critical, "failed to start etcd server")]
    public static partial void FailedToStart(ILogger log, Exception error);

    [LoggerMessage(1061, LogLevel.Critical, "unhandled exception; aborting")]
    public static partial void Crashed(ILogger log, Exception? error);

    [LoggerMessage(1057, LogLevel.Warning, "{Warning}")]
    public static partial void FlagDeprecated(ILogger log, string warning);

    [LoggerMessage(1017, LogLevel.Warning, "flags")]
    public static partial void FlagWarning(ILogger log, string warning);

    [LoggerMessage(1036, LogLevel.Warning, "server error")]
    public static partial void ServerError(ILogger log, string error);

    [LoggerMessage(1037, LogLevel.Warning, "data-dir used by this member must be removed")]
    public static partial void DataMustBeRemoved(ILogger log);

    [LoggerMessage(1045, LogLevel.Warning, "these settings have no effect on this server")]
    public static partial void WithoutEffect(ILogger log, IEnumerable<string> settings);

    [LoggerMessage(1050, LogLevel.Information, "detected default host for advertise")]
    public static partial void DefaultHost(ILogger log, string host);

    [LoggerMessage(1051, LogLevel.Information, "failed to detect default host")]
    public static partial void NoDefaultHost(ILogger log, string error);

    [LoggerMessage(1096, LogLevel.Warning, "simple token is not cryptographically signed")]
    public static partial void SimpleTokens(ILogger log);

    [LoggerMessage(1097, LogLevel.Warning, "unknown JWT options")]
    public static partial void UnknownTokenOptions(ILogger log, IEnumerable<string> keys);

    [LoggerMessage(1098, LogLevel.Warning, "use default bcrypt cost instead of the invalid given cost")]
    public static partial void BcryptCostInvalid(ILogger log, int minCost, int maxCost, int defaultCost, int givenCost);

    [LoggerMessage(1099, LogLevel.Error, "failed to notify systemd")]
    public static partial void NotifyFailed(ILogger log, string error);

    [LoggerMessage(1391, LogLevel.Critical, "out of memory; raise the container's memory limit or --memory-limit-bytes")]
    public static partial void OutOfMemory(ILogger log, long heapLimitBytes, long neededMemoryLimitBytes);
}
