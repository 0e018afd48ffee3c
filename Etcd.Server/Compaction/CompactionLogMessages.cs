using Microsoft.Extensions.Logging;

namespace Etcd.Server.Compaction;

/// <summary>Log lines about automatic compaction. Messages are constant texts that operators search for; values are separate fields.</summary>
internal static partial class CompactionLogMessages
{
    [LoggerMessage(1310, LogLevel.Information, "starting auto {kind} compaction")]
    public static partial void CompactionStarting(ILogger log, string kind, long revision);

    [LoggerMessage(1311, LogLevel.Information, "completed auto {kind} compaction")]
    public static partial void CompactionCompleted(ILogger log, string kind, long revision, string took);

    [LoggerMessage(1312, LogLevel.Warning, "failed auto {kind} compaction")]
    public static partial void CompactionFailed(ILogger log, string kind, long revision, string retryInterval, string error);
}
