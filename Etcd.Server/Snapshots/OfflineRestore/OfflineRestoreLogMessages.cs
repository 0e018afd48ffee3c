using Microsoft.Extensions.Logging;

namespace Etcd.Server.Snapshots.OfflineRestore;

/// <summary>Log lines of a restore; all but the warning have etcdutl's texts. Event ids 1080-1089.</summary>
internal static partial class OfflineRestoreLogMessages
{
    [LoggerMessage(1080, LogLevel.Information, "restoring snapshot")]
    public static partial void Restoring(ILogger log, string path, string walDir, string dataDir, string snapDir);

    [LoggerMessage(1081, LogLevel.Information, "added member")]
    public static partial void AddedMember(ILogger log, string clusterId, string addedPeerId, IEnumerable<string> addedPeerPeerUrls);

    [LoggerMessage(1082, LogLevel.Information, "restored snapshot")]
    public static partial void Restored(ILogger log, string path, string walDir, string dataDir, string snapDir);

    [LoggerMessage(1083, LogLevel.Information, "bumping latest revision")]
    public static partial void BumpingRevision(ILogger log, long latestRevision, long bumpAmount, long newLatestRevision);

    [LoggerMessage(1084, LogLevel.Information, "marking revision compacted")]
    public static partial void MarkingCompacted(ILogger log, long revision);

    [LoggerMessage(1085, LogLevel.Warning,
        "the revision is lower than the old cluster's if that had later writes, and a database that checks fencing tokens then refuses "
        + "every fenced write; to prevent that, restore all members with --bump-revision 1000000000 --mark-compacted")]
    public static partial void RevisionMayFall(ILogger log, string dataDir);
}
