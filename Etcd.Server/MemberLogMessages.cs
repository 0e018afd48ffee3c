using Microsoft.Extensions.Logging;

namespace Etcd.Server;

/// <summary>
/// Log lines about a member's startup and state. Messages are constant texts that operators search for; values are separate fields.
/// </summary>
internal static partial class MemberLogMessages
{
    [LoggerMessage(1001, LogLevel.Information, "starting local member")]
    public static partial void LocalMember(ILogger log, string localMemberId, string clusterId);

    [LoggerMessage(1002, LogLevel.Information, "restarting local member")]
    public static partial void Restarting(ILogger log, string clusterId, string localMemberId, ulong commitIndex);

    [LoggerMessage(1003, LogLevel.Warning, "repaired a torn write at the end of the write-ahead log")]
    public static partial void Repaired(ILogger log, string file, long offset, string backup);

    [LoggerMessage(1008, LogLevel.Information, "ready to serve client requests")]
    public static partial void Ready(ILogger log);

    [LoggerMessage(1016, LogLevel.Warning, "failed to revoke an expired lease; retrying")]
    public static partial void LeaseRevokeFailed(ILogger log, string leaseId, string reason);

    [LoggerMessage(1039, LogLevel.Warning, "timed out waiting for the ready notification")]
    public static partial void NotReadyInTime(ILogger log);

    [LoggerMessage(1040, LogLevel.Information, "initialized peer connections; fast-forwarding election ticks")]
    public static partial void ElectionAdvanced(ILogger log, string localMemberId, int forwardTicks, int electionTicks, int activeRemoteMembers);

    [LoggerMessage(1046, LogLevel.Information, "defragmenting before serving clients")]
    public static partial void DefragmentingFirst(ILogger log, long currentDbSizeBytes, long currentDbSizeInUseBytes);

    // Scripts search for the next three texts, which are etcd's.
    [LoggerMessage(1054, LogLevel.Information, "Skipping defragmentation")]
    public static partial void SkippingDefragmentation(
        ILogger log, long currentDbSizeBytes, long currentDbSizeInUseBytes, long bootstrapDefragThresholdBytes);

    [LoggerMessage(1055, LogLevel.Information, "defragmenting")]
    public static partial void Defragmenting(ILogger log, string path, long currentDbSizeBytes, long currentDbSizeInUseBytes);

    [LoggerMessage(1056, LogLevel.Information, "finished defragmenting directory")]
    public static partial void Defragmented(
        ILogger log, string path, long currentDbSizeBytesDiff, long currentDbSizeBytes, long currentDbSizeInUseBytes, string took);

    [LoggerMessage(1047, LogLevel.Information, "took over the data of etcd")]
    public static partial void TookOver(
        ILogger log, string database, string keptAs, string clusterVersion, long revision, long keys, int leases, int users, int members, ulong index, ulong logEnd);

    [LoggerMessage(1048, LogLevel.Information, "renamed etcd's database, which is no longer needed: this member has all of its data")]
    public static partial void PassedOver(ILogger log, string database, string keptAs);

    [LoggerMessage(1049, LogLevel.Information, "reading etcd's database; this takes a while if it is large")]
    public static partial void ReadingEtcds(ILogger log, string database, long sizeBytes);

    [LoggerMessage(1092, LogLevel.Warning, "forcing restart member")]
    public static partial void ForcedRestart(
        ILogger log, string clusterId, string localMemberId, int numberOfUnconfirmedEntries, IEnumerable<string> removedMembers, ulong commitIndex);

    [LoggerMessage(1095, LogLevel.Warning, "the disk is full: a write failed and will be retried; no data is lost")]
    public static partial void DiskFull(ILogger log, string folder);

    [LoggerMessage(1140, LogLevel.Warning, "member cannot serve; refusing writes and linearizable reads")]
    public static partial void CannotServe(ILogger log, string localMemberId, string cause);

    [LoggerMessage(1143, LogLevel.Error, "the data directory was deleted, moved or replaced; if it was moved, move it back. "
        + "Otherwise this process may have the last copy of the data: run 'etcdctl snapshot save' before you stop it")]
    public static partial void DirectoryMissing(ILogger log, string missingFile);

    [LoggerMessage(1141, LogLevel.Information, "member is serving again")]
    public static partial void ServesAgain(ILogger log, string localMemberId, string unavailableFor);
}
