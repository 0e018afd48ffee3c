using Microsoft.Extensions.Logging;

namespace Etcd.Server.Archive.Writing;

/// <summary>Log lines about the archive. Event ids 1120-1139.</summary>
internal static partial class ArchiveLogMessages
{
    [LoggerMessage(1120, LogLevel.Information, "began a new timeline in the archive")]
    public static partial void Began(ILogger log, string timeline, ulong index, long revision);

    [LoggerMessage(1121, LogLevel.Information, "continuing a timeline in the archive")]
    public static partial void Continued(ILogger log, string timeline, ulong index);

    [LoggerMessage(1122, LogLevel.Information, "archived a full state")]
    public static partial void ArchivedState(ILogger log, string timeline, ulong index, long revision, string took);

    [LoggerMessage(1123, LogLevel.Warning, "the archive cannot be written; this will be retried, and writes continue")]
    public static partial void Troubled(ILogger log, string error);

    [LoggerMessage(1124, LogLevel.Information, "the archive is written again")]
    public static partial void Recovered(ILogger log, string after);

    [LoggerMessage(1125, LogLevel.Warning, "the archive's last timeline cannot be continued; a new one begins")]
    public static partial void Gap(ILogger log, string reason);

    [LoggerMessage(1126, LogLevel.Warning, "the archive has lost data; starting a full copy")]
    public static partial void Lost(ILogger log, string reason);

    [LoggerMessage(1127, LogLevel.Information, "deleting from the archive")]
    public static partial void Deleting(ILogger log, string timeline, string reason, int objects, string first, string last);

    [LoggerMessage(1128, LogLevel.Warning, "a member does not share this archive; give all members the same --archive on shared storage")]
    public static partial void NotShared(ILogger log, string member, string archive);

    [LoggerMessage(1129, LogLevel.Error,
        "a copy of this cluster's data directory writes to the same archive; stop it, or give it its own --archive")]
    public static partial void Conflict(ILogger log, string timeline, ulong index);

    [LoggerMessage(1130, LogLevel.Warning, "stopping before the archive has the last writes; the next leader will copy them")]
    public static partial void Unfinished(ILogger log, string error);

    [LoggerMessage(1131, LogLevel.Warning, "cannot delete from the archive; backups continue, but it grows until deletes are allowed")]
    public static partial void CannotDelete(ILogger log, string error);

    [LoggerMessage(1133, LogLevel.Error,
        "the archive has another history; this cluster keeps serving. Stop the side that you give up, and run etcdutl archive keep for the other")]
    public static partial void OtherHistory(ILogger log, IEnumerable<string> archiveHas, long revision);

    [LoggerMessage(1134, LogLevel.Warning, "--archive has changed, and has nothing of this cluster; starting a full copy")]
    public static partial void Moved(ILogger log, string archive, string previousArchive);

    [LoggerMessage(1132, LogLevel.Information, "deletes from the archive work again")]
    public static partial void DeletesAgain(ILogger log);
}
