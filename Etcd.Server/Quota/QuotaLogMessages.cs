using Microsoft.Extensions.Logging;

namespace Etcd.Server.Quota;

/// <summary>Log messages about the quota. Texts are constant, so that operators can search for them; values are separate.</summary>
internal static partial class QuotaLogMessages
{
    [LoggerMessage(1300, LogLevel.Information, "disabled backend quota")]
    public static partial void QuotaDisabled(ILogger log, string quotaName, long quotaSizeBytes);

    [LoggerMessage(1301, LogLevel.Information, "enabled backend quota with default value")]
    public static partial void QuotaDefault(ILogger log, string quotaName, long quotaSizeBytes, string quotaSize);

    [LoggerMessage(1302, LogLevel.Information, "enabled backend quota")]
    public static partial void QuotaEnabled(ILogger log, string quotaName, long quotaSizeBytes, string quotaSize);

    [LoggerMessage(1303, LogLevel.Warning, "quota exceeds the maximum value")]
    public static partial void QuotaLarge(
        ILogger log, string quotaName, long quotaSizeBytes, string quotaSize, long quotaMaximumSizeBytes, string quotaMaximumSize);

    [LoggerMessage(1304, LogLevel.Warning, "the store has used most of its quota")]
    public static partial void NearlyFull(ILogger log, string localMemberId, long usedBytes, long quotaSizeBytes, int usedPercent);

    [LoggerMessage(1305, LogLevel.Information, "disarming the NOSPACE alarm, because enough of the quota is free")]
    public static partial void Disarming(ILogger log, string localMemberId, long usedBytes, long quotaSizeBytes);

    [LoggerMessage(1306, LogLevel.Warning, "failed to disarm the NOSPACE alarm; retrying")]
    public static partial void DisarmFailed(ILogger log, string localMemberId, string error);

    [LoggerMessage(1307, LogLevel.Warning, "message exceeded backend quota; raising alarm")]
    public static partial void BeyondQuota(ILogger log, long quotaSizeBytes, string quotaSize, string error);

    [LoggerMessage(1308, LogLevel.Warning, "the key index has used most of its memory; compact, delete keys or raise the memory limit")]
    public static partial void IndexNearlyFull(ILogger log, long indexBytes, long indexLimitBytes);

    [LoggerMessage(1309, LogLevel.Warning, "the key index has reached its memory limit; raising alarm")]
    public static partial void IndexFull(ILogger log, long indexBytes, long indexLimitBytes, long neededMemoryLimitBytes);
}
